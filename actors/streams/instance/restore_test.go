package instance

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// replaced has the broker say that a topic is empty, as a leader does that was replaced before its first record and does not know it, until the result is called.
func replaced(broker *kfake.Cluster, topic string) (learns func()) {
	var knows atomic.Bool
	broker.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.ListOffsetsRequest)
		if knows.Load() || req.Topics[0].Topic != topic {
			return nil, nil, false
		}
		broker.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}
		return resp, nil, true
	})
	return func() { knows.Store(true) }
}

// waits returns when a task of the instance says why it does not begin.
func waits(t *testing.T, i *Instance, task int, why string) {
	t.Helper()
	eventually(t, func() (bool, any) {
		tasks := i.State().Workers[0].Tasks
		if len(tasks) > task && tasks[task].Phase == "running" {
			t.Fatalf("the task has begun: %+v", tasks[task])
		}
		return len(tasks) > task && strings.Contains(tasks[task].Trouble, why), tasks
	})
}

func TestAStoreIsNotRestoredToAnEndOfThePast(t *testing.T) {
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		t.Run(name, func(t *testing.T) {
			broker, config := fake(t)
			config.AtLeastOnce = atLeastOnce
			old := start(t, counting(), config)
			say(t, config.Brokers, "a")
			until(t, config.Brokers, map[string]int64{"a": 1})
			if err := old.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			learns := replaced(broker, "counting-n-changelog")
			waits(t, start(t, counting(), config), 1, "topic counting-n-changelog reports end offset 0, but ended at 1 at the task's last commit")
			learns()
			say(t, config.Brokers, "a")
			until(t, config.Brokers, map[string]int64{"a": 2})
		})
	}
}

// TestWhatATimerHasStoredIsNoted, though no offset of its task moves, and that of another task does in the same commit.
func TestWhatATimerHasStoredIsNoted(t *testing.T) {
	broker, config := fake(t)
	b, rung, rings := streams.NewBuilder("timed"), streams.KeyValue[string, bool]("rung"), atomic.Int64{}
	streams.Process(streams.From(b, names), "timer", func(c *streams.Context, _ func(streams.Record[string, string])) func(streams.Record[string, string]) error {
		c.Every(time.Millisecond, streams.WallClock, func(time.Time) error {
			rung.In(c).Set("it has", true)
			rings.Add(1)
			return nil
		})
		return func(streams.Record[string, string]) error { return nil }
	}, rung)
	streams.TableFrom(b, words, "latest")
	config.CommitInterval, config.TransactionTimeout = 10*time.Minute, 15*time.Minute // so that the one commit is that of Stop
	old := start(t, b, config)
	say(t, config.Brokers, "a")
	eventually(t, func() (bool, any) { return rings.Load() > 0 && old.Stats.Records.Load() == 1, old.State() })
	if err := old.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	replaced(broker, "timed-rung-changelog")
	waits(t, start(t, b, config), 0, "ended at 1")
}

// tight are stores on a disk that may be full. They have nothing when they are opened, and are broken once a commit has found it full.
type tight struct{ full atomic.Bool }

type tightTask struct {
	*state.Memory
	disk *tight
	err  error
}

func (d *tight) Task(string) (state.Backend, error) {
	return &tightTask{Memory: state.NewMemory(), disk: d}, nil
}
func (d *tight) Tasks() ([]string, error) { return nil, nil }
func (d *tight) Close() error             { return nil }
func (t *tightTask) Err() error           { return t.err }

func (t *tightTask) Apply(all []state.Committed) error {
	if t.err == nil && t.disk.full.Load() {
		t.err = syscall.ENOSPC
	}
	if t.err != nil {
		return t.err
	}
	return t.Memory.Apply(all)
}

// TestATaskWaitsForRoomOnItsDisk, which a commit finds full, and then whoever restores it.
func TestATaskWaitsForRoomOnItsDisk(t *testing.T) {
	_, config := fake(t)
	disk := &tight{}
	config.Stores = func(*streams.Topology, string) (Stores, error) { return disk, nil }
	i := start(t, counting(), config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
	disk.full.Store(true)
	say(t, config.Brokers, "a")
	eventually(t, func() (bool, any) { return i.Stats.Renewed.Load() > 0, i.State() })
	waits(t, i, 1, "no space left on device")
	say(t, config.Brokers, "a b")
	disk.full.Store(false)
	until(t, config.Brokers, map[string]int64{"a": 3, "b": 1})
}

// TestARestoreDoesNotWaitForWhatRetentionHasTaken between asking where the changelog begins and reading it.
func TestARestoreDoesNotWaitForWhatRetentionHasTaken(t *testing.T) {
	const log = "counting-n-changelog"
	broker, config := fake(t)
	cl := client(t, config.Brokers)
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 1, nil, log); err != nil {
		t.Fatal(err)
	}
	write(t, cl, &kgo.Record{Topic: log, Key: []byte("old")})
	if deleted, err := kadm.NewClient(cl).DeleteRecords(t.Context(), kadm.Offsets{log: {0: {Topic: log, At: -1}}}); err != nil || deleted.Error() != nil {
		t.Fatal(deleted, err)
	}
	broker.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		req := r.(*kmsg.ListOffsetsRequest)
		if req.Topics[0].Topic != log {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: log, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}
		return resp, nil, true
	})
	start(t, counting(), config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
}

func TestAProcessorStartsOnceWithItsStoreRestored(t *testing.T) {
	_, config := fake(t)
	b, kept, saw := streams.NewBuilder("starting"), streams.KeyValue[string, string]("kept"), make(chan string, 10)
	streams.Process(streams.From(b, words), "look", func(c *streams.Context, _ func(streams.Record[string, string])) func(streams.Record[string, string]) error {
		v, _ := kept.In(c).Get("k")
		saw <- v
		return func(streams.Record[string, string]) error { return nil }
	}, kept)
	byHand(t, b, config) // which makes the topics
	write(t, client(t, config.Brokers), &kgo.Record{Topic: "starting-kept-changelog", Key: []byte("k"), Value: []byte("v")})
	start(t, b, config)
	if v := <-saw; v != "v" {
		t.Errorf("it starts with %q in its store", v)
	}
}
