package instance

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// byHand is a worker whose turns the test takes. It is not connected yet.
func byHand(t *testing.T, b *streams.Builder, c Config) *worker {
	t.Helper()
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	i := &Instance{Topology: topology}
	i.shelf, _ = newShelf(topology, nil)
	i.site, _, err = prepare(t.Context(), kadm.NewClient(client(t, c.Brokers)), topology, -1)
	if err != nil {
		t.Fatal(err)
	}
	return &worker{
		Config: c.filled(), topology: topology, stats: &i.Stats, options: []kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, protocols: []Protocol{Classic}, site: i.site, shelf: i.shelf,
		member: &member{Config: c.filled(), shelf: i.shelf, topology: topology}, door: &door{},
	}
}

func copying() *streams.Builder {
	b := streams.NewBuilder("copying")
	streams.To(streams.From(b, words), names)
	return b
}

// TestAWorkerThatIsBehindHasAWholeIntervalAfterACommit, however long that took, and spends none of it waiting for more records.
func TestAWorkerThatIsBehindHasAWholeIntervalAfterACommit(t *testing.T) {
	broker, config := fake(t)
	var ended atomic.Pointer[time.Time]
	broker.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
		ended.Store(new(time.Now()))
		return nil, nil, false
	})
	w := byHand(t, copying(), config)
	if err := w.connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer w.disconnect()
	turn := func() {
		if err := w.turn(nil); err != nil { // which has no time left
			t.Fatal(err)
		}
	}
	eventually(t, func() (bool, any) { turn(); return len(w.of) > 0, w.tasks })
	l := w.tasks[taskID{}].lanes[partition{words.Name, 0}]
	for l.from = 0; l.next < 128; l.next++ {
		l.records = append(l.records, streams.Input{Topic: words.Name, Offset: l.next})
	}
	w.last = time.Time{}
	if turn(); len(l.records) == 0 || w.last.Before(*ended.Load()) {
		t.Errorf("%d records are left, and the next interval began %v before the commit ended", len(l.records), ended.Load().Sub(w.last))
	}
	for _, want := range []error{nil, context.DeadlineExceeded} {
		if err := w.poll(t.Context()).Err0(); !errors.Is(err, want) {
			t.Errorf("a poll ends with %v, not with %v", err, want)
		}
	}
}

// TestStoresAreClosedAlsoWhileThereAreNoBrokers, since only those that are opened again are asked how old they are.
func TestStoresAreClosedAlsoWhileThereAreNoBrokers(t *testing.T) {
	_, config := fake(t)
	w, id := byHand(t, counting(), config), taskID{part: 1}
	if _, err := w.shelf.take(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	w.shelf.put(id, w.topology.Parts[id.part])
	w.shelf.tasks[id].since = time.Now().Add(-linger)
	w.options = append(w.options, kgo.SeedBrokers("127.0.0.1:1"), kgo.RequestRetries(0))
	if err := w.connect(t.Context()); !errors.Is(err, errUnseen) || len(w.shelf.tasks) > 0 {
		t.Errorf("after %v the stores of %d tasks are open", err, len(w.shelf.tasks))
	}
}

// slowToRefuse is a client that takes its time to say that it does not take a record.
type slowToRefuse struct{}

func (slowToRefuse) OnProduceRecordUnbuffered(*kgo.Record, error) { time.Sleep(200 * time.Millisecond) }

func TestNothingIsCommittedBeforeTheClientHasRefusedARecord(t *testing.T) {
	_, config := fake(t)
	config.AtLeastOnce, config.CommitInterval, config.Client = true, time.Millisecond, []kgo.Opt{kgo.MaxBufferedBytes(100), kgo.WithHooks(slowToRefuse{})}
	i := start(t, copying(), config)
	say(t, config.Brokers, strings.Repeat("x", 101))
	eventually(t, func() (bool, any) { return i.Stats.Failed.Load()+i.Stats.Commits.Load() > 0, i.State() })
	if i.Stats.Commits.Load() > 0 {
		t.Error("the offset is committed, and what was made of the record is nowhere")
	}
}

// TestARepartitionTopicIsReadFromItsStart, wherever the application begins in its input: the task that writes it may begin before the one that reads it.
func TestARepartitionTopicIsReadFromItsStart(t *testing.T) {
	_, config := fake(t)
	byHand(t, counting(), config) // which makes the topics
	write(t, client(t, config.Brokers), &kgo.Record{Topic: "counting-n-repartition", Key: []byte("a"), Value: []byte("a")})
	say(t, config.Brokers, "old")
	config.Client = []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())}
	start(t, counting(), config)
	until(t, config.Brokers, map[string]int64{"a": 1})
}

func TestAPanicWhenAProcessorStartsAgainDoesNotEndTheProcess(t *testing.T) {
	_, config := fake(t)
	b, starts := streams.NewBuilder("again"), atomic.Int64{}
	streams.To(streams.Process(streams.From(b, words), "p", func(_ *streams.Context, emit func(streams.Record[string, int64])) func(streams.Record[string, string]) error {
		n := starts.Add(1)
		if n == 2 {
			panic("not now")
		}
		return func(r streams.Record[string, string]) error {
			if n == 1 {
				return errors.New("not yet")
			}
			emit(streams.Record[string, int64]{Key: r.Value, Value: 1, Timestamp: r.Timestamp})
			return nil
		}
	}), counts)
	config.RetryAfter = time.Millisecond
	start(t, b, config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
}
