package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/process"
)

// Strike is what befalls a node of a cluster, and how it comes back.
type Strike struct {
	Name   string
	Strike func(c *process.Cluster, node int)
	Heal   func(c *process.Cluster, node int) error
}

var (
	// Killed is SIGKILL: the kernel closes the connections of the process, and everybody is told at once.
	Killed = Strike{"kill -9", (*process.Cluster).Kill, (*process.Cluster).Start}
	// Stopped is SIGTERM: the node hands over what it leads before it goes.
	Stopped = Strike{"SIGTERM", (*process.Cluster).StopOne, (*process.Cluster).Start}
	// Halted is SIGSTOP: the connections stay, and nobody is told anything, as when a machine loses its power or its network.
	Halted = Strike{"SIGSTOP", func(c *process.Cluster, node int) { c.Brokers[node].Halt() }, func(c *process.Cluster, node int) error { c.Brokers[node].GoOn(); return nil }}
)

// FailOverConfig of one run.
type FailOverConfig struct {
	Subjects []process.Subject // three members of a cluster
	Dir      string
	Settings map[string]string
	Strike   Strike
	Times    int           // every third strikes the controller
	InTurn   bool          // instead, one node after the other is struck
	Rest     time.Duration // before each strike: franz-go asks who leads at most every five seconds, and most nodes live longer
	Seed     uint64
	Progress func(format string, args ...any)
}

// Wait is how long one kind of clients had nothing done, for every strike: the longest time in which one partition, or one member or producer, did not go on.
type Wait struct {
	Who    string
	Struck []time.Duration // when the node was struck
	Back   []time.Duration // when it came back
	Errors []string        // that the application was shown; at most problemsMax
}

const failOverPartitions = 6

// FailOver has clients of several kinds work steadily with a topic of three replicas, two of which must have what is acknowledged, strikes one node after the
// other, and measures how long the clients wait.
func FailOver(ctx context.Context, cfg FailOverConfig) ([]Wait, error) {
	c, err := process.StartAll(cfg.Subjects, cfg.Dir, cfg.Settings)
	if err != nil {
		return nil, err
	}
	defer c.Stop()
	admin, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	resp, err := kadm.NewClient(admin).CreateTopic(ctx, failOverPartitions, 3, nil, topic)
	if err = errors.Join(err, resp.Err); err != nil {
		return nil, err
	}
	working, stop := context.WithCancel(ctx)
	said, err := os.Create(filepath.Join(cfg.Dir, "clients.log"))
	if err != nil {
		stop()
		return nil, err
	}
	defer said.Close()
	crowd, err := newCrowd(working, c.Addrs(), said)
	defer func() { stop(); crowd.leave() }()
	if err != nil {
		return nil, err
	}
	rng := rand.New(rand.NewPCG(cfg.Seed, 3))
	for n := range cfg.Times {
		if err := calm(ctx, admin, crowd); err != nil {
			return crowd.waits(), fmt.Errorf("before strike %d: %w", n+1, err)
		}
		if err := sleep(ctx, cfg.Rest+time.Duration(rng.IntN(500))*time.Millisecond); err != nil {
			return crowd.waits(), err
		}
		victim := ControllerOf(ctx, admin)
		if cfg.InTurn {
			victim = n % 3
		} else if n%3 != 0 {
			victim = (victim + 1 + rng.IntN(2)) % 3
		}
		crowd.pauses()
		struck := time.Now()
		cfg.Strike.Strike(c, victim)
		if err := crowd.goOn(ctx, struck); err != nil {
			return crowd.waits(), fmt.Errorf("strike %d, node %d: %w", n+1, victim+1, err)
		}
		away := crowd.pauses()
		if err := cfg.Strike.Heal(c, victim); err != nil {
			return crowd.waits(), err
		}
		if err := calm(ctx, admin, crowd); err != nil {
			return crowd.waits(), fmt.Errorf("after strike %d: %w", n+1, err)
		}
		back := crowd.pauses()
		for i, s := range crowd.streams {
			s.struck, s.back = append(s.struck, away[i]), append(s.back, back[i])
		}
		if cfg.Progress != nil {
			cfg.Progress("%s %d/%d, node %d at %s: %v; back: %v", cfg.Strike.Name, n+1, cfg.Times, victim+1, struck.UTC().Format("15:04:05.000"), rounded(away), rounded(back))
		}
	}
	return crowd.waits(), nil
}

// calm waits until every node votes and has all that it replicates, and every client works.
func calm(ctx context.Context, admin *kgo.Client, crowd *crowd) error {
	if err := whole(ctx, Config{Replicas: 3, Partitions: failOverPartitions}, kadm.NewClient(admin)); err != nil {
		return err
	}
	for ControllerOf(ctx, admin) < 0 {
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return crowd.goOn(ctx, time.Now())
}

// crowd are clients of several kinds.
type crowd struct {
	streams []*stream
	working sync.WaitGroup
}

// stream is what one kind of clients does. Its lanes should always go on: a partition that is written, or a member or producer.
type stream struct {
	name         string
	silence      *Silence
	struck, back []time.Duration

	mu     sync.Mutex
	errors []string
}

// problem notes an error that an application was shown.
func (s *stream) problem(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.errors) < problemsMax {
		s.errors = append(s.errors, fmt.Sprintf("%s: %v", time.Now().UTC().Format("15:04:05.000"), err))
	}
}

// quick are the settings of clients that should not wait for long: a tenth of a second between attempts, as Kafka's own have (retry.backoff.ms), where
// franz-go waits for five before it asks again who leads; and no more than a second for a node that says nothing, where both wait for half a minute.
// They ask every second who is there: franz-go stays with a coordinator that says nothing until then. One request is under way at a time: franz-go gives up
// one after the other, and tries each at the same node thrice.
func quick() []kgo.Opt {
	return []kgo.Opt{
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
		kgo.RequestTimeoutOverhead(200 * time.Millisecond), kgo.MaxProduceRequestsInflightPerBroker(1),
		kgo.ProduceRequestTimeout(500 * time.Millisecond), kgo.FetchMaxWait(500 * time.Millisecond), kgo.DialTimeout(time.Second),
	}
}

// newCrowd has the clients begin. What they say of their connections goes to a log.
func newCrowd(ctx context.Context, addrs []string, log io.Writer) (*crowd, error) {
	w := &crowd{}
	for _, kind := range []struct {
		name  string
		lanes int
		work  func(context.Context, *kgo.Client, *stream)
		opts  []kgo.Opt
	}{
		{"writes", failOverPartitions, write, quick()},
		{"writes, franz-go's defaults", failOverPartitions, write, nil},
		{"classic group", failOverPartitions, consume, append(quick(), kgo.ConsumerGroup("classic"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())},
		{"KIP-848 group", failOverPartitions, consume, append(quick(), kgo.ConsumerGroup("modern"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.ServerSideBalancer())},
		{"transactions", 1, transact, append(quick(), kgo.TransactionalID("failover"))},
	} {
		said := kgo.BasicLogger(log, kgo.LogLevelInfo, func() string { return time.Now().UTC().Format("15:04:05.000 ") + kind.name + " " })
		cl, err := kgo.NewClient(append(kind.opts, kgo.WithLogger(said), kgo.SeedBrokers(addrs...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
		if err != nil {
			return w, err
		}
		s := &stream{name: kind.name, silence: NewSilence(kind.lanes)}
		w.streams = append(w.streams, s)
		w.working.Go(func() { defer cl.CloseAllowingRebalance(); kind.work(ctx, cl, s) })
	}
	return w, nil
}

func (w *crowd) leave() { w.working.Wait() }

// pauses are the longest silences since it was asked last, by stream.
func (w *crowd) pauses() (out []time.Duration) {
	for _, s := range w.streams {
		out = append(out, s.silence.Pause())
	}
	return out
}

// goOn waits until everything that goes on at all has gone on since a moment, and for a little longer: what was answered by then may have been under way.
func (w *crowd) goOn(ctx context.Context, since time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, s := range w.streams {
		for !s.silence.Over(since.Add(500 * time.Millisecond)) {
			if sleep(ctx, 5*time.Millisecond) != nil {
				return fmt.Errorf("%s: nothing for a minute; errors: %v", s.name, s.errors)
			}
		}
	}
	return nil
}

func (w *crowd) waits() (out []Wait) {
	for _, s := range w.streams {
		s.mu.Lock()
		out = append(out, Wait{s.name, s.struck, s.back, slices.Clone(s.errors)})
		s.mu.Unlock()
	}
	return out
}

// write produces to every partition a hundred times a second.
func write(ctx context.Context, cl *kgo.Client, s *stream) {
	for tick := time.NewTicker(10 * time.Millisecond); ctx.Err() == nil; <-tick.C {
		for p := range int32(failOverPartitions) {
			cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: p, Value: []byte("written")}, func(r *kgo.Record, err error) {
				if err == nil {
					s.silence.Heard(int(p))
				} else if ctx.Err() == nil {
					s.problem(err)
				}
			})
		}
	}
}

// consume reads as a member of a group, and commits what it read before it reads on.
func consume(ctx context.Context, cl *kgo.Client, s *stream) {
	for ctx.Err() == nil {
		polled := cl.PollFetches(ctx)
		polled.EachError(func(_ string, _ int32, err error) {
			if ctx.Err() == nil {
				s.problem(err)
			}
		})
		if polled.NumRecords() == 0 {
			continue
		}
		if err := cl.CommitRecords(ctx, polled.Records()...); err != nil {
			if ctx.Err() == nil {
				s.problem(fmt.Errorf("commit: %w", err))
			}
			continue
		}
		polled.EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) > 0 {
				s.silence.Heard(int(p.Partition))
			}
		})
	}
}

// transact writes to two partitions in one transaction after another.
func transact(ctx context.Context, cl *kgo.Client, s *stream) {
	var failed atomic.Pointer[error]
	for n := int32(0); ctx.Err() == nil; n++ {
		failed.Store(nil)
		err := cl.BeginTransaction()
		for i := range int32(2) {
			cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: (n + i) % failOverPartitions, Value: []byte("in a transaction")}, func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Store(&err)
				}
			})
		}
		err = errors.Join(err, cl.Flush(ctx))
		if why := failed.Load(); why != nil {
			err = errors.Join(err, *why)
		}
		if end := cl.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)); end != nil {
			err = errors.Join(err, end)
		}
		switch {
		case err == nil:
			s.silence.Heard(0)
		case ctx.Err() == nil:
			s.problem(err)
		}
	}
}

// ControllerOf is the index of the controller, -1 if there is none, or fewer than three nodes vote.
func ControllerOf(ctx context.Context, cl *kgo.Client) int {
	resp, err := quorum(ctx, cl)
	if err != nil || resp.ErrorCode != 0 || len(resp.Topics[0].Partitions[0].CurrentVoters) != 3 {
		return -1
	}
	return max(int(resp.Topics[0].Partitions[0].LeaderID)-1, -1)
}

// quorum is who votes on metadata, as the controller says.
func quorum(ctx context.Context, c *kgo.Client) (*kmsg.DescribeQuorumResponse, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic, partition := kmsg.NewDescribeQuorumRequestTopic(), kmsg.NewDescribeQuorumRequestTopicPartition()
	topic.Topic, topic.Partitions = "__cluster_metadata", append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	return req.RequestWith(ctx, c)
}

func rounded(all []time.Duration) (out []time.Duration) {
	for _, d := range all {
		out = append(out, d.Round(time.Millisecond))
	}
	return out
}

// Table shows waits as people read them: half and nine tenths of the strikes were over by then, and all.
func Table(strike string, waits []Wait) string {
	var out strings.Builder
	fmt.Fprintf(&out, "%-30s %5s %8s %8s %8s   %8s %8s %8s  %s\n", strike, "times", "p50 ms", "p90 ms", "max ms", "back p50", "p90 ms", "max ms", "errors")
	for _, w := range waits {
		fmt.Fprintf(&out, "%-30s %5d", w.Who, len(w.Struck))
		for _, all := range [][]time.Duration{w.Struck, w.Back} {
			all = slices.Sorted(slices.Values(all))
			for _, share := range []float64{0.5, 0.9, 1} {
				if len(all) > 0 {
					fmt.Fprintf(&out, " %8d", all[int(share*float64(len(all)-1)+0.5)].Milliseconds())
				}
			}
			out.WriteString("  ")
		}
		fmt.Fprintf(&out, "%d\n", len(w.Errors))
	}
	return out.String()
}
