package instance

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

func textTopic(name string) streams.Topic[string, string] {
	return streams.Topic[string, string]{Name: name}
}

// committedValues waits for n committed records of a topic, and returns their values.
func committedValues(t *testing.T, config Config, topic string, n int) (values []string) {
	t.Helper()
	cl := client(t, config.Brokers, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(50*time.Millisecond))
	eventually(t, func() (bool, any) {
		for _, r := range cl.PollFetches(nil).Records() { //nolint:staticcheck // a nil context does not wait
			values = append(values, string(r.Value))
		}
		return len(values) >= n, values
	})
	return values
}

func TestNoTransactionIsOpenWhileAFunctionRuns(t *testing.T) {
	broker, config := fake(t)
	create(t, config, "wide", 12)
	var open, sawOpen atomic.Bool
	for key, value := range map[kmsg.Key]bool{kmsg.Produce: true, kmsg.EndTxn: false} {
		broker.ControlKey(int16(key), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if req, ok := r.(*kmsg.ProduceRequest); !ok || req.TransactionID != nil {
				open.Store(value)
			}
			return nil, nil, false
		})
	}
	var backlog []*kgo.Record
	for i := range 48 {
		backlog = append(backlog, &kgo.Record{Topic: "wide", Key: fmt.Append(nil, i), Value: []byte("v")})
	}
	write(t, client(t, config.Brokers), backlog...)
	var calls atomic.Int64
	b := streams.NewBuilder("slow")
	streams.To(streams.MapValues(streams.From(b, textTopic("wide")), func(v string) string {
		calls.Add(1)
		time.Sleep(25 * time.Millisecond)
		sawOpen.CompareAndSwap(false, open.Load())
		return v
	}), names)
	i := start(t, b, config)
	committedValues(t, config, names.Name, 48)
	if commits := i.Stats.Commits.Load(); sawOpen.Load() || calls.Load() != 48 || commits < 48/5 {
		t.Errorf("%d calls and %d commits; a transaction was open: %v", calls.Load(), commits, sawOpen.Load())
	}
}

func TestLargeResultsAreCommittedBeforeTheInterval(t *testing.T) {
	_, config := fake(t)
	config.CommitInterval, config.TransactionTimeout = 10*time.Minute, 15*time.Minute
	b := streams.NewBuilder("large")
	large := func(string) string { return strings.Repeat("x", 900_000) }
	streams.To(streams.MapValues(streams.From(b, words), large), names)
	start(t, b, config)
	say(t, config.Brokers, slices.Repeat([]string{"a"}, 12)...)
	committedValues(t, config, names.Name, commitBytes/900_000)
}

func TestACacheIsFlushedWithEachCommit(t *testing.T) {
	_, config := fake(t)
	b := streams.NewBuilder("cached")
	b.ConfigureStore("t", streams.StoreConfig{Cache: true})
	streams.To(streams.Updates(streams.TableFrom(b, words, "t")), names)
	row := func(v string) *kgo.Record { return &kgo.Record{Topic: words.Name, Key: []byte("k"), Value: []byte(v)} }
	write(t, client(t, config.Brokers), row("1"), row("2"), row("3"))
	config.CommitInterval, config.TransactionTimeout = 10*time.Minute, 15*time.Minute
	i := start(t, b, config)
	eventually(t, func() (bool, any) { return i.Stats.Records.Load() == 3, i.State() })
	if err := i.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	copied(t, config, "3")
}

func TestAPatternFindsNewTopicsAndARouteExistingOnes(t *testing.T) {
	_, config := fake(t)
	create(t, config, "in-1", 1)
	config.Client = []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond), kgo.MetadataMaxAge(100 * time.Millisecond)}
	b := streams.NewBuilder("routing")
	b.OnProductionError(streams.Skip)
	streams.ToRoute(streams.FromPattern(b, textTopic(`in-\d`)), textTopic(""), streams.Route[string, string]{
		Topic: func(r streams.Record[string, string]) (string, error) { return r.Key, nil },
	})
	i, cl := start(t, b, config), client(t, config.Brokers)
	write(t, cl, &kgo.Record{Topic: "in-1", Key: []byte("missing"), Value: []byte("lost")},
		&kgo.Record{Topic: "in-1", Key: []byte(names.Name), Value: []byte("first")})
	copied(t, config, "first")
	if _, err := kadm.NewClient(cl).CreateTopics(t.Context(), 3, 1, nil, "in-2", "in-22"); err != nil {
		t.Fatal(err)
	}
	write(t, cl, &kgo.Record{Topic: "in-22", Key: []byte(names.Name), Value: []byte("not matched")})
	write(t, cl, &kgo.Record{Topic: "in-2", Key: []byte(names.Name), Value: []byte("second")})
	copied(t, config, "first", "second")
	if n := i.Stats.Skipped.Load(); n != 1 {
		t.Errorf("%d records for a missing topic were counted", n)
	}
}

func TestWithoutTransactionsNoStoreIsAheadOfALaterOne(t *testing.T) {
	const later, earlier = "final-final-suppressed-changelog", "final-n-changelog"
	_, config := fake(t)
	config.AtLeastOnce = true
	adm := kadm.NewClient(client(t, config.Brokers))
	b := streams.NewBuilder("final")
	b.ConfigureStore("final-suppressed", streams.StoreConfig{Changelog: map[string]string{"max.message.bytes": "1"}})
	windows := streams.In(streams.GroupByKey(streams.From(b, words)), streams.Tumbling(time.Hour))
	streams.UntilWindowCloses(streams.Count(windows, "n"), "final")
	i := start(t, b, config)
	say(t, config.Brokers, "a")
	eventually(t, func() (bool, any) { return i.Stats.Failed.Load() > 0, i.State() })
	ends, err := adm.ListEndOffsets(t.Context(), earlier, later)
	if err != nil || ends[earlier][0].Offset != 0 || ends[later][0].Offset != 0 {
		t.Errorf("the changelogs end at %v (%v)", ends, err)
	}
}
