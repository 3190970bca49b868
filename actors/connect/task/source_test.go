package task

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestSourceGoesOnWhereItsOffsetsAre(t *testing.T) {
	t.Parallel()
	client := fake(t, "out")
	s := spec(t, client)
	for end := 100; end <= 300; end += 100 {
		s.Config["offsets.storage.topic"] = map[int]string{200: "own"}[end] // what is there is in the topic of the worker, too
		n := &numbers{end: end, atATime: 7, parts: 3, topic: "out"}
		s.Plugin = connect.Plugin{Source: func() connect.Source { return n }}
		stop := running(t, s)
		testkit.Until(t, "all is committed", n.done)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}
	for p, got := range values(t, client, "out", 900) {
		if !slices.Equal(got, sequence(300)) {
			t.Errorf("partition %d has %v", p, got)
		}
	}
	if n := s.Counters.Records.Load(); n != 900 {
		t.Errorf("%d records were counted", n)
	}
}

// live runs a source of the numbers to end by one task after the other. Each is cut off at any moment, as a kill would, and comes back when the next one runs.
func live(t *testing.T, s Spec, end int) {
	client := s.Client
	with(s.Worker, "task.shutdown.graceful.timeout.ms", "300")
	var links []*network
	for life := 0; ; life++ {
		n := &numbers{end: end, atATime: 3, parts: 3, topic: "out"}
		s.Plugin = connect.Plugin{Source: func() connect.Source { return n }, ExactlyOnce: true}
		link := &network{}
		s.Client = append(client[:len(client):len(client)], kgo.Dialer(link.dial))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func(s Spec) { ended <- Run(ctx, s) }(s)
		if links = append(links, link); life < 15 {
			time.Sleep(time.Duration(rand.IntN(15_000)) * time.Microsecond)
			link.cut(true)
			t.Cleanup(func() { cancel(); <-ended })
			if life > 0 {
				links[life-1].cut(false)
			}
			continue
		}
		finished := false
		testkit.Until(t, "all is committed, or another one got in between", func() bool {
			finished = n.done()
			return finished || len(ended) > 0
		})
		cancel()
		if err := <-ended; finished && err != nil {
			t.Fatal(err)
		} else if finished {
			return
		}
	}
}

func TestExactlyOnceThroughKills(t *testing.T) {
	t.Parallel()
	for _, boundary := range []string{"poll", "interval"} {
		t.Run(boundary, func(t *testing.T) {
			const end = 400
			s := spec(t, fake(t, "out"), "transaction.boundary", boundary, "transaction.boundary.interval.ms", "5")
			with(s.Worker, "exactly.once.source.support", "enabled")
			client := s.Client
			live(t, s, end)
			for p, got := range values(t, client, "out", 3*end) {
				if !slices.Equal(got, sequence(end)) {
					t.Errorf("partition %d has %v", p, got)
				}
			}
		})
	}
}

func TestAtLeastOnceThroughKills(t *testing.T) {
	t.Parallel()
	const end = 1500
	s := spec(t, fake(t, "out"))
	client := s.Client
	live(t, s, end)
	for p, got := range values(t, client, "out", 3*end) {
		has := map[string]bool{}
		for _, v := range got {
			has[v] = true
		}
		if len(has) != end {
			t.Errorf("partition %d lacks %d of %d", p, end-len(has), end)
		}
	}
}

func TestSourceToleratesWhatItIsToldTo(t *testing.T) {
	client := fake(t, "out")
	for _, tolerance := range []string{"none", "all"} {
		s := spec(t, client, "errors.tolerance", tolerance)
		polls := 0
		s.Plugin = connect.Plugin{Source: func() connect.Source {
			return sourceOf(func() ([]connect.Record, error) {
				if polls++; polls > 1 {
					return nil, errors.New("the end")
				}
				return []connect.Record{{Topic: "out", Value: connect.Data{Value: "unwritable"}}, {Topic: "out", Value: connect.Data{Value: "fine"}}}, nil
			})
		}}
		err := Run(t.Context(), s)
		if all := tolerance == "all"; err == nil || (err.Error() == "reading: the end") != all || (s.Counters.Skipped.Load() == 1) != all || s.Counters.Errors.Load() != 1 {
			t.Errorf("errors.tolerance=%s: %v, %d errors, %d skipped", tolerance, err, s.Counters.Errors.Load(), s.Counters.Skipped.Load())
		}
	}
	if got := values(t, client, "out", 1)[0]; !slices.Equal(got, []string{"fine"}) {
		t.Errorf("the topic has %v", got)
	}
}

func TestTopicsAreMadeAsConfigured(t *testing.T) {
	client := fake(t)
	s := spec(t, client, "topic.creation.default.partitions", "2", "topic.creation.default.replication.factor", "1", "topic.creation.groups", "logs",
		"topic.creation.logs.include", "log-.*, trace", "topic.creation.logs.exclude", "log-main", "topic.creation.logs.partitions", "5", "topic.creation.logs.cleanup.policy", "compact")
	topics := []string{"log-a", "log-main", "a-log-a", "trace"}
	left := slices.Clone(topics)
	var used []string
	s.Used = func(topic string) { used = append(used, topic) }
	s.Plugin = connect.Plugin{Source: func() connect.Source {
		return sourceOf(func() ([]connect.Record, error) {
			if len(left) == 0 {
				return nil, errors.New("the end")
			}
			topic := left[0]
			left = left[1:]
			r := connect.Record{Topic: topic, Partition: connect.NoPartition, Value: connect.Data{Value: "x"}}
			return []connect.Record{r, r}, nil
		})
	}}
	if err := Run(t.Context(), s); err == nil || err.Error() != "reading: the end" {
		t.Fatal(err)
	}
	cl, err := kgo.NewClient(client...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	made, err := adm.ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]int{"log-a": 5, "log-main": 2, "a-log-a": 2, "trace": 5} {
		configs, err := adm.DescribeTopicConfigs(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		compact := slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "cleanup.policy" && c.MaybeValue() == "compact" })
		if got := len(made[topic].Partitions); got != want || compact != (want == 5) {
			t.Errorf("%s has %d partitions, not %d; compact: %v", topic, got, want, compact)
		}
	}
	if !slices.Equal(used, topics) {
		t.Errorf("used were %v", used)
	}
}

// TestAPartOfAPollIsNotCommitted where the rest of it cannot be written.
func TestAPartOfAPollIsNotCommitted(t *testing.T) {
	s := spec(t, fake(t, "out"))
	with(s.Worker, "exactly.once.source.support", "enabled")
	polls := 0
	s.Plugin = connect.Plugin{ExactlyOnce: true, Source: func() connect.Source {
		return sourceOf(func() ([]connect.Record, error) {
			polls++
			return []connect.Record{{Topic: "out", Value: connect.Data{Value: polls}}, {Topic: "out", Value: connect.Data{Value: map[int]string{1: "whole", 2: "unwritable"}[polls]}}}, nil
		})
	}}
	if err := Run(t.Context(), s); err == nil || !strings.Contains(err.Error(), "VALUE_CONVERTER") {
		t.Errorf("the task ended with %v", err)
	}
	if got := values(t, s.Client, "out", 2)[0]; !slices.Equal(got, []string{"1", "whole"}) {
		t.Errorf("the topic has %v", got)
	}
}

// TestOffsetsDoNotPassARecordThatTheBrokersRefuse unless that is tolerated, and then only that record is missing: brokers refuse whole batches.
func TestOffsetsDoNotPassARecordThatTheBrokersRefuse(t *testing.T) {
	t.Parallel()
	for tolerance, want := range map[string]string{"none": "[0 1 2]", "all": "[0 1 2 4 5]"} {
		s := spec(t, fake(t), "errors.tolerance", tolerance, "topic.creation.default.partitions", "1", "topic.creation.default.max.message.bytes", "2000",
			"producer.override.linger.ms", "300") // so that all are in one batch, unless the limit of the topic is heeded
		var all []connect.Record
		for i := range 6 {
			value := strconv.Itoa(i)
			if i == 3 {
				value = string(random(4000))
			}
			all = append(all, connect.Record{
				Topic: "out", Value: connect.Data{Value: value}, SourcePartition: connect.Position{"all": true}, SourceOffset: connect.Position{"next": i + 1},
			})
		}
		s.Plugin = connect.Plugin{Source: func() connect.Source {
			return sourceOf(func() ([]connect.Record, error) {
				defer func() { all = nil }()
				if all == nil {
					time.Sleep(time.Millisecond)
				}
				return all, nil
			})
		}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- Run(ctx, s) }()
		var offsets []connect.SourceOffset
		testkit.Until(t, "an end", func() bool {
			offsets, _ = ReadOffsets(t.Context(), s)
			return len(ended) > 0 || len(offsets) > 0 && fmt.Sprint(offsets[0].Offset["next"]) == "6"
		})
		cancel()
		err := <-ended
		offsets, _ = ReadOffsets(t.Context(), s)
		passed := len(offsets) > 0 && fmt.Sprint(offsets[0].Offset["next"]) > "3"
		if tolerance == "none" && (err == nil || !strings.Contains(err.Error(), "raise max.message.bytes") || !strings.Contains(err.Error(), "lower producer.") || passed) || tolerance == "all" && err != nil {
			t.Errorf("errors.tolerance=%s: %v, %v", tolerance, offsets, err)
		}
		if n := s.Counters.Records.Load(); tolerance == "all" && n != 5 {
			t.Errorf("%d records were counted", n)
		}
		if got := fmt.Sprint(values(t, s.Client, "out", strings.Count(want, " "))[0]); got != want {
			t.Errorf("errors.tolerance=%s: the topic has %v", tolerance, got)
		}
	}
}

func TestATimestampOfZeroThatARecordHadIsKept(t *testing.T) {
	client := fake(t, "out")
	s, polls := spec(t, client), 0
	s.Plugin = connect.Plugin{Source: func() connect.Source {
		return sourceOf(func() ([]connect.Record, error) {
			if polls++; polls > 1 {
				return nil, errors.New("the end")
			}
			return []connect.Record{{Topic: "out", Value: connect.Data{Value: "x"}, Stamped: true}, {Topic: "out", Value: connect.Data{Value: "y"}}}, nil
		})
	}}
	_ = Run(t.Context(), s)
	if got := records(t, client, "out", 2); got[0].Timestamp.UnixMilli() != 0 || got[1].Timestamp.UnixMilli() == 0 {
		t.Errorf("the records are of %v and %v", got[0].Timestamp, got[1].Timestamp)
	}
}

// TestARecordWithoutATopicIsNotWritten, of which the producer may tell after it was flushed.
func TestARecordWithoutATopicIsNotWritten(t *testing.T) {
	s := spec(t, fake(t), "errors.tolerance", "all")
	for range 20 {
		polls := 0
		s.Plugin = connect.Plugin{Source: func() connect.Source {
			return sourceOf(func() ([]connect.Record, error) {
				if polls++; polls > 1 {
					return nil, errors.New("the end")
				}
				return []connect.Record{{Value: connect.Data{Value: "x"}}}, nil
			})
		}}
		if err := Run(t.Context(), s); s.Counters.Records.Load() > 0 {
			t.Fatalf("it counts as written: %v", err)
		}
	}
}

// TestARefusedBatchIsNotOvertaken by what is read while its records are written again.
func TestARefusedBatchIsNotOvertaken(t *testing.T) {
	t.Parallel()
	const batch = 300
	s := spec(t, fake(t), "errors.tolerance", "all", "topic.creation.default.partitions", "2", "topic.creation.default.max.message.bytes", "2000")
	want := sequence(batch + 2)
	polls := [][]string{want[:1], slices.Concat([]string{string(random(4000))}, want[1:batch+1]), want[batch+1:]}
	s.Plugin = connect.Plugin{Source: func() connect.Source {
		return sourceOf(func() (out []connect.Record, _ error) {
			if len(polls) == 0 || len(polls) == 2 && s.Counters.Records.Load() == 0 || len(polls) == 1 && s.Counters.Skipped.Load() == 0 {
				time.Sleep(100 * time.Microsecond)
				return nil, nil
			}
			for _, v := range polls[0] {
				out = append(out, connect.Record{Topic: "out", Partition: 1, Value: connect.Data{Value: v}})
			}
			polls = polls[1:]
			return out, nil
		})
	}}
	stop := running(t, s)
	testkit.Until(t, "all records", func() bool { return s.Counters.Records.Load() == batch+2 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	if got := values(t, s.Client, "out", len(want))[1]; !slices.Equal(got, want) {
		t.Errorf("the topic has %v", got)
	}
}

// random is text that does not get shorter.
func random(n int) (text []byte) {
	for range n {
		text = append(text, byte('!'+rand.IntN(90)))
	}
	return text
}

// TestASourceWaitsForTheBrokers instead of keeping in memory whatever there is to read.
func TestASourceWaitsForTheBrokers(t *testing.T) {
	t.Parallel()
	s := spec(t, fake(t, "out"), "producer.override.buffer.memory", "1000000")
	link, polls := &network{}, atomic.Int64{}
	s.Client = append(s.Client[:len(s.Client):len(s.Client)], kgo.Dialer(link.dial), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	s.Plugin = connect.Plugin{Source: func() connect.Source {
		return sourceOf(func() ([]connect.Record, error) {
			if polls.Add(1) == 5 {
				link.cut(true)
			}
			return []connect.Record{{Topic: "out", Value: connect.Data{Value: strings.Repeat("x", 100_000)}, Timestamp: 1}}, nil
		})
	}}
	stop := running(t, s)
	testkit.Until(t, "the memory is full", func() bool { return polls.Load() > 9 })
	time.Sleep(50 * time.Millisecond)
	if n := polls.Load(); n > 5+10 {
		t.Errorf("%d records of 100 kB were read, and 1 MB may be in memory", n)
	}
	link.cut(false)
	testkit.Until(t, "the source goes on", func() bool { return polls.Load() > 30 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	if behind := s.Counters.Behind(); time.Since(time.UnixMilli(1))-behind > time.Minute {
		t.Errorf("the task is %v behind", behind)
	}
}

// frail is a source that breaks when it hears of a commit.
type frail struct{ numbers }

func (*frail) Committed(context.Context, []connect.SourceOffset) error { panic("this is broken") }

// TestASourceThatPanicsAtACommitIsNobodyElsesTrouble: its task fails, and the worker goes on.
func TestASourceThatPanicsAtACommitIsNobodyElsesTrouble(t *testing.T) {
	t.Parallel()
	client := fake(t, "out")
	for _, once := range []string{"enabled", "disabled"} {
		s := spec(t, client)
		with(s.Worker, "exactly.once.source.support", once)
		s.Plugin = connect.Plugin{Source: func() connect.Source { return &frail{numbers{end: 1e6, atATime: 1, parts: 1, topic: "out"}} }, ExactlyOnce: true}
		if err := Run(t.Context(), s); err == nil || !strings.Contains(err.Error(), "this is broken") {
			t.Errorf("the task ended with %v", err)
		}
	}
}

// TestWhatWasWrittenBeforeAPanicIsCommitted, and nothing of the task is left after it.
func TestWhatWasWrittenBeforeAPanicIsCommitted(t *testing.T) {
	client := fake(t, "out")
	for _, once := range []string{"enabled", "disabled"} {
		s := spec(t, client, "transforms", "broken", "transforms.broken.type", "broken")
		with(s.Worker, "exactly.once.source.support", once, "offset.flush.interval.ms", "3600000")
		s.Connector = once
		s.Plugins.Transforms = []connect.TransformPlugin{{Class: "broken", New: func(connect.Config) (connect.Transform, error) {
			return func(r connect.Record) (connect.Record, bool, error) {
				if r.Value.Value == "5" {
					panic("this is broken")
				}
				return r, true, nil
			}, nil
		}}}
		s.Plugin = connect.Plugin{Source: func() connect.Source { return &numbers{end: 10, atATime: 1, parts: 1, topic: "out"} }, ExactlyOnce: true}
		ended := make(chan any)
		go func() {
			defer func() { ended <- recover() }()
			_ = Run(t.Context(), s)
		}()
		select {
		case p := <-ended:
			if p != "this is broken" {
				t.Errorf("the panic is %v", p)
			}
		case <-time.After(time.Minute):
			t.Fatal("the task does not end")
		}
		if got, err := ReadOffsets(t.Context(), s); err != nil || len(got) != 1 || fmt.Sprint(got[0].Offset["next"]) != "5" {
			t.Errorf("exactly once %s: %v, %v", once, got, err)
		}
	}
}

// witness is a source that hears of what is written.
type witness struct {
	sourceOf
	written func()
}

func (w witness) Written([]connect.Record) { w.written() }

// TestAPartOfAPollIsNotCommittedWhenACommitIsDue has the interval end during a poll, which fails while the goroutine that commits is busy.
func TestAPartOfAPollIsNotCommittedWhenACommitIsDue(t *testing.T) {
	t.Parallel()
	s := spec(t, fake(t, "out"), "transaction.boundary", "interval", "transaction.boundary.interval.ms", "1", "transforms", "slow", "transforms.slow.type", "slow")
	with(s.Worker, "exactly.once.source.support", "enabled")
	busy := make(chan struct{})
	s.Plugins.Transforms = []connect.TransformPlugin{{Class: "slow", New: func(connect.Config) (connect.Transform, error) {
		return func(r connect.Record) (connect.Record, bool, error) {
			if r.Value.Value == "unwritable" {
				<-busy
			} else {
				time.Sleep(20 * time.Millisecond)
			}
			return r, true, nil
		}, nil
	}}}
	poll := func() ([]connect.Record, error) {
		return []connect.Record{{Topic: "out", Value: connect.Data{Value: "part"}}, {Topic: "out", Value: connect.Data{Value: "unwritable"}}}, nil
	}
	s.Plugin = connect.Plugin{ExactlyOnce: true, Source: func() connect.Source {
		return witness{poll, sync.OnceFunc(func() { close(busy); time.Sleep(50 * time.Millisecond) })}
	}}
	if err := Run(t.Context(), s); err == nil || !strings.Contains(err.Error(), "VALUE_CONVERTER") {
		t.Errorf("the task ended with %v", err)
	}
	if s.Counters.LastCommit.Load() != 0 {
		t.Errorf("the topic has %v", values(t, s.Client, "out", 1))
	}
}
