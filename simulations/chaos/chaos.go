// Package chaos kills real broker processes, one alone or of a cluster, again and again under the load of real clients and then reads everything back: idempotent
// producers (Run), and an exactly-once copy whose copier is killed too (Copy). A test kills it while it deletes topics.
//
// It proves for the built binary, the real disk and a client nobody here wrote (franz-go) what the simulator proves for the code: no
// acknowledged record is lost, changed, duplicated or reordered by kill -9. It cannot prove anything about power loss: the page
// cache survives a killed process. That is the simulator's job.
package chaos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

// Config of one run.
type Config struct {
	Subjects   []process.Subject // one broker, or the members of a cluster
	Dir        string
	Settings   map[string]string
	Kills      int
	Partitions int32
	Replicas   int16
	Producers  int // each an idempotent producer of its own, writing to every partition
	Seed       uint64
	Progress   func(format string, args ...any)
}

// Result says what happened and what was found.
type Result struct {
	Acked    int             // acknowledged records
	Read     int             // records read back at the end
	Slowest  time.Duration   // longest restart until the port accepted again
	Pauses   []time.Duration // for every kill: the longest time that any partition acknowledged nothing
	Problems []string        // violations of the promises; empty is the only good value
}

const topic = "chaos"

// Run starts the brokers, loads them, kills one of them Kills times, restarts it each time, reads everything back and compares.
func Run(ctx context.Context, cfg Config) (Result, error) {
	c, err := process.StartAll(cfg.Subjects, cfg.Dir, cfg.Settings)
	if err != nil {
		return Result{}, err
	}
	defer c.Stop()
	admin, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(10*time.Millisecond)) // or whole is shown what was true seconds ago
	if err != nil {
		return Result{}, err
	}
	defer admin.Close()
	if resp, err := kadm.NewClient(admin).CreateTopic(ctx, cfg.Partitions, cfg.Replicas, nil, topic); err != nil || resp.Err != nil {
		return Result{}, errors.Join(err, resp.Err)
	}
	ledger := newAcks(cfg.Producers, cfg.Partitions)
	stop := make(chan struct{})
	failures := make(chan error, cfg.Producers)
	var wg sync.WaitGroup
	for p := range cfg.Producers {
		wg.Add(1)
		go func() { defer wg.Done(); failures <- produce(ctx, cfg, p, ledger, stop) }()
	}
	out := Result{}
	rng := rand.New(rand.NewPCG(cfg.Seed, 1))
	for k := range cfg.Kills {
		if err := sleep(ctx, time.Duration(100+rng.IntN(400))*time.Millisecond); err != nil {
			return out, err
		}
		ledger.silence.Pause()
		restart, err := killOne(ctx, c, rng)
		if err != nil {
			return out, fmt.Errorf("restart %d: %w", k+1, err)
		}
		out.Slowest = max(out.Slowest, restart)
		if err := whole(ctx, cfg, kadm.NewClient(admin)); err != nil {
			return out, fmt.Errorf("after kill %d: %w", k+1, err)
		}
		out.Pauses = append(out.Pauses, ledger.silence.Pause())
		if cfg.Progress != nil {
			cfg.Progress("kill %d/%d: %d records acknowledged, a partition paused for %v", k+1, cfg.Kills, ledger.count(), out.Pauses[k].Round(time.Millisecond))
		}
	}
	close(stop)
	wg.Wait()
	close(failures)
	for err := range failures {
		if err != nil {
			return out, err
		}
	}
	out.Acked = ledger.count()
	read, problems, err := readBack(ctx, cfg, ledger)
	out.Read, out.Problems = read, problems
	return out, err
}

// killOne ends one broker and starts it again, at once if it is alone, up to two seconds later where others take over. It returns how long the start took.
func killOne(ctx context.Context, c *process.Cluster, rng *rand.Rand) (time.Duration, error) {
	victim := rng.IntN(len(c.Brokers))
	c.Kill(victim)
	if len(c.Brokers) > 1 {
		if err := sleep(ctx, time.Duration(rng.IntN(2000))*time.Millisecond); err != nil {
			return 0, err
		}
	}
	began := time.Now()
	err := c.Start(victim)
	return time.Since(began), err
}

// whole waits until every partition has all its replicas in sync, so that the next broker may die.
func whole(ctx context.Context, cfg Config, admin *kadm.Client) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		topics, err := admin.ListTopics(ctx, topic)
		synced := 0
		for _, p := range topics[topic].Partitions {
			if len(p.ISR) == int(cfg.Replicas) && p.Leader >= 0 {
				synced++
			}
		}
		if err == nil && synced == int(cfg.Partitions) {
			return nil
		}
		if sleep(ctx, 20*time.Millisecond) != nil {
			return fmt.Errorf("after a minute not all replicas are in sync: %v, %v", topics[topic].Partitions, err)
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func addrs(subjects []process.Subject) (out []string) {
	for _, s := range subjects {
		out = append(out, s.Addr)
	}
	return out
}

// produce writes until stop, one record after another to every partition in turn, many in flight, and enters every acknowledgement.
func produce(ctx context.Context, cfg Config, producer int, l *acks, stop chan struct{}) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs(cfg.Subjects)...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MaxBufferedRecords(2000), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	var mu sync.Mutex
	var failed error
	for n := uint64(0); ; n++ {
		select {
		case <-stop:
			if err := cl.Flush(ctx); err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			return failed
		default:
		}
		p := int32(n % uint64(cfg.Partitions))
		cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: p, Value: value(producer, n)}, func(r *kgo.Record, err error) {
			if err != nil {
				mu.Lock()
				failed = fmt.Errorf("producer %d, record %d: %w", producer, n, err)
				mu.Unlock()
				return
			}
			l.acked(producer, p, n, r.Offset)
		})
	}
}

// value carries who wrote it, its number and a checksum, padded to a size that varies.
func value(producer int, n uint64) []byte {
	v := make([]byte, 24+n%200)
	binary.BigEndian.PutUint64(v, uint64(producer))
	binary.BigEndian.PutUint64(v[8:], n)
	for i := 24; i < len(v); i++ {
		v[i] = byte(n) + byte(i)
	}
	binary.BigEndian.PutUint32(v[16:], crc32.ChecksumIEEE(v[24:]))
	return v
}
