package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	trafficPartitions = 200
	trafficProducers  = 50
	trafficGroups     = 3
	javaBatchBytes    = 16384                // batch.size
	javaLinger        = 5 * time.Millisecond // linger.ms
	javaFetchWait     = 500 * time.Millisecond
	// commitInterval is shorter than Java's 5 s, so that every measurement includes commits.
	commitInterval = time.Second
	// overloadBacklog is the lag at which a trial that may give up does so, to keep the time for draining short.
	overloadBacklog = 500 * time.Millisecond
	drainMax        = time.Minute
)

// traffic is the clients of the realistic load on one topic. They are connected only during a turn. The groups resume
// from their committed offsets, so a lost commit shows as duplicates.
type traffic struct {
	*contender
	access []kgo.Opt // address and credentials
	events [][]byte
	rng    *rand.Rand
	sent   int64
	groups [trafficGroups]receipts

	producers []*stickyProducer
	failure   atomic.Pointer[error] // the first one
}

// stickyProducer partitions as the Java client does without keys: a random partition for each batch.size of bytes.
type stickyProducer struct {
	client    *kgo.Client
	partition int32
	bytesLeft int
}

// receipts tracks what one consumer group has received.
type receipts struct {
	mu      sync.Mutex
	seen    []bool // by sequence number; as long as the number of records sent
	count   int64
	from    time.Duration           // records that were due earlier are not timed
	latency *hdrhistogram.Histogram // microseconds; nil before the first trial
}

func (g *receipts) receive(event []byte, now time.Duration) error {
	sequence, due, err := stampOf(event)
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if sequence < 0 || sequence >= int64(len(g.seen)) {
		return fmt.Errorf("record %d was never sent", sequence)
	}
	if g.seen[sequence] {
		return fmt.Errorf("record %d was received twice", sequence)
	}
	g.seen[sequence] = true
	g.count++
	if g.latency == nil || due < g.from {
		return nil
	}
	return g.latency.RecordValue(max(1, (now - due).Microseconds()))
}

func (t *traffic) fail(err error) {
	if err != nil {
		first := err // a copy, so that only a failure allocates
		t.failure.CompareAndSwap(nil, &first)
	}
}

func (t *traffic) err() error {
	if err := t.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// connected runs work while every producer is connected to every broker and every group has joined.
func (t *traffic) connected(admin *client, work func() error) error {
	ctx, cancel := context.WithCancel(context.Background())
	var consuming sync.WaitGroup
	for group := range t.groups {
		consuming.Go(func() { t.fail(t.consume(ctx, group)) })
	}
	err := t.connectProducers(admin)
	if err == nil {
		err = work()
	}
	t.fail(err)
	cancel()
	consuming.Wait()
	for _, p := range t.producers {
		p.client.Close()
	}
	t.producers = nil
	return t.err()
}

func (t *traffic) connectProducers(admin *client) error {
	led, err := admin.ledBy(t.topic, t.brokers)
	if err != nil {
		return err
	}
	zstd, err := kgo.DefaultCompressor(kgo.ZstdCompression())
	if err != nil {
		return err
	}
	compressors := []kgo.Compressor{&javaLZ4{}, zstd}
	for i := range trafficProducers {
		// franz-go is idempotent by default, with acks=all and five requests in flight.
		cl, err := kgo.NewClient(slices.Concat(t.access, []kgo.Opt{
			kgo.DefaultProduceTopic(t.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchMaxBytes(javaBatchBytes), kgo.ProducerLinger(javaLinger),
			kgo.WithCompressor(compressors[i%len(compressors)]),
		})...)
		if err != nil {
			return err
		}
		t.producers = append(t.producers, &stickyProducer{client: cl})
		for _, partitions := range led {
			if len(partitions) > 0 {
				t.send(cl, partitions[i%len(partitions)], time.Since(started))
			}
		}
	}
	return t.drain()
}

// consume reads as the only member of a group until ctx ends, and then commits.
func (t *traffic) consume(ctx context.Context, group int) error {
	name := fmt.Sprint(t.topic, "-", group)
	cl, err := kgo.NewClient(slices.Concat(t.access, []kgo.Opt{
		kgo.ConsumerGroup(name), kgo.ConsumeTopics(t.topic), kgo.FetchMaxWait(javaFetchWait),
		kgo.AutoCommitInterval(commitInterval),
	})...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil && !errors.Is(err, context.Canceled) {
			return fmt.Errorf("group %s: %w", name, err)
		}
		now := time.Since(started)
		for record := range fetches.RecordsAll() {
			if err := t.groups[group].receive(record.Value, now); err != nil {
				return fmt.Errorf("group %s: %w", name, err)
			}
		}
	}
	committing, cancel := context.WithTimeout(context.Background(), drainMax)
	defer cancel()
	if err := cl.CommitUncommittedOffsets(committing); err != nil {
		return fmt.Errorf("group %s, committing: %w", name, err)
	}
	return nil
}

func (t *traffic) send(cl *kgo.Client, partition int32, due time.Duration) {
	t.eachGroup(func(g *receipts) { g.seen = append(g.seen, false) })
	value := stamped(t.events[t.sent%int64(len(t.events))], t.sent, due)
	t.sent++
	cl.Produce(context.Background(), &kgo.Record{Partition: partition, Value: value},
		func(_ *kgo.Record, err error) { t.fail(err) })
}

func (t *traffic) eachGroup(visit func(*receipts)) {
	for i := range t.groups {
		g := &t.groups[i]
		g.mu.Lock()
		visit(g)
		g.mu.Unlock()
	}
}

// backlog is the number of records that the slowest group has not received.
func (t *traffic) backlog() (most int64) {
	t.eachGroup(func(g *receipts) { most = max(most, t.sent-g.count) })
	return most
}

// drain waits until every group has received every record.
func (t *traffic) drain() error {
	for end := time.Now().Add(drainMax); t.backlog() > 0 && t.err() == nil; time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("a group lacks %d of %d records after %v", t.backlog(), t.sent, drainMax)
		}
	}
	return t.err()
}

// trial is an open loop at one rate.
type trial struct {
	rate         int // records/s
	leadIn, span time.Duration
	mayGiveUp    bool // at overloadBacklog
}

// trialResult covers the records that were due after the lead-in, until the last of them was received.
type trialResult struct {
	latencyResult
	usage
	records int64
	gaveUp  bool
}

func (t *traffic) offer(tr trial) (out trialResult, err error) {
	start, interval := time.Since(started), time.Second/time.Duration(tr.rate)
	from := start + tr.leadIn
	t.eachGroup(func(g *receipts) { g.from, g.latency = from, newHistogram() })
	before := readUsage(t.brokers)
	for due := start; due < from+tr.span && !out.gaveUp && t.err() == nil; due += interval {
		sleep(due - time.Since(started))
		if due >= from {
			out.records++
			if out.records == 1 {
				before = readUsage(t.brokers)
			}
		}
		p := t.producers[t.rng.IntN(len(t.producers))]
		if p.bytesLeft <= 0 {
			p.partition, p.bytesLeft = t.rng.Int32N(trafficPartitions), javaBatchBytes
		}
		p.bytesLeft -= eventBytes
		t.send(p.client, p.partition, due)
		if tr.mayGiveUp && t.sent%64 == 0 {
			out.gaveUp = time.Since(started)-due+time.Duration(t.backlog())*interval > overloadBacklog
		}
	}
	if err := t.drain(); err != nil {
		return out, err
	}
	out.usage = readUsage(t.brokers).since(before)
	all := newHistogram()
	t.eachGroup(func(g *receipts) { all.Merge(g.latency) })
	out.latencyResult = latencyOf(all)
	return out, nil
}

// newHistogram holds microseconds.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, 600_000_000, 3) }
