package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/ssl"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// Clients that others wrote, over all four kinds of listeners: who is known by a certificate is held to the ACLs like who logs in, and records come
// back as they were, in whatever pieces their files are read.
func TestClientsComeByTLS(t *testing.T) {
	t.Parallel()
	plain, secure, login := testkit.Address(t), testkit.Address(t), testkit.Address(t)
	ca := ssltest.Authority(t, "ca")
	store := ca.Sign(t, "broker").Keystore(t)
	trail := t.TempDir()
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, pairs(
		"log.dirs", t.TempDir(), "audit.dir", trail, "http.listener", "", "listeners", "PLAINTEXT://"+plain+",SSL://"+secure+",SASL_SSL://"+login,
		"ssl.keystore.type", "PEM", "ssl.keystore.location", store, "ssl.truststore.type", "PEM", "ssl.truststore.location", ca.Truststore(t),
		"ssl.client.auth", "required", "ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/L",
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:ANONYMOUS;User:alice")...)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		stop(t, n)
		written, err := os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))
		if err != nil || !strings.Contains(string(written), `"event":"login","user":"bob","mechanism":"certificate"`) {
			t.Errorf("%v, the audit trail does not have who showed a certificate", err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	admin := dialed(t, plain)
	if _, err := admin.CreateTopics(ctx, 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if made, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}}); err != nil || made.Error() != nil {
		t.Fatal(err, made)
	}
	trusting := &tls.Config{RootCAs: ssltest.Pool(ca)}
	showing := func(c *ssltest.Certificate) *tls.Config {
		return &tls.Config{RootCAs: ssltest.Pool(ca), Certificates: []tls.Certificate{c.TLS()}}
	}
	for what, options := range map[string][]kgo.Opt{
		"a certificate": {kgo.SeedBrokers(secure), kgo.DialTLSConfig(showing(ca.Sign(t, "Alice")))},
		"a login":       {kgo.SeedBrokers(login), kgo.DialTLSConfig(trusting), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism())},
	} {
		if err := writeAndRead(ctx, options...); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	bob := kafkaClient(t, kgo.SeedBrokers(secure), kgo.DialTLSConfig(showing(ca.Sign(t, "Bob"))), kgo.DefaultProduceTopic("orders"))
	if err := bob.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("bob, who has no right: %v", err)
	}
	if err := kafkaClient(t, kgo.SeedBrokers(secure), kgo.DialTLSConfig(trusting), kgo.RequestRetries(0)).Ping(ctx); err == nil {
		t.Error("a client without a certificate is served")
	}

	next := ca.Sign(t, "broker")
	busy := keepWriting(t, kgo.SeedBrokers(secure), kgo.DialTLSConfig(showing(ca.Sign(t, "Alice"))))
	ssltest.Replace(t, store, next.Chain()+next.Private(t))
	for !shows(t, login, trusting, next) { // by the change of the file alone
		if ctx.Err() != nil {
			t.Fatal("the old certificate is shown")
		}
		time.Sleep(50 * time.Millisecond)
	}
	if renewed, err := n.RenewCertificates(); len(renewed) != 2 || err != nil {
		t.Errorf("%v, %v", renewed, err)
	}
	busy()
}

// shows reports whether a listener has a certificate.
func shows(t *testing.T, address string, trusting *tls.Config, c *ssltest.Certificate) bool {
	nc, err := tls.Dial("tcp", address, trusting)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	return nc.ConnectionState().PeerCertificates[0].Equal(c.Leaf)
}

// broken counts what could not be read from a connection.
type broken struct{ atomic.Int64 }

func (b *broken) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	if e.Err() != nil {
		b.Add(1)
	}
}

// keepWriting has a client write without a pause until end is called. None of its requests may meet a connection that has ended.
func keepWriting(t *testing.T, options ...kgo.Opt) (end func()) {
	var failures broken
	var over atomic.Bool
	var writer sync.WaitGroup
	c := kafkaClient(t, append(options, kgo.DefaultProduceTopic("orders"), kgo.WithHooks(&failures), kgo.ProducerLinger(0))...)
	write := func() {
		if err := c.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil && !over.Swap(true) {
			t.Error(err)
		}
	}
	write()
	writer.Go(func() {
		for !over.Load() {
			write()
		}
	})
	return func() {
		over.Store(true)
		writer.Wait()
		if write(); failures.Load() > 0 {
			t.Errorf("%d requests met a connection that had ended", failures.Load())
		}
	}
}

func pairs(all ...string) (out []protocol.ConfigEntry) {
	for i := 0; i < len(all); i += 2 {
		out = append(out, protocol.ConfigEntry{Key: all[i], Value: all[i+1]})
	}
	return out
}

func kafkaClient(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// writeAndRead writes records of very different sizes and reads them back.
func writeAndRead(ctx context.Context, options ...kgo.Opt) error {
	c, err := kgo.NewClient(append(options, kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	defer c.Close()
	var want [][]byte
	for i, size := range []int{1, 10, 40_000, 700_000, 0, 900_000, 70_000} {
		want = append(want, bytes.Repeat([]byte{byte('a' + i)}, size))
	}
	var first int64
	for i, value := range want {
		r, err := c.ProduceSync(ctx, &kgo.Record{Value: value}).First()
		if err != nil {
			return err
		}
		if i == 0 {
			first = r.Offset
		}
	}
	c.SetOffsets(map[string]map[int32]kgo.EpochOffset{"orders": {0: {Epoch: -1, Offset: first}}})
	for len(want) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			if len(want) > 0 && r.Offset >= first {
				if !bytes.Equal(r.Value, want[0]) {
					return errors.New("a record came back as another one")
				}
				want = want[1:]
			}
		}
	}
	return nil
}

// A node whose certificate cannot be used does not touch its data, nor a port.
func TestANodeWithoutACertificateDoesNotStart(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	dir := t.TempDir() + "/data"
	_, err := Start(t.Context(), osenv.New(), Config{Settings: settings(t, pairs("log.dirs", dir, "http.listener", "",
		"listeners", "EXTERNAL://"+testkit.Address(t),
		"listener.security.protocol.map", "EXTERNAL:SSL", "ssl.keystore.type", "PEM", "listener.name.external.ssl.keystore.location", ca.Sign(t, "broker", ssltest.Expired).Keystore(t))...)})
	var invalid *ssl.Invalid
	if !errors.As(err, &invalid) || invalid.Key != "listener.name.external.ssl.keystore.location" || !strings.Contains(err.Error(), "expired on") {
		t.Error(err)
	}
}

// Nodes that show each other certificates are a cluster, and one that speaks plaintext, or has a certificate of another authority, is none of it.
// Metrics come by https.
func TestNodesMeetByTLS(t *testing.T) {
	t.Parallel()
	ca, foreign := ssltest.Authority(t, "ca"), ssltest.Authority(t, "foreign")
	trust := ca.Truststore(t)
	const peer, kafka, metrics = 0, 10, 20
	port := testkit.Ports(t, 30)
	at := func(listener, id int) string { return testkit.Loopback(port + listener + id) }
	join := at(peer, 1) + "," + at(peer, 2) + "," + at(peer, 3)
	config := func(id int, log *heard, more ...string) Config {
		return Config{Logger: slog.New(slog.NewTextHandler(log, nil)), Settings: settings(t, pairs(append([]string{
			"node.id", fmt.Sprint(id), "log.dirs", t.TempDir(), "listeners", "PLAINTEXT://" + at(kafka, id),
			"http.listener", at(metrics, id),
			"peer.listeners", at(peer, id), "peer.join", join, "default.replication.factor", "3",
			"min.insync.replicas", "3",
		}, more...)...)...)}
	}
	secure := func(by *ssltest.Certificate, expect string) []string {
		return []string{"peer.bootstrap.expect", expect, "peer.security.protocol", "SSL", "http.security.protocol", "SSL", "listener.name.peer.ssl.client.auth", "required",
			"ssl.keystore.type", "PEM", "ssl.keystore.location", by.Sign(t, "node").Keystore(t), "ssl.truststore.type", "PEM", "ssl.truststore.location", trust}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	nodes := make(chan *Node, 3)
	for id := 1; id <= 3; id++ {
		go func() {
			n, err := Start(ctx, osenv.New(), config(id, &heard{}, secure(ca, "3")...))
			if err != nil {
				t.Error(err)
			}
			nodes <- n
		}()
	}
	for range 3 {
		n := <-nodes
		if n == nil {
			t.FailNow()
		}
		defer stop(t, n)
	}
	if err := roundTrip(ctx, dialed(t, at(kafka, 1))); err != nil {
		t.Error(err)
	}
	p := kafkaClient(t, kgo.SeedBrokers(at(kafka, 2)), kgo.DefaultProduceTopic("t"))
	if err := p.ProduceSync(ctx, kgo.StringRecord("on all three")).FirstErr(); err != nil {
		t.Error(err)
	}

	web := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ssltest.Pool(ca)}}}
	answer, err := web.Get("https://" + at(metrics, 1) + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || !strings.Contains(string(text), `troupe_certificate_expiry_timestamp_seconds{listener="PEER"}`) {
		t.Errorf("%v: %s", err, text)
	}

	for what, c := range map[string]struct {
		more []string
		says string
	}{
		"plaintext":                      {[]string{"peer.bootstrap.expect", "0"}, "peer.security.protocol"},
		"a certificate of somebody else": {secure(foreign, "0"), "does not trust this node's certificate"},
	} {
		var log heard
		waiting, giveUp := context.WithCancel(ctx)
		log.until(c.says, giveUp)
		if n, err := Start(waiting, osenv.New(), config(4, &log, c.more...)); err == nil {
			t.Errorf("%s: is part of the cluster", what)
			stop(t, n)
		}
		if giveUp(); ctx.Err() != nil {
			t.Errorf("%s: nobody says %q", what, c.says)
		}
	}
}

// heard is a log that calls somebody once it says something.
type heard struct {
	mu   sync.Mutex
	what string
	then func()
}

func (h *heard) until(what string, then func()) { h.what, h.then = what, then }

func (h *heard) Write(line []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.then != nil && strings.Contains(string(line), h.what) {
		h.then()
	}
	return len(line), nil
}
