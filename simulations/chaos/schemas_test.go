package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// registrations are concurrent clients of the schema registries of three nodes.
type registrations struct {
	t              *testing.T
	nodes          []*sr.Client
	texts          sync.Map        // of the acknowledged ids
	acked          [3]atomic.Int64 // by node
	started, reads atomic.Int64
}

// TestSchemasSurviveKills kills a node SCHEMA_KILLS times (default 3), two times in three the leader of _schemas.
func TestSchemasSurviveKills(t *testing.T) {
	kills, dir, r := intEnv("SCHEMA_KILLS", 3), t.TempDir(), &registrations{t: t}
	binary, err := process.Build(dir)
	r.must(err)
	members := process.Members(binary, 3, testkit.Ports(t, 9))
	for i := range members {
		url := "http://" + testkit.Address(t)
		members[i] = members[i].With(map[string]string{"schema.registry.listeners": url})
		client, err := sr.NewClient(sr.URLs(url))
		r.must(err)
		r.nodes = append(r.nodes, client)
	}
	c, err := process.StartAll(members, dir, nil)
	r.must(err)
	defer c.Stop()
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range 6 {
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				r.register(ctx, i%3)
			}
		})
	}
	for kill := range kills {
		victim := r.leader(c)
		if kill%3 == 2 {
			victim = (victim + 1) % 3
		}
		c.Kill(victim)
		r.awaitWrites((victim+1)%3, (victim+2)%3)
		r.must(c.Start(victim))
		r.awaitWrites(victim)
	}
	stop()
	clients.Wait()
	for node := range r.nodes {
		t.Logf("node %d has %d acknowledged schemas", node+1, r.verify(node))
	}
	t.Logf("%d kills, %d attempts, %d immediate reads on another node", kills, r.started.Load(), r.reads.Load())
}

func (r *registrations) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// register adds a new schema on a node and reads it on the next one.
func (r *registrations) register(ctx context.Context, node int) {
	n := r.started.Add(1)
	text := fmt.Sprintf(`{"type":"record","name":"R","doc":"%d","fields":[]}`, n)
	id, err := r.nodes[node].RegisterSchema(ctx, fmt.Sprint("subject-", n/10), sr.Schema{Schema: text}, -1, -1)
	if err == nil {
		r.acked[node].Add(1)
		if other, taken := r.texts.LoadOrStore(id, text); taken {
			r.t.Errorf("id %d stands for %s and for %s", id, other, text)
		}
		if err = r.read(ctx, (node+1)%3, id, text); err == nil {
			r.reads.Add(1)
		}
	}
	if refusal, ok := errors.AsType[*sr.ResponseError](err); ok && refusal.StatusCode < http.StatusInternalServerError {
		r.t.Errorf("%s, id %d: %v", text, id, err)
	}
}

func (r *registrations) read(ctx context.Context, node, id int, text string) error {
	got, err := r.nodes[node].SchemaByID(ctx, id)
	if err == nil && got.Schema != text {
		r.t.Errorf("node %d has %s for id %d, want %s", node+1, got.Schema, id, text)
	}
	return err
}

func (r *registrations) verify(node int) (count int) {
	for id, text := range r.texts.Range {
		r.must(r.read(r.t.Context(), node, id.(int), text.(string)))
		count++
	}
	return count
}

func (r *registrations) await(what string, done func() bool) {
	testkit.Until(r.t, what, func() bool { return r.t.Failed() || done() })
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *registrations) awaitWrites(nodes ...int) {
	for _, node := range nodes {
		want := r.acked[node].Load() + 5
		r.await(fmt.Sprint("writes on node ", node+1), func() bool { return r.acked[node].Load() >= want })
	}
}

// leader returns the index of the leader of _schemas, once the cluster can lose any node.
func (r *registrations) leader(c *process.Cluster) (index int) {
	client := connect(r.t, c.Addrs()...)
	defer client.Close()
	r.await("a full ISR and three voters", func() bool {
		topics, err := kadm.NewClient(client).ListTopics(r.t.Context(), "_schemas")
		p := topics["_schemas"].Partitions[0]
		index = int(p.Leader) - 1
		return err == nil && len(p.ISR) == 3 && ControllerOf(r.t.Context(), client) >= 0
	})
	return index
}
