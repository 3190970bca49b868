package ensemble_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// house is a cluster, and a process beside it that writes and reads.
type house struct {
	*troupetest.Cluster
	t        *testing.T
	ctx      context.Context
	outside  *native.Client
	producer actors.PID
}

func newHouse(t *testing.T, nodes int, topics map[string]int) *house {
	h := &house{t: t, Cluster: troupetest.Start(t, troupetest.Nodes(nodes), troupetest.Set("auto.create.topics.enable", "false"), // internal topics are made all the same
		troupetest.Set("group.streams.initial.rebalance.delay.ms", "0"), troupetest.Set("group.streams.assignment.interval.ms", "0"),
		troupetest.Set("group.streams.min.session.timeout.ms", "1500"), troupetest.Set("group.streams.session.timeout.ms", "1500"),
		troupetest.Set("group.streams.min.heartbeat.interval.ms", "200"), troupetest.Set("group.streams.heartbeat.interval.ms", "200"))}
	for name, partitions := range topics {
		h.CreateTopic(name, partitions)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	outside, err := native.Connect(ctx, native.Config{Addresses: h.Peers(), OnFailure: func(f actors.Failure) { t.Errorf("%v\n%s", f.Error(), f.Stack) }})
	must(err)
	t.Cleanup(func() { must(outside.Close(ctx)) })
	h.ctx, h.outside = ctx, outside
	h.producer, err = outside.System().Spawn(client.Produce(client.Production{Routes: outside.Routes()}))
	must(err)
	return h
}

// perform starts an instance in a node, or outside if that is 0. It returns what its owner is told, too.
func (h *house) perform(node int, b *streams.Builder, c ensemble.Config) (actors.PID, <-chan any) {
	system, told := h.outside.System(), make(chan any, 1000)
	if c.Routes = h.outside.Routes(); node > 0 {
		system, c.Routes = h.Node(node).System(), h.Node(node).Client()
	}
	c.Owner, c.TransactionTimeout = system.Edge("owner", func(msg any) { told <- msg }), 3*time.Second
	topology, err := b.Build()
	must(err)
	pid, err := system.Spawn(ensemble.Perform(topology, c))
	must(err)
	return pid, told
}

func (h *house) write(topic string, partition int32, key, value string) {
	h.t.Helper()
	m := &protocol.ProduceRecords{Topic: topic, Partition: partition, Records: []protocol.Record{{Key: []byte(key), Value: []byte(value)}}}
	if reply, err := h.outside.System().AskWait(h.ctx, h.producer, m); err != nil || reply.(*protocol.RecordsProduced).Failed() {
		h.t.Fatal(reply, err)
	}
}

func (h *house) watch(topic string) <-chan string {
	return watch(h.outside.System(), h.outside.Routes(), topic)
}

func next[T any](h *house, from <-chan T) (v T) {
	h.t.Helper()
	select {
	case v = <-from:
	case <-h.ctx.Done():
		h.t.Fatal("nothing comes")
	}
	return v
}

// TestCountsAreExactWhenALeaderIsKilled: an instance in each node and one outside. The leader of a changelog dies with its instance; later another one stops.
func TestCountsAreExactWhenALeaderIsKilled(t *testing.T) {
	h := newHouse(t, 3, map[string]int{"lines": 4, "counts": 2})
	outside, _ := h.perform(0, WordCount(), ensemble.Config{})
	for node := 1; node <= 3; node++ {
		h.perform(node, WordCount(), ensemble.Config{})
	}
	const line, lines = "a b c d e f g h", 40
	counts, has := h.watch("counts"), map[string]int{}
	round := func(meanwhile func()) {
		t.Helper()
		for i := range int32(lines) {
			if h.write("lines", i%4, "", line); i == lines/2 {
				meanwhile()
			}
		}
		for range lines * len(strings.Fields(line)) {
			got := next(h, counts)
			word, _, _ := strings.Cut(got, " ")
			if has[word]++; got != fmt.Sprint(word, " ", has[word]) {
				t.Fatalf("%q after %d", got, has[word]-1)
			}
		}
	}
	round(func() {})
	round(func() { h.Kill(h.Leader("words-counts-changelog", 0)) })
	round(func() {
		if reply, err := h.outside.System().AskWait(h.ctx, outside, &protocol.StopConsuming{}); err != nil || reply.(*protocol.ConsumerEnded).Failed() {
			t.Fatal(reply, err)
		}
	})
	for word, n := range has {
		if n != 3*lines {
			t.Errorf("%q is counted %d times", word, n)
		}
	}
}

// TestAPanicEndsItsTaskAlone: the other task goes on, and when the first is tried again nothing is left of what it had done.
func TestAPanicEndsItsTaskAlone(t *testing.T) {
	h := newHouse(t, 1, map[string]int{"in": 2, "out": 1})
	var mended atomic.Bool
	b := streams.New("app")
	counts := streams.Updates(streams.Count(streams.GroupByKey(streams.From(b, streams.Topic[string, string]{Name: "in"})), "counts"))
	streams.To(streams.Map(counts, func(key string, n int64) (string, string) {
		if key == "bad" && !mended.Load() {
			panic("not yet")
		}
		return key, fmt.Sprint(key, " ", n)
	}), streams.Topic[string, string]{Name: "out"})
	_, told := h.perform(1, b, ensemble.Config{RetryAfter: 200 * time.Millisecond})
	h.write("in", 1, "bad", "")
	failed, e := next(h, told).(*ensemble.TaskFailed), &streams.RecordError{}
	if !errors.As(failed.Err, &e) || failed.Task != "0_1" || e.Topic != "in" || e.Partition != 1 || e.Offset != 0 || e.Stack == nil {
		t.Errorf("%+v", failed)
	}
	out := h.watch("out")
	if h.write("in", 0, "good", ""); next(h, out) != "good 1" {
		t.Error("the other task does not go on")
	}
	mended.Store(true)
	if got := next(h, out); got != "bad 1" {
		t.Error(got)
	}
}

// TestPoisonAndGlobalTables: what cannot be read goes to its topic, and the next record meets a row that came while the instance ran.
func TestPoisonAndGlobalTables(t *testing.T) {
	h := newHouse(t, 1, map[string]int{"in": 1, "names": 2, "out": 1, "dead": 1})
	b := streams.New("app")
	names := streams.GlobalTableFrom(b, streams.Topic[string, string]{Name: "names"})
	in := streams.From(b, streams.Topic[string, bool]{Name: "in"})
	streams.To(streams.JoinGlobal(in, names, func(key string, _ bool) (string, bool) { return key, true }, func(_ bool, name string) string { return name }),
		streams.Topic[string, string]{Name: "out"})
	h.write("names", 1, "k", "old")
	h.write("in", 0, "k", "no JSON")
	h.write("in", 0, "k", "true")
	h.perform(0, b, ensemble.Config{Poison: streams.DeadLetter("dead"), CommitInterval: time.Millisecond})
	out := h.watch("out")
	if dead, name := next(h, h.watch("dead")), next(h, out); dead != "no JSON" || name != "old" {
		t.Errorf("%q, %q", dead, name)
	}
	h.write("names", 1, "k", "new")
	for name := "old"; name != "new"; name = next(h, out) {
		h.write("in", 0, "k", "true")
	}
}

// TestAGroupHasOneTopology: who comes with another one ends, and says why.
func TestAGroupHasOneTopology(t *testing.T) {
	h := newHouse(t, 1, map[string]int{"lines": 1, "counts": 1})
	h.perform(1, WordCount(), ensemble.Config{})
	h.write("lines", 0, "", "first")
	next(h, h.watch("counts"))
	other := streams.New("words")
	streams.From(other, streams.Topic[string, string]{Name: "lines"})
	_, told := h.perform(0, other, ensemble.Config{})
	if m := next(h, told).(*protocol.ConsumerEnded); !strings.Contains(m.Reason, "a different topology") {
		t.Errorf("%+v", m)
	}
}
