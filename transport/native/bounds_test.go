package native_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// listener is a log that waits for some words.
type listener struct {
	words string
	hear  func()
}

func (l listener) Write(b []byte) (int, error) {
	if strings.Contains(string(b), l.words) {
		l.hear()
	}
	return len(b), nil
}

// refused has applications come until one of them is told these words.
func refused(t *testing.T, cluster *troupetest.Cluster, secret, words string) {
	t.Helper()
	heard := make(chan struct{})
	log := slog.New(slog.NewTextHandler(listener{words, sync.OnceFunc(func() { close(heard) })}, &slog.HandlerOptions{Level: slog.LevelDebug}))
	for range 3 {
		c, err := native.Join(native.Config{Addresses: cluster.Peers(), Secret: secret, Logger: log}, func() {})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())
	}
	select {
	case <-heard:
	case <-time.After(10 * time.Second):
		t.Errorf("nobody is told of %s", words)
	}
}

// The nodes come from the same address, and find each other all the same.
func TestApplicationsAreHeldToTheBoundsOfConnections(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]string{"max.connections": "0", "max.connections.per.ip": "1", "max.connection.creation.rate": "1"} {
		t.Run(key, func(t *testing.T) {
			t.Parallel()
			cluster := troupetest.Start(t, troupetest.Nodes(2), troupetest.Set(key, value))
			refused(t, cluster, "", key+" is reached")
			cluster.CreateTopic("t", 2)
		})
	}
	t.Run("the quota of an address", func(t *testing.T) {
		t.Parallel()
		a := newApplication(t, troupetest.Set("quota.window.num", "1"))
		entry := kadm.AlterClientQuotaEntry{
			Entity: kadm.ClientQuotaEntity{{Type: "ip", Name: kmsg.StringPtr("127.0.0.1")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "connection_creation_rate", Value: 1}},
		}
		if r, err := kadm.NewClient(a.kafka).AlterClientQuotas(a.ctx, []kadm.AlterClientQuotaEntry{entry}); err != nil || r[0].Err != nil {
			t.Fatal(r, err)
		}
		refused(t, a.cluster, "", "connection_creation_rate is reached")
	})
}

// There is room for one application, and for one of its batches at a time.
func TestAnApplicationThatGoesLeavesItsRoom(t *testing.T) {
	t.Parallel()
	a := newApplication(t, troupetest.Set("max.connections.per.ip", "2"), troupetest.Set("queued.max.request.bytes", "100000"))
	for range 3 {
		for range 2 {
			for a.produce(a.client.System(), a.client.Routes()) != protocol.None {
			}
		}
		if err := a.client.Close(a.ctx); err != nil {
			t.Fatal(err)
		}
		a.client = connect(a.ctx, t, a.cluster)
	}
}

func TestWhoComesToThePortOfNodesIsInTheAuditTrail(t *testing.T) {
	trail := t.TempDir()
	cluster := troupetest.Start(t, troupetest.Set("peer.secret", "nodes"), troupetest.Set("peer.client.secret", "right"), troupetest.Set("audit.dir", trail))
	refused(t, cluster, "wrong", "the application's secret is wrong")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := native.Connect(ctx, native.Config{Addresses: cluster.Peers(), Secret: "right"})
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close(ctx)
	cluster.Stop(1)
	text, err := os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))
	for _, want := range []string{
		`"user":"","mechanism":"secret","address":"127.0.0.1","listener":"peer","allowed":false`,
		`"user":"User:applications","mechanism":"secret","address":"127.0.0.1","listener":"peer","allowed":true`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the audit trail lacks %s: %v\n%s", want, err, text)
		}
	}
}
