package native_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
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
		a.client = connectAs(a.ctx, t, a.cluster, applicationUser)
	}
}

func TestThePeerPortRefusesClients(t *testing.T) {
	t.Parallel()
	cluster := startWithUsers(t)
	for _, user := range []sasl.Mechanism{nil, applicationUser} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		_, err := native.Connect(ctx, at(cluster.Peers()[0], user, nil))
		if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "use the address of a Kafka listener") {
			t.Errorf("with SASL %v: %v", user != nil, err)
		}
		cancel()
	}
}

func TestANodeWithAWrongSecretIsInTheAuditTrail(t *testing.T) {
	trail := t.TempDir()
	cluster := troupetest.Start(t, troupetest.Set("peer.secret", "nodes"), troupetest.Set("audit.dir", trail))
	self := peer.Identity{Node: 2, Incarnation: [16]byte{2}}
	sys := actors.NewSystem(actors.Config{Address: self.Address(), Env: cluster.Env()})
	defer sys.StopAll()
	noError(peer.Listen(sys, peer.Config{
		Self: self, Secret: "wrong", Net: cluster.Env().Net, Table: protocol.Table(), Metrics: &peer.Metrics{},
	})).Connect(1, cluster.Peers()[0])
	const want = `"user":"","mechanism":"secret","address":"127.0.0.1","listener":"peer","allowed":false`
	testkit.Eventually(t, func() error {
		text, err := os.ReadFile(filepath.Join(trail, "00000000000000000001.jsonl"))
		return testkit.Expect(strings.Contains(string(text), want), "the audit trail: %v\n%s", err, text)
	})
}
