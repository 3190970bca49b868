package chaos

import (
	"bytes"
	"context"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestAStallIsNoEnd keeps three nodes under full load for STALL_SPAN (default 20 s), on as many processors as there are, and has one of them stand still for
// half a second every ten: nobody may be fenced for it, nor lose the lead of the metadata.
func TestAStallIsNoEnd(t *testing.T) {
	span := 20 * time.Second
	if d, err := time.ParseDuration(os.Getenv("STALL_SPAN")); err == nil {
		span = d
	}
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	c, err := process.StartCluster(binary, dir, 3, testkit.Ports(t, 9),
		map[string]string{"log.retention.bytes": "100000000", "log.segment.bytes": "20000000",
			"log.retention.check.interval.ms": "1000"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	client := connect(t, c.Addrs()...)
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 12, 1, nil, "load"); err != nil {
		t.Fatal(err)
	}
	for ControllerOf(t.Context(), client) < 0 {
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(time.Second)
	before := epoch(t, client)
	ctx, stop := context.WithTimeout(t.Context(), span)
	defer stop()
	var sent, failed atomic.Int64
	go load(t, ctx, c.Addrs(), &sent, &failed)
	for i := 0; ctx.Err() == nil; i++ {
		select {
		case <-time.After(9500 * time.Millisecond):
			c.Brokers[i%3].Freeze(500 * time.Millisecond)
		case <-ctx.Done():
		}
	}
	fenced := 0
	for _, b := range c.Brokers {
		log, err := os.ReadFile(b.Log)
		if err != nil {
			t.Fatal(err)
		}
		fenced += bytes.Count(log, []byte("broker fenced"))
	}
	after := epoch(t, client)
	t.Logf("%v: %d records, %d refused, %d brokers fenced, %d elections", span, sent.Load(), failed.Load(), fenced, after-before)
	if fenced > 0 || after != before || sent.Load() == 0 {
		t.Error("a broker that stood still for half a second was taken for gone, or nothing was sent")
	}
}

// load produces as fast as it can until ctx ends.
func load(t *testing.T, ctx context.Context, addrs []string, sent, failed *atomic.Int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic("load"), kgo.MaxBufferedRecords(100_000))
	if err != nil {
		t.Error(err)
		return
	}
	defer client.Close()
	value := make([]byte, 200)
	for ctx.Err() == nil {
		client.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				sent.Add(1)
			} else if ctx.Err() == nil {
				failed.Add(1)
			}
		})
	}
}

// epoch is raft's term.
func epoch(t *testing.T, c *kgo.Client) int32 {
	t.Helper()
	q, err := quorum(t.Context(), c)
	if err != nil || q.ErrorCode != 0 {
		t.Fatalf("%+v, %v", q, err)
	}
	return q.Topics[0].Partitions[0].LeaderEpoch
}
