package instance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/testkit"
)

var (
	words  = streams.Topic[string, string]{Name: "words"}
	counts = streams.Topic[string, int64]{Name: "counts"}
)

// counting counts words, which takes a repartition topic and a store.
func counting() *streams.Builder { return countingIn(streams.NewBuilder("counting")) }

func countingIn(b *streams.Builder) *streams.Builder {
	each := streams.FlatMap(streams.From(b, words), func(_, line string, emit func(string, string)) {
		for _, w := range strings.Fields(line) {
			if w == "panic" {
				panic("the word was panic")
			}
			emit(w, w)
		}
	})
	streams.To(streams.Updates(streams.Count(streams.GroupByKey(each), "n")), counts)
	return b
}

// cluster is a fake broker, for what does not depend on how brokers fail.
func cluster(t *testing.T, more ...kfake.Opt) []string {
	t.Helper()
	c, err := kfake.NewCluster(append(more, kfake.NumBrokers(1), kfake.SeedTopics(3, "words", "counts", "dead"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()
}

func start(t *testing.T, b *streams.Builder, c Config) *Instance {
	t.Helper()
	i, err := Start(t.Context(), b, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := i.Stop(context.Background()); err != nil {
			t.Errorf("stopping: %v", err)
		}
	})
	return i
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

func TestAnApplicationCounts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config Config
		broker []kfake.Opt
	}{
		"exactly once":     {},
		"at least once":    {config: Config{AtLeastOnce: true}},
		"with a Kafka 2.8": {broker: []kfake.Opt{kfake.MaxVersions(kversion.V2_8_0())}},
	} {
		t.Run(name, func(t *testing.T) {
			config := c.config
			config.Brokers = cluster(t, c.broker...)
			start(t, counting(), config)
			say(t, config.Brokers, "to be or", "not to be")
			until(t, config.Brokers, map[string]int64{"to": 2, "be": 2, "or": 1, "not": 1})
			start(t, counting(), config)
			say(t, config.Brokers, "be", "be")
			until(t, config.Brokers, map[string]int64{"to": 2, "be": 4, "or": 1, "not": 1})
		})
	}
}

func TestAPanicEndsItsTaskAlone(t *testing.T) {
	t.Parallel()
	brokers, failures := cluster(t), make(chan error, 10)
	start(t, counting(), Config{Brokers: brokers, OnFailure: func(err error) { failures <- err }})
	say(t, brokers, "before", "a panic")
	var e *streams.RecordError
	if err := <-failures; !errors.As(err, &e) || e.Topic != words.Name || !strings.Contains(string(e.Stack), "counting") {
		t.Errorf("it failed with %v", err)
	}
	say(t, brokers, "on", "a", "b", "c", "d") // keys 0 to 4, of which some are in other partitions
	want := map[string]int64{"before": 1, "on": 1}
	for i, w := range []string{"on", "a", "b", "c", "d"} {
		if hasher.Partition(&kgo.Record{Key: fmt.Append(nil, i)}, 3) != int(e.Partition) {
			want[w] = 1
		}
	}
	until(t, brokers, want)
}

func TestUnreadableRecordsGoWhereTheyAreSent(t *testing.T) {
	t.Parallel()
	brokers, numbers := cluster(t), streams.Topic[string, int32]{Name: words.Name}
	b := streams.NewBuilder("numbers")
	streams.To(streams.Updates(streams.Count(streams.GroupByKey(streams.From(b, numbers)), "n")), counts)
	start(t, b, Config{Brokers: brokers, Poison: streams.DeadLetter("dead")})
	say(t, brokers, "four", "no number", "nothing")
	until(t, brokers, map[string]int64{"0": 1})
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("dead"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for n := 0; n < 2 && ctx.Err() == nil; {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if n++; len(r.Headers) != 5 || string(r.Headers[2].Value) != words.Name {
				t.Errorf("%s has headers %s", r.Value, r.Headers)
			}
		})
	}
	if ctx.Err() != nil {
		t.Error("what could not be read is not there")
	}
}

func TestAPanicOfPoisonEndsItsTaskAndNotTheProcess(t *testing.T) {
	t.Parallel()
	brokers, b, failures := cluster(t), streams.NewBuilder("numbers"), make(chan error, 10)
	streams.To(streams.From(b, streams.Topic[string, int64]{Name: words.Name}), counts)
	poison := func(*streams.RecordError, *streams.Input) (*streams.Output, error) { panic("not that one") }
	start(t, b, Config{Brokers: brokers, Poison: poison, OnFailure: func(err error) { failures <- err }})
	say(t, brokers, "no number")
	if e, _ := errors.AsType[*streams.RecordError](<-failures); e == nil || e.Topic != words.Name || !strings.Contains(e.Error(), "not that one") {
		t.Errorf("it failed with %v", e)
	}
}

func TestMissingTopicsAreNamed(t *testing.T) {
	b := streams.NewBuilder("app")
	streams.To(streams.From(b, streams.Topic[string, string]{Name: "nowhere"}), streams.Topic[string, string]{Name: "neither"})
	if _, err := Start(t.Context(), b, Config{Brokers: cluster(t)}); err == nil || !strings.Contains(err.Error(), "[nowhere neither]") {
		t.Errorf("it says %v", err)
	}
}

func TestTablesCanBeAsked(t *testing.T) {
	t.Parallel()
	brokers, b := cluster(t), streams.NewBuilder("latest")
	latest := streams.TableFrom(b, words, "latest")
	i := start(t, b, Config{Brokers: brokers, Workers: 2})
	say(t, brokers, "a", "b", "c", "d", "e", "f")
	for key, want := range map[string]string{"0": "a", "3": "d", "5": "f", "nobody": ""} {
		eventually(t, func() (bool, any) {
			got, ok, err := Get(t.Context(), i, latest, key)
			return ok == (want != "") && got == want && err == nil, []any{key, got, ok, err}
		})
	}
	eventually(t, func() (bool, any) {
		r := httptest.NewRecorder()
		i.Handler().ServeHTTP(r, httptest.NewRequest("GET", "/metrics", nil))
		return strings.Contains(r.Body.String(), `streams_tasks{application="latest"} 3`), r.Body
	})
}

// eventually asks until the answer is right: while a worker joins, a task is nobody's for a moment.
func eventually(t *testing.T, ask func() (right bool, answer any)) {
	t.Helper()
	testkit.Eventually(t, func() error {
		right, answer := ask()
		return testkit.Expect(right, "the answer is still %v", answer)
	})
}

func TestRepartitionTopicsAreEmptied(t *testing.T) {
	t.Parallel()
	brokers := cluster(t)
	start(t, counting(), Config{Brokers: brokers, PurgeInterval: 10 * time.Millisecond})
	say(t, brokers, "to be or", "not to be")
	until(t, brokers, map[string]int64{"to": 2, "be": 2, "or": 1, "not": 1})
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	testkit.Eventually(t, func() error {
		starts, err := kadm.NewClient(cl).ListStartOffsets(t.Context(), "counting-n-repartition")
		if err != nil {
			t.Fatal(err)
		}
		var sum int64
		starts.Each(func(o kadm.ListedOffset) { sum += o.Offset })
		return testkit.Expect(sum >= 6, "the topic begins at %v", starts)
	})
}

func TestAResetBeginsAnew(t *testing.T) {
	t.Parallel()
	config := Config{Brokers: cluster(t)}
	i, err := Start(t.Context(), counting(), config)
	if err != nil {
		t.Fatal(err)
	}
	say(t, config.Brokers, "to be", "or not to be")
	until(t, config.Brokers, map[string]int64{"to": 2, "be": 2, "or": 1, "not": 1})
	if err := Reset(t.Context(), counting(), config); err == nil || !strings.Contains(err.Error(), "is running") {
		t.Errorf("a reset while it runs is %v", err)
	}
	if err := i.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := Reset(t.Context(), counting(), config); err != nil {
		t.Fatal(err)
	}
	written := i.Stats.Written.Load()
	i = start(t, counting(), config)
	testkit.Until(t, "it has written as many records as before", func() bool {
		return i.Stats.Written.Load() >= written
	})
}

func TestARecordThatIsRefusedEndsItsTask(t *testing.T) {
	t.Parallel()
	brokers, b, failures := cluster(t), streams.NewBuilder("large"), make(chan error, 10)
	large := streams.MapValues(streams.From(b, words), func(v string) string { return strings.Repeat(v, 3_000_000) })
	streams.To(large, streams.Topic[string, string]{Name: "dead"})
	i := start(t, b, Config{Brokers: brokers, OnFailure: func(err error) { failures <- err }})
	say(t, brokers, "x")
	if err := <-failures; !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("it failed with %v", err)
	}
	if n := i.Stats.Renewed.Load(); n > 0 {
		t.Errorf("the group was joined again %d times", n)
	}
}

func TestATaskThatFailedIsTriedAgain(t *testing.T) {
	t.Parallel()
	brokers, b, tries := cluster(t), streams.NewBuilder("stubborn"), atomic.Int64{}
	ones := streams.MapValues(streams.From(b, words), func(string) int64 {
		if tries.Add(1) < 3 {
			panic("not yet")
		}
		return 1
	})
	streams.To(ones, counts)
	start(t, b, Config{Brokers: brokers, RetryAfter: time.Millisecond})
	say(t, brokers, "x")
	until(t, brokers, map[string]int64{"0": 1})
}

func client(t *testing.T, brokers []string, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(brokers...))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

func write(t *testing.T, cl *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestATableIsAskedWhereItsOwnTopicHasTheKey(t *testing.T) {
	t.Parallel()
	brokers, b := cluster(t, kfake.SeedTopics(1, "one")), streams.NewBuilder("narrow")
	table := streams.TableFrom(b, streams.Topic[string, string]{Name: "one"}, "rows")
	streams.Merge(streams.Updates(table), streams.From(b, words)) // so that its part has three tasks
	i, cl := start(t, b, Config{Brokers: brokers}), client(t, brokers, kgo.DefaultProduceTopic("one"))
	for _, key := range []string{"a", "b", "c", "d"} {
		write(t, cl, kgo.KeyStringRecord(key, key))
		eventually(t, func() (bool, any) {
			got, _, err := Get(t.Context(), i, table, key)
			return got == key, []any{key, got, err}
		})
	}
}
