package streams_test

import (
	"context"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// counter is what testdata/Counter.java does.
func counter() *streams.Builder {
	b, out := streams.NewBuilder("counter"), streams.Topic[string, int64]{Name: "out"}
	g := streams.GroupByKey(streams.From(b, streams.Topic[string, string]{Name: "in"}))
	named := func(t *streams.Table[streams.Windowed[string], int64], suffix string) {
		streams.To(streams.Process(streams.Updates(t), "name", func(_ *streams.Context, emit func(streams.Record[string, int64])) func(streams.Record[streams.Windowed[string], int64]) error {
			return func(r streams.Record[streams.Windowed[string], int64]) error {
				emit(streams.Record[string, int64]{Key: r.Key.Key + suffix, Value: r.Value, NoValue: r.NoValue, Timestamp: r.Timestamp})
				return nil
			}
		}), out)
	}
	streams.To(streams.Updates(streams.Count(g, "total")), out)
	named(streams.Count(streams.In(g, streams.Tumbling(time.Hour).Grace(time.Hour)), "hourly"), "/h")
	named(streams.Count(streams.In(g, streams.Session(time.Hour).Grace(time.Hour)), "sessions"), "/s")
	return b
}

// TestAnApplicationOfKafkaStreamsIsTakenOver: names and formats of internal topics are the same, so that an application which has the same stores goes on where the one in
// Java stopped.
func TestAnApplicationOfKafkaStreamsIsTakenOver(t *testing.T) {
	if !*askKafkaStreams {
		need.Java(t)
	}
	cluster := troupetest.Start(t)
	cluster.CreateTopic("in", 2)
	cluster.CreateTopic("out", 2)
	brokers := cluster.Bootstrap()
	java := exec.CommandContext(t.Context(), "java", "-cp", jars(t)+"/*", "testdata/Counter.java", brokers[0], t.TempDir())
	java.Stderr = os.Stderr
	open, err := java.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := java.Start(); err != nil {
		t.Fatal(err)
	}
	write(t, brokers, "a", "b", "a", "c", "a")
	last(t, brokers, map[string]int64{"a": 3, "b": 1, "c": 1, "a/h": 3, "b/h": 1, "c/h": 1, "a/s": 3, "b/s": 1, "c/s": 1})
	if err := open.Close(); err != nil {
		t.Fatal(err)
	}
	if err := java.Wait(); err != nil {
		t.Fatal(err)
	}
	i, err := instance.Start(t.Context(), counter(), instance.Config{Brokers: brokers})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = i.Stop(context.Background()) }()
	write(t, brokers, "a", "c", "d")
	last(t, brokers, map[string]int64{"a": 4, "b": 1, "c": 2, "d": 1, "a/h": 4, "b/h": 1, "c/h": 2, "d/h": 1, "a/s": 4, "b/s": 1, "c/s": 2, "d/s": 1})
}

func write(t *testing.T, brokers []string, keys ...string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("in"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for _, key := range keys {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Key: []byte(key), Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// last reads the results until they are, at last, what is wanted.
func last(t *testing.T, brokers []string, want map[string]int64) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got := map[string]int64{}
	for !maps.Equal(got, want) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n, err := streams.Int64.Parse(r.Value)
			if got[string(r.Key)] = n; err != nil && !strings.HasSuffix(string(r.Key), "/s") { // sessions are deleted when they grow
				t.Errorf("%s is %q", r.Key, r.Value)
			}
		})
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
