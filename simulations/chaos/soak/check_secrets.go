package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/simulations/process"
)

// planted are the passwords, keys and secret records of a run. Any goroutine may use it.
type planted struct {
	mu      sync.Mutex
	current map[string]string // by name
	all     map[string]string // the name of each that there has been, and that has not been found

	// These are of the goroutine that runs checkSecrets.
	scannedLogs    map[string]int64 // bytes by file
	scannedObjects map[string]bool
}

func newPlanted() *planted {
	return &planted{
		current: map[string]string{}, all: map[string]string{process.ObjectSecretKey: "the store's secret key"},
		scannedLogs: map[string]int64{},
	}
}

func newSecret() string { return rand.Text() + rand.Text() }

func (p *planted) set(name, secret string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current[name] = secret
	p.all[secret] = name
}

func (p *planted) get(name string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current[name]
}

// find returns the names of the secrets in a text, each only once in a run.
func (p *planted) find(text []byte) (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for secret, name := range p.all {
		if bytes.Contains(text, []byte(secret)) {
			names = append(names, name)
			delete(p.all, secret)
		}
	}
	return names
}

// scan reports the secrets in a text. Any goroutine may call it.
func (w *world) scan(where string, text []byte) {
	for _, name := range w.planted.find(text) {
		w.report(secrets, "the secret %q is in %s", name, where)
	}
}

// checkSecrets scans what is new in the logs and the bucket, and the responses that show settings.
func (w *world) checkSecrets() {
	files, err := filepath.Glob(w.path("logs", "*.log"))
	w.must(err)
	for _, name := range files {
		text, err := os.ReadFile(name)
		w.must(err)
		w.scan(name, text[w.planted.scannedLogs[name]:])
		w.checkAlarms(name, text[w.planted.scannedLogs[name]:])
		w.planted.scannedLogs[name] = int64(bytes.LastIndexByte(text, '\n') + 1)
	}
	objects, err := w.site.list("")
	w.must(err)
	scanned := map[string]bool{}
	for _, object := range objects {
		scanned[object.Key] = true
		if !w.planted.scannedObjects[object.Key] {
			w.scan("the object "+object.Key, decompressed(w.site.read(object.Key)))
		}
	}
	w.planted.scannedObjects = scanned
	for _, line := range []string{
		"export --registry " + w.prod.registry(),
		fmt.Sprintf("config describe broker/%d --all", w.prod.nodes[0].id),
		"consume audit --offset start --exit-at-end",
	} {
		if err := w.prod.query(line).err(); err != nil {
			w.fail(commands, "%v", err)
		}
	}
}

func decompressed(content []byte) []byte {
	reader, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return content
	}
	plain, _ := io.ReadAll(reader)
	return plain
}

// intrude tries to read the orders at a host, whichever cluster is there, until the run ends.
func (w *world) intrude(host int) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Fetch), 12) // later ones need the topic's ID
	client := w.prod.client(intruder, "intruder", kgo.SeedBrokers(w.site.address(host, kafkaPort)),
		kgo.MaxVersions(versions))
	defer client.Close()
	every(w.ctx, 500*time.Millisecond, func() {
		ctx, cancel := context.WithTimeout(w.ctx, 3*time.Second)
		defer cancel()
		response, err := client.SeedBrokers()[0].Request(ctx, fetchOrders())
		if err != nil {
			return
		}
		for _, t := range response.(*kmsg.FetchResponse).Topics {
			for _, p := range t.Partitions {
				// A client that gets an offset error would get records at the right offset.
				switch err := kerr.ErrorForCode(p.ErrorCode); {
				case errors.Is(err, kerr.TopicAuthorizationFailed):
					w.watch.denials.Add(1)
				case err == nil || errors.Is(err, kerr.OffsetOutOfRange):
					w.fail(secrets, "%s may read %s-%d at %v", intruder, orders, p.Partition, w.site.Hosts[host].Addr)
				}
			}
		}
	})
}

func fetchOrders() *kmsg.FetchRequest {
	t := kmsg.NewFetchRequestTopic()
	t.Topic = orders
	for index := range int32(partitions) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = index, 1024
		t.Partitions = append(t.Partitions, p)
	}
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{t}
	return request
}

// authenticate returns the error of a new connection to a node.
func (w *world) authenticate(n *node, user, password string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.site.address(n.host, kafkaPort)), kgo.DialTLSConfig(w.tlsConfig()),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	w.must(err)
	defer client.Close()
	return client.Ping(w.ctx)
}
