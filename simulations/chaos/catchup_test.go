package chaos

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	catchUpPartitions = 12
	catchUpRecord     = 4 << 10 // bytes
)

// TestAFollowerCatchesUp has a node miss CATCHUP_MB megabytes (default 60) that the others are given at CATCHUP_RATE megabytes a second (default 20), and shows how
// fast it comes back, and what those who write see of that. Then the node leads a half of it, and all must be there. Data and logs stay in CATCHUP_DIR, if it is
// set. Full size:
//
//	CATCHUP_MB=3000 go test ./simulations/chaos -run CatchesUp -v -count 1 -timeout 20m
func TestAFollowerCatchesUp(t *testing.T) {
	missed, rate, dir := intEnv("CATCHUP_MB", 60), intEnv("CATCHUP_RATE", 20), cmp.Or(os.Getenv("CATCHUP_DIR"), t.TempDir())
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	c, err := process.StartCluster(binary, dir, 3, testkit.Ports(t, 9), map[string]string{"min.insync.replicas": "2"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+time.Duration(missed/rate)*5*time.Second)
	defer cancel()
	cl, err := kgo.NewClient(append(quick(), kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for ControllerOf(ctx, cl) < 0 {
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	w := &catchUp{t: t, ctx: ctx, c: c, cl: cl, latency: hdrhistogram.New(1, 60_000_000, 3)}
	w.create()
	limit := w.disk(dir)
	writing, stop := context.WithCancel(ctx)
	defer stop()
	written := make(chan struct{})
	go func() { defer close(written); w.write(writing, rate) }()

	span := max(2*time.Second, min(10*time.Second, time.Duration(missed/rate)*time.Second))
	w.during("warming up", func() { sleep(ctx, span/2) })
	w.during("before", func() { sleep(ctx, span) })
	c.StopOne(2)
	gone := w.bytes.Load()
	w.during("away", func() {
		for w.bytes.Load()-gone < int64(missed)*1e6 && sleep(ctx, 10*time.Millisecond) == nil {
		}
	})
	beside := w.disk(dir)
	if err := c.Start(2); err != nil {
		t.Fatal(err)
	}
	took := w.during("catching up", func() { err = whole(ctx, Config{Replicas: 3, Partitions: catchUpPartitions}, kadm.NewClient(cl)) })
	if err != nil {
		t.Fatal(err)
	}
	caught := w.bytes.Load() - gone
	w.during("after", func() { sleep(ctx, span) })
	t.Logf("the follower took %d MB in %v: %.0f MB/s; the disk writes %.0f MB/s alone, %.0f beside the load", caught/1e6, took.Round(time.Millisecond),
		float64(caught)/1e6/took.Seconds(), limit, beside)
	stop()
	<-written
	w.readBack()
}

// catchUp writes steadily to partitions that the first two nodes lead.
type catchUp struct {
	t     *testing.T
	ctx   context.Context
	c     *process.Cluster
	cl    *kgo.Client
	sent  [catchUpPartitions]int64 // records, all acknowledged when write has ended
	bytes atomic.Int64             // acknowledged

	mu      sync.Mutex
	latency *hdrhistogram.Histogram // microseconds, since during began
}

// create has the third node follow everywhere, and come next after one of the leaders.
func (w *catchUp) create() {
	w.t.Helper()
	req, row := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	row.Topic, row.NumPartitions, row.ReplicationFactor = topic, -1, -1
	for p := range int32(catchUpPartitions) {
		assigned := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		assigned.Partition, assigned.Replicas = p, []int32{1 + p%2, 3, 2 - p%2}
		row.ReplicaAssignment = append(row.ReplicaAssignment, assigned)
	}
	req.Topics = append(req.Topics, row)
	resp, err := req.RequestWith(w.ctx, w.cl)
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		w.t.Fatalf("%+v, %v", resp, err)
	}
}

// write produces so many megabytes a second until ctx ends. The number of a record is its offset.
func (w *catchUp) write(ctx context.Context, rate int) {
	const tick = 5 * time.Millisecond
	began, n := time.Now(), int64(0)
	for next := time.NewTicker(tick); ctx.Err() == nil; <-next.C {
		for ; n*catchUpRecord < int64(time.Since(began).Seconds()*float64(rate)*1e6); n++ {
			p, at := int32(n%catchUpPartitions), time.Now()
			w.cl.Produce(w.ctx, &kgo.Record{Topic: topic, Partition: p, Value: numbered(p, w.sent[p])}, func(r *kgo.Record, err error) {
				if err != nil {
					w.t.Errorf("partition %d: %v", p, err)
					return
				}
				w.bytes.Add(catchUpRecord)
				w.mu.Lock()
				defer w.mu.Unlock()
				w.latency.RecordValue(time.Since(at).Microseconds())
			})
			w.sent[p]++
		}
	}
	if err := w.cl.Flush(w.ctx); err != nil {
		w.t.Error(err)
	}
}

// numbered is a value of catchUpRecord bytes that says where it belongs.
func numbered(partition int32, number int64) []byte {
	v := make([]byte, catchUpRecord)
	for i := 0; i < len(v); i += 16 {
		binary.BigEndian.PutUint64(v[i:], uint64(partition))
		binary.BigEndian.PutUint64(v[i+8:], uint64(number))
	}
	return v
}

// during shows what writers and nodes had of a phase.
func (w *catchUp) during(phase string, do func()) time.Duration {
	cpu := make([]time.Duration, len(w.c.Brokers))
	for i, b := range w.c.Brokers {
		if b != nil {
			cpu[i] = b.CPU()
		}
	}
	w.mu.Lock()
	w.latency.Reset()
	w.mu.Unlock()
	began, before := time.Now(), w.bytes.Load()
	do()
	took := time.Since(began)
	w.mu.Lock()
	defer w.mu.Unlock()
	ms := func(q float64) float64 { return float64(w.latency.ValueAtQuantile(q)) / 1000 }
	line := fmt.Sprintf("%-12s %6.1f s, %4.1f MB/s written, p50 %.1f ms, p99 %.1f ms, p99.9 %.1f ms, cores:", phase, took.Seconds(),
		float64(w.bytes.Load()-before)/1e6/took.Seconds(), ms(50), ms(99), ms(99.9))
	for i, b := range w.c.Brokers {
		if b != nil && i < len(cpu) {
			line += fmt.Sprintf(" %.2f", (b.CPU()-cpu[i]).Seconds()/took.Seconds())
		}
	}
	w.t.Log(line)
	return took
}

// disk is how many megabytes a second one file takes, made durable a little at a time as a log is.
func (w *catchUp) disk(dir string) float64 {
	w.t.Helper()
	f, err := os.Create(filepath.Join(dir, "measured"))
	if err != nil {
		w.t.Fatal(err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	piece, began, n := make([]byte, 4<<20), time.Now(), 0
	for ; time.Since(began) < time.Second; n++ {
		if _, err := f.Write(piece); err != nil {
			w.t.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			w.t.Fatal(err)
		}
	}
	return float64(n*len(piece)) / 1e6 / time.Since(began).Seconds()
}

// readBack ends the first node, so that the third leads what it led, and finds every record where it was acknowledged.
func (w *catchUp) readBack() {
	w.t.Helper()
	w.c.Kill(0)
	cl := w.readAll(w.c.Addrs()[1:])
	defer cl.Close()
	topics, err := kadm.NewClient(cl).ListTopics(w.ctx, topic)
	if err != nil {
		w.t.Fatal(err)
	}
	leads := 0
	for _, p := range topics[topic].Partitions {
		if p.Leader == 3 {
			leads++
		}
	}
	if w.t.Logf("everything is there; the follower leads %d partitions", leads); leads == 0 {
		w.t.Error("nothing was read from the node that caught up")
	}
}

// readAll finds every record where it was acknowledged, once nobody writes any more. It returns the client, to be closed.
func (w *catchUp) readAll(addrs []string) *kgo.Client {
	w.t.Helper()
	from := map[int32]kgo.Offset{}
	for p := range int32(catchUpPartitions) {
		from[p] = kgo.NewOffset().AtStart()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.FetchMaxBytes(16<<20))
	if err != nil {
		w.t.Fatal(err)
	}
	var next [catchUpPartitions]int64
	for next != w.sent && !w.t.Failed() {
		polled := cl.PollFetches(w.ctx)
		if w.ctx.Err() != nil {
			w.t.Fatalf("read %d, written %d", next, w.sent)
		}
		polled.EachRecord(func(r *kgo.Record) {
			if p := r.Partition; r.Offset != next[p] || !bytes.Equal(r.Value, numbered(p, next[p])) {
				w.t.Errorf("partition %d: not record %d, but one at offset %d", p, next[p], r.Offset)
			}
			next[r.Partition]++
		})
	}
	return cl
}
