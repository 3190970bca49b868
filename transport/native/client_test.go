package native_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// reader acknowledges what it is given, and remembers it.
type reader struct {
	mu    sync.Mutex
	seen  map[string]place // guarded by mu: by value, where it was first
	twice []string         // guarded by mu: values that are in more than one place
	more  chan struct{}    // buffered
}

type place struct {
	partition int32
	offset    int64
}

func newReader() *reader { return &reader{seen: map[string]place{}, more: make(chan struct{}, 1)} }

func (r *reader) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.Delivered); ok {
		r.mu.Lock()
		for _, rec := range m.Records {
			value, at := string(rec.Value), place{m.Partition.Partition, rec.Offset}
			if first, ok := r.seen[value]; ok && first != at {
				r.twice = append(r.twice, value)
			}
			r.seen[value] = at
		}
		r.mu.Unlock()
		ctx.Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
		select {
		case r.more <- struct{}{}:
		default:
		}
	}
}

// await waits until n different records were seen.
func (r *reader) await(ctx context.Context, t *testing.T, n int) {
	t.Helper()
	for {
		r.mu.Lock()
		have := len(r.seen)
		r.mu.Unlock()
		if have >= n {
			return
		}
		select {
		case <-r.more:
		case <-ctx.Done():
			t.Fatalf("%d of %d records", have, n)
		}
	}
}

func connect(ctx context.Context, t *testing.T, cluster *troupetest.Cluster) *native.Client {
	t.Helper()
	return connectAs(ctx, t, cluster, nil)
}

func connectAs(ctx context.Context, t *testing.T, cluster *troupetest.Cluster, user sasl.Mechanism) *native.Client {
	t.Helper()
	c, err := native.Connect(ctx, native.Config{
		Addresses: cluster.Bootstrap(), SASL: user,
		OnFailure: func(f actors.Failure) { t.Errorf("%v\n%s", f.Error(), f.Stack) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Kill(context.Background()) }) // or it is a client of the next cluster that has these ports
	return c
}

func spawn(t *testing.T, sys *actors.System, s actors.Spec) actors.PID {
	t.Helper()
	pid, err := sys.Spawn(s)
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func produce(ctx context.Context, t *testing.T, sys *actors.System, producer actors.PID, from, count int) {
	t.Helper()
	m := &protocol.ProduceRecords{Topic: "t", Partition: protocol.AnyPartition}
	for i := range count {
		m.Records = append(m.Records, protocol.Record{Key: fmt.Append(nil, i), Value: fmt.Append(nil, from+i)})
	}
	reply, err := sys.AskWait(ctx, producer, m)
	if err != nil {
		t.Fatal(err)
	}
	if p := reply.(*protocol.RecordsProduced); p.Failed() {
		t.Fatalf("%s %s", p.Code.Name(), p.Reason)
	}
}

// TestActorsOfAnotherProcessGoOnWhateverNodeDies: each node in turn, so the leader, the coordinator and the one that tells of them among them.
func TestActorsOfAnotherProcessGoOnWhateverNodeDies(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("t", 6)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	c := connect(ctx, t, cluster)
	r := newReader()
	began := time.Now()
	producer := spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes()}))
	consumer := spawn(t, c.System(), client.Consume(client.Consumption{
		Routes: c.Routes(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return r }})},
	}))
	const each = 100
	produce(ctx, t, c.System(), producer, 0, each)
	r.await(ctx, t, each)
	t.Logf("the first %d after %v", each, time.Since(began))
	for id := 1; id <= 3; id++ {
		cluster.Kill(id)
		began := time.Now()
		produce(ctx, t, c.System(), producer, id*each, each)
		t.Logf("without node %d: produced after %v", id, time.Since(began))
		r.await(ctx, t, (id+1)*each)
		t.Logf("without node %d: read after %v", id, time.Since(began))
		cluster.Restart(id)
	}
	if _, err := c.System().AskWait(ctx, consumer, &protocol.StopConsuming{}); err != nil {
		t.Fatal(err)
	}
	if err := c.Close(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestACloseLeavesTheGroup: a consumer that nobody stopped hands its partitions over all the same, long before its session is over.
func TestACloseLeavesTheGroup(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Set("group.consumer.session.timeout.ms", "60000"))
	cluster.CreateTopic("t", 3)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	for i := range 3 {
		c, r := connect(ctx, t, cluster), newReader()
		member := spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return r }})
		spawn(t, c.System(), client.Consume(client.Consumption{Routes: c.Routes(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{member}}))
		produce(ctx, t, c.System(), spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes()})), i*100, 100)
		r.await(ctx, t, 100)
		if err := c.Close(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAConsumerReadsInItsRack: from a follower there as long as it is in sync, and then from the leader.
func TestAConsumerReadsInItsRack(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.Racks("1", "2", "3"), troupetest.Set("replica.selector.class", config.RackAwareSelector))
	cluster.CreateTopic("t", 1)
	leader := cluster.Leader("t", 0)
	near := leader%3 + 1
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := native.Connect(ctx, native.Config{Addresses: cluster.Bootstrap(), Rack: fmt.Sprint(near)})
	if err != nil {
		t.Fatal(err)
	}
	topic, _ := c.Routes().Topic("t")
	from := func(follower bool) string {
		pid, _ := c.Routes().Reader(protocol.TopicPartition{Topic: topic.ID}, follower)
		node, _, _ := strings.Cut(pid.Address(), ".")
		return node
	}
	for from(true) != fmt.Sprint(near) || from(false) != fmt.Sprint(leader) { // until both are linked
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("node %d leads, and a client in the rack of %d reads from %s", leader, near, from(true))
		}
	}
	r, producer := newReader(), spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes()}))
	spawn(t, c.System(), client.Consume(client.Consumption{
		Routes: c.Routes(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return r }})},
	}))
	produce(ctx, t, c.System(), producer, 0, 100)
	r.await(ctx, t, 100)
	cluster.Kill(near)
	produce(ctx, t, c.System(), producer, 100, 100)
	r.await(ctx, t, 200)
	if err := c.Close(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestActorsInANodeReachTheOthers: a node's own routes lead to partitions that others lead.
func TestActorsInANodeReachTheOthers(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3))
	cluster.CreateTopic("t", 6)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	r, n := newReader(), cluster.Node(2)
	produce(ctx, t, n.System(), spawn(t, n.System(), client.Produce(client.Production{Routes: n.Client()})), 0, 100)
	spawn(t, n.System(), client.Consume(client.Consumption{
		Routes: n.Client(), Group: "g", Topics: []string{"t"}, Members: []actors.PID{spawn(t, n.System(), actors.Spec{New: func() actors.Actor { return r }})},
	}))
	r.await(ctx, t, 100)
}
