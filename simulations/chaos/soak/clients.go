package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

func (w *world) tlsConfig() *tls.Config {
	ca, err := os.ReadFile(w.path("secure/ca.pem"))
	w.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots}
}

// scram authenticates with the password that a user has at that time.
func (w *world) scram(user string) sasl.Mechanism {
	return scram.Sha256(func(context.Context) (scram.Auth, error) {
		return scram.Auth{User: user, Pass: w.planted.get(user)}, nil
	})
}

func (w *world) security(user string) []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(w.tlsConfig()), kgo.SASL(w.scram(user))}
}

// client returns a franz-go client that gives up on a silent broker after a few seconds. Any goroutine may call it.
func (c *cluster) client(user, name string, opts ...kgo.Opt) *kgo.Client {
	own := append(c.w.security(user),
		kgo.SeedBrokers(c.addresses(kafkaPort)...), kgo.ClientID(name), kgo.MetadataMinAge(200*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.DialTimeout(2*time.Second),
		kgo.RequestTimeoutOverhead(2*time.Second), kgo.ProduceRequestTimeout(2*time.Second), kgo.ProducerLinger(0),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	client, err := kgo.NewClient(append(own, opts...)...)
	c.w.must(err)
	return client
}

// logged has a long-lived client write to logs/franz-go.log.
func (w *world) logged(name string) kgo.Opt {
	prefix := func() string { return time.Now().UTC().Format("15:04:05.000 ") + name + " " }
	return kgo.WithLogger(kgo.BasicLogger(w.watch.clientLog, kgo.LogLevelInfo, prefix))
}

// get returns the body of a response, which must have no secret.
func (w *world) get(network httpclient.Network, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(w.ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if network.TLS != nil {
		request.SetBasicAuth("admin", w.planted.get("admin"))
	}
	network.Proxy, network.SingleUse = httpclient.Direct, true
	client := httpclient.New(httpclient.Options{Transport: httpclient.NewTransport(network), Timeout: 5 * time.Second})
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	w.scan("the response of "+url, body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return body, err
}

// getJSON asks the registry or the Connect worker of the first node.
func (c *cluster) getJSON(port int, path string, into any) error {
	nodes := c.view().nodes
	if len(nodes) == 0 {
		return errors.New(c.name + " has no node")
	}
	url := "https://" + c.w.site.address(nodes[0].host, port) + path
	body, err := c.w.get(httpclient.Network{TLS: c.w.tlsConfig()}, url)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}
