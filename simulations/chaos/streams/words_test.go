package streams_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

var (
	words  = streams.Topic[string, string]{Name: "words"}
	counts = streams.Topic[string, int64]{Name: "counts"}
)

// counting counts words, which takes a repartition topic and a store.
func counting() *streams.Builder {
	b := streams.NewBuilder("counting")
	each := streams.FlatMap(streams.From(b, words), func(_, line string, emit func(string, string)) {
		for _, w := range strings.Fields(line) {
			emit(w, w)
		}
	})
	streams.To(streams.Updates(streams.Count(streams.GroupByKey(each), "n")), counts)
	return b
}

func say(t *testing.T, brokers []string, lines ...string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(words.Name))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i, line := range lines {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Key: fmt.Append(nil, i), Value: []byte(line)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// until reads a topic, committed records alone, until it has said what is wanted of each key last.
func until(t *testing.T, brokers []string, want map[string]int64) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(counts.Name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	got := map[string]int64{}
	for !maps.Equal(got, want) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			n, err := streams.Int64.Parse(r.Value)
			if err != nil || n != got[string(r.Key)]+1 {
				t.Errorf("%s goes from %d to %d (%v)", r.Key, got[string(r.Key)], n, err)
			}
			got[string(r.Key)] = n
		})
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
