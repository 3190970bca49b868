package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

// Subjects of the tiered rows: a product and its store.
const (
	troupeFile   = "troupe file"
	troupeMinIO  = "troupe minio"
	troupeMemory = "troupe memory" // see memoryS3
	kafkaFile    = "kafka file"    // LocalTieredStorage
	troupeLocal  = "troupe local"  // tiering is off
	kafkaLocal   = "kafka local"
)

const (
	storeLatency = 50 * time.Millisecond
	storePrefix  = "bench"
)

// tieredSizes are the flags of the tiered rows.
type tieredSizes struct {
	minio                        string
	historyMB, rebuildMB         int64
	objects, partitions, speedup int
}

func (s *tieredSizes) addFlags() {
	servers := cmp.Or(os.Getenv("TROUPE_SERVERS"), "/var/tmp/troupe-servers") // as in .ci/install
	flag.StringVar(&s.minio, "minio", filepath.Join(servers, "minio/bin/minio"), "the MinIO `binary`")
	flag.Int64Var(&s.historyMB, "history-mb", 2000, "rows tiered-history, tiered-tail and tiered-fair: size of the log")
	flag.Int64Var(&s.rebuildMB, "rebuild-mb", 20_000, "row tiered-rebuild: size of the log; 1 % stays local")
	flag.IntVar(&s.objects, "objects", 1_000_000, "row tiered-objects: objects of the large partition")
	flag.IntVar(&s.partitions, "partitions", 1000, "rows tiered-requests, tiered-fair and backup-restore: partitions")
	flag.IntVar(&s.speedup, "speedup", 15, "row tiered-requests: time compression; 1 takes 40 minutes")
}

func (s tieredSizes) check() error {
	if s.historyMB < 200 || s.rebuildMB < 100 || s.objects <= fewObjects || s.partitions < 1 || s.speedup < 1 {
		return errors.New("the minimums are -history-mb 200, -rebuild-mb 100, -objects 1001, -partitions 1, -speedup 1")
	}
	return nil
}

// promptly makes both products upload and delete local segments within a second.
var promptly = map[string]string{
	"log.retention.check.interval.ms": "500", "log.segment.delete.delay.ms": "0", "log.initial.task.delay.ms": "500",
	"remote.log.manager.task.interval.ms": "1000",
}

// tieredTopic has unlimited history, and a local tail of the given size and up to one more segment.
func tieredTopic(segment, tail int64) map[string]string {
	return map[string]string{
		"remote.storage.enable": "true", "retention.ms": "-1", "retention.bytes": "-1",
		"segment.bytes": fmt.Sprint(segment), "local.retention.bytes": fmt.Sprint(tail),
	}
}

// objectStore is the store of one subject. It is a directory if server is nil.
type objectStore struct {
	dir    string
	server *process.Broker
	proxy  *process.ObjectProxy // nil: the broker connects directly
}

// startStore starts the server that a subject needs, if any, with what the directory has.
func (r *run) startStore(label, dir string, proxied bool) (s *objectStore, err error) {
	s = &objectStore{}
	s.dir, err = filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	switch label {
	case troupeMemory:
		s.server, err = startHelper("memory-s3", s.dir)
	case troupeMinIO:
		var server *process.ObjectServer
		if server, err = process.StartMinIO(r.tiered.minio, s.dir, minioPort); err == nil {
			s.server = server.Process()
		}
	default:
		return s, os.MkdirAll(s.dir, 0o755)
	}
	if err == nil && proxied {
		s.proxy, err = process.StartObjectProxyOn(s.endpoint(), proxyPort)
	}
	if err != nil {
		s.stop()
	}
	return s, err
}

func (s *objectStore) stop() {
	if s.proxy != nil {
		s.proxy.Close()
	}
	if s.server != nil {
		s.server.Kill()
	}
}

func (s *objectStore) endpoint() string {
	if s.proxy != nil {
		return s.proxy.Endpoint
	}
	return "http://" + s.server.Addr
}

// cpu is 0 for a directory, whose cost is part of the broker's.
func (s *objectStore) cpu() time.Duration {
	if s.server == nil {
		return 0
	}
	return s.server.ExactCPU()
}

func (s *objectStore) requests() int {
	if s.proxy == nil {
		return 0
	}
	return s.proxy.Count(process.ObjectAny)
}

// settings connect a subject's brokers to a prefix of the store.
func (s *objectStore) settings(label, prefix string) map[string]string {
	switch {
	case label == troupeLocal:
		return nil
	case productOf(label) == "kafka":
		const metadataTopic = "rlmm.config.remote.log.metadata.topic."
		const class = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"
		return map[string]string{
			"remote.log.storage.system.enable": "true", "rsm.config.dir": filepath.Join(s.dir, prefix),
			"remote.log.storage.manager.class.name": class, "remote.log.metadata.manager.listener.name": "PLAINTEXT",
			metadataTopic + "replication.factor": "1", metadataTopic + "min.isr": "1",
			metadataTopic + "num.partitions": "1",
		}
	case s.server == nil:
		return map[string]string{"remote.storage.url": "file://" + filepath.Join(s.dir, prefix)}
	}
	return map[string]string{
		"remote.storage.url": "s3://" + process.ObjectBucket + "/" + prefix, "remote.storage.endpoint": s.endpoint(),
		"remote.storage.region": process.ObjectRegion, "remote.storage.access.key.id": process.ObjectAccessKey,
		"remote.storage.secret.access.key": process.ObjectSecretKey,
	}
}

// chunks lists the objects that have records of one partition, bypassing the proxy.
func (s *objectStore) chunks() (found []minio.ObjectInfo, err error) {
	client, err := s3Client("http://"+s.server.Addr, nil)
	if err != nil {
		return nil, err
	}
	options := minio.ListObjectsOptions{Prefix: storePrefix + "/topics/", Recursive: true}
	for o := range client.ListObjectsIter(context.Background(), process.ObjectBucket, options) {
		if o.Err != nil {
			return nil, o.Err
		}
		if isChunk(o.Key) {
			found = append(found, o)
		}
	}
	return found, nil
}

func s3Client(endpoint string, transport http.RoundTripper) (*minio.Client, error) {
	return minio.New(strings.TrimPrefix(endpoint, "http://"), &minio.Options{
		Creds:  credentials.NewStaticV4(process.ObjectAccessKey, process.ObjectSecretKey, ""),
		Region: process.ObjectRegion, Transport: transport,
	})
}

// tieredSubject is a deployment with a store of its own.
type tieredSubject struct {
	*contender
	store *objectStore
	nodes []process.Subject
}

// tieredLayout is how a row deploys its subjects.
type tieredLayout struct {
	nodes    int
	proxied  bool
	settings map[string]string
}

// eachTiered measures the selected subjects one after the other, and deletes each one's data before the next starts.
func (r *run) eachTiered(l tieredLayout, measure func(*tieredSubject) error, labels ...string) (err error) {
	for _, label := range labels {
		if !r.wants(label) || r.nodesOf(productOf(label), 1) == nil {
			continue
		}
		if failure := r.withTiered(l, label, measure); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", label, failure))
		}
	}
	return err
}

func (r *run) withTiered(l tieredLayout, label string, measure func(*tieredSubject) error) (err error) {
	t := &tieredSubject{contender: &contender{label: label}, nodes: r.nodesOf(productOf(label), l.nodes)}
	if productOf(label) == "kafka" {
		jar, err := process.KafkaTieredStorageJar(context.Background(), r.jarCache)
		if err != nil {
			return err
		}
		for i, s := range process.KafkaMembers(jar+":"+r.jars, l.nodes, kafkaPorts, kafkaJVM...) {
			t.nodes[i] = supervised(s, nil)
		}
	}
	dir := filepath.Join(r.work, "tiered-"+productOf(label))
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)); unix.Sync() }()
	t.store, err = r.startStore(label, filepath.Join(dir, "store"), l.proxied)
	if err != nil {
		return err
	}
	defer t.store.stop()
	settings := merged(t.store.settings(label, storePrefix), l.settings)
	t.deployment, err = deploy(t.nodes, filepath.Join(dir, "brokers"), settings)
	if err != nil {
		return err
	}
	defer t.close()
	if err = measure(t); err != nil {
		return fmt.Errorf("%w; the log of the first broker ends:\n%s", err, t.brokers[0].Tail())
	}
	return nil
}

// remoteMetric sums the series of a troupe_remote_ metric of the first troupe node.
func remoteMetric(name string) (float64, error) { return brokerMetric("troupe_remote_" + name) }

// brokerMetric sums the series of a metric of the first troupe node.
func brokerMetric(name string) (sum float64, err error) {
	resp, err := (&http.Client{Timeout: time.Minute}).Get("http://" + loopback(troupePorts+2) + "/metrics")
	if err != nil {
		return 0, err
	}
	text, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		return 0, err
	}
	found := false
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); strings.HasPrefix(line, name) {
			value, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			if err != nil {
				return 0, err
			}
			sum, found = sum+value, true
		}
	}
	if !found {
		return 0, fmt.Errorf("the broker has no metric %s", name)
	}
	return sum, nil
}

// checkNoProblems fails if troupe reports a problem with its store.
func checkNoProblems() error {
	n, err := remoteMetric("problems")
	if err == nil && n > 0 {
		err = fmt.Errorf("the broker reports %.0f problems of tiered storage", n)
	}
	return err
}

// requireSpace fails unless the working directory has the given bytes free, and a reserve.
func (r *run) requireSpace(bytes int64) error {
	var disk unix.Statfs_t
	if err := unix.Statfs(r.work, &disk); err != nil {
		return err
	}
	if free, need := float64(disk.Bavail)*float64(disk.Bsize)/1e9, float64(bytes)/1e9+1; free < need {
		return fmt.Errorf("%s has %.1f GB free, but the row needs %.1f GB: choose a smaller size or another -work",
			r.work, free, need)
	}
	return nil
}

// poll repeats check until it succeeds, and returns its last error after limit.
func poll(limit, pause time.Duration, check func() error) error {
	for end := time.Now().Add(limit); ; time.Sleep(pause) {
		if err := check(); err == nil {
			return nil
		} else if time.Now().After(end) {
			return fmt.Errorf("after %v: %w", limit, err)
		}
	}
}

func millisecondsSince(t time.Time) float64 { return time.Since(t).Seconds() * 1000 }
