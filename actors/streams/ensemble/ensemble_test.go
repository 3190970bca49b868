package ensemble_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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
	log      logLines // of outside
}

// logLines receives the lines of a log. Those that find it full are dropped.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	select {
	case l <- string(line):
	default:
	}
	return len(line), nil
}

func newHouse(t *testing.T, nodes int, topics map[string]int, options ...troupetest.Option) *house {
	options = append(options, troupetest.Nodes(nodes),
		troupetest.Set("auto.create.topics.enable", "false"), // internal topics are created all the same
		troupetest.Set("group.streams.initial.rebalance.delay.ms", "0"), troupetest.Set("group.streams.assignment.interval.ms", "0"),
		troupetest.Set("group.streams.min.session.timeout.ms", "1500"), troupetest.Set("group.streams.session.timeout.ms", "1500"),
		troupetest.Set("group.streams.min.heartbeat.interval.ms", "200"), troupetest.Set("group.streams.heartbeat.interval.ms", "200"))
	h := &house{t: t, Cluster: troupetest.Start(t, options...), log: make(logLines, 1000)}
	for name, partitions := range topics {
		h.CreateTopic(name, partitions)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	outside, err := native.Connect(ctx, native.Config{
		Addresses: h.Bootstrap(), Logger: slog.New(slog.NewTextHandler(h.log, nil)),
		OnFailure: func(f actors.Failure) { t.Errorf("%v\n%s", f.Error(), f.Stack) },
	})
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

// stop ends an instance that runs outside.
func (h *house) stop(instance actors.PID) {
	h.t.Helper()
	if _, err := h.outside.System().AskWait(h.ctx, instance, &protocol.StopConsuming{}); err != nil {
		h.t.Fatal(err)
	}
}

// expect takes the next values of a channel.
func (h *house) expect(from <-chan string, values ...string) {
	h.t.Helper()
	for _, want := range values {
		if got := next(h, from); got != want {
			h.t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// ends waits for an instance to end, for a reason that contains text.
func (h *house) ends(told <-chan any, text string) {
	h.t.Helper()
	m := next(h, told)
	if ended, ok := m.(*protocol.ConsumerEnded); !ok || !strings.Contains(ended.Reason, text) {
		h.t.Fatalf("got %+v, want an end with %q", m, text)
	}
}

// fails waits for a task to fail, with an error that contains text.
func (h *house) fails(told <-chan any, text string) {
	h.t.Helper()
	m := next(h, told)
	if failed, ok := m.(*ensemble.TaskFailed); !ok || !strings.Contains(failed.Err.Error(), text) {
		h.t.Fatalf("got %+v, want a failed task with %q", m, text)
	}
}

// logged returns the next line of the log that contains text.
func (h *house) logged(text string) string {
	h.t.Helper()
	for {
		if line := next(h, h.log); strings.Contains(line, text) {
			return line
		}
	}
}

func (h *house) admin() *kadm.Client {
	adm, err := kadm.NewOptClient(kgo.SeedBrokers(h.Bootstrap()...), kgo.MetadataMinAge(10*time.Millisecond))
	must(err)
	h.t.Cleanup(adm.Close)
	return adm
}

func texts(name string) streams.Topic[string, string] {
	return streams.Topic[string, string]{Name: name}
}

// copier is an application that copies APP-in to APP-out.
func copier(app string) *streams.Builder {
	b := streams.NewBuilder(app)
	streams.To(streams.From(b, texts(app+"-in")), texts(app+"-out"))
	return b
}

// counter is an application that writes the count of each key of APP-in to APP-out. Its store is n.
func counter(app string) *streams.Builder {
	b := streams.NewBuilder(app)
	counts := streams.Count(streams.GroupByKey(streams.From(b, texts(app+"-in"))), "n")
	text := func(n int64) string { return fmt.Sprint(n) }
	streams.To(streams.MapValues(streams.Updates(counts), text), texts(app+"-out"))
	return b
}

// topicsOf returns the input and the output of each application, with one partition.
func topicsOf(apps ...string) map[string]int {
	topics := map[string]int{}
	for _, app := range apps {
		topics[app+"-in"], topics[app+"-out"] = 1, 1
	}
	return topics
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
	b := streams.NewBuilder("app")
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
	b := streams.NewBuilder("app")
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
	other := streams.NewBuilder("words")
	streams.From(other, streams.Topic[string, string]{Name: "lines"})
	_, told := h.perform(0, other, ensemble.Config{})
	if m := next(h, told).(*protocol.ConsumerEnded); !strings.Contains(m.Reason, "a different topology") {
		t.Errorf("%+v", m)
	}
}
