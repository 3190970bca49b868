package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

const latencyBytes = 1000 // of a record whose way is timed

// latencyResult is the time from the moment a record was due to be produced to the moment a consumer had it, in milliseconds.
type latencyResult struct {
	P50, P99 float64
}

// endToEnd produces 1 KB records at a fixed rate, open loop, and reads them back with another client.
func endToEnd(b *process.Broker, topic string, rate int, warm, span time.Duration) (latencyResult, error) {
	ctx, cancel := context.WithTimeout(context.Background(), warm+span+30*time.Second)
	defer cancel()
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return latencyResult{}, err
	}
	defer producer.Close()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		return latencyResult{}, err
	}
	defer consumer.Close()
	hist := hdrhistogram.New(1, 60_000_000, 3)
	start := time.Now()
	var received, failed atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			fetches := consumer.PollFetches(ctx)
			if ctx.Err() != nil || fetches.IsClientClosed() {
				return
			}
			now := time.Since(start)
			fetches.EachRecord(func(r *kgo.Record) {
				due := time.Duration(binary.BigEndian.Uint64(r.Value))
				if due >= warm {
					hist.RecordValue(max(1, (now - due).Microseconds()))
					received.Add(1)
				}
			})
		}
	}()
	sent := paceRecords(ctx, producer, rate, start, warm, warm+span, &failed)
	if err := producer.Flush(ctx); err != nil {
		return latencyResult{}, err
	}
	for end := time.Now().Add(10 * time.Second); received.Load() < sent && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	cancel()
	<-done
	if failed.Load() > 0 || received.Load() < sent {
		return latencyResult{}, fmt.Errorf("%s at %d/s: %d of %d records came back, %d failed", b.Name, rate, received.Load(), sent, failed.Load())
	}
	return latencyOf(hist), nil
}

// latencyOf reads microseconds.
func latencyOf(hist *hdrhistogram.Histogram) latencyResult {
	ms := func(q float64) float64 { return float64(hist.ValueAtQuantile(q)) / 1000 }
	return latencyResult{P50: ms(50), P99: ms(99)}
}

// sleep waits until a record is due. Go's timers wake an idle process up to a millisecond late, which would count as the broker's; so the kernel is asked
// where that much lies between records. Where less does, the records of a millisecond leave together.
func sleep(d time.Duration) {
	if d < time.Millisecond/4 {
		time.Sleep(d)
		return
	}
	for end := time.Now().Add(d); d > 0; d = time.Until(end) {
		left := unix.NsecToTimeval(int64(d))
		_, _ = unix.Select(0, nil, nil, nil, &left)
	}
}

// paceRecords produces on schedule, never waiting for acknowledgements, and tells how many records fell behind the warm-up.
func paceRecords(ctx context.Context, cl *kgo.Client, rate int, start time.Time, warm, end time.Duration, failed *atomic.Int64) (sent int64) {
	interval := time.Second / time.Duration(rate)
	for due := time.Duration(0); due < end; due += interval {
		sleep(due - time.Since(start))
		value := make([]byte, latencyBytes)
		binary.BigEndian.PutUint64(value, uint64(due))
		cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Add(1)
			}
		})
		if due >= warm {
			sent++
		}
	}
	return sent
}

// clientProduce drives franz-go's producer, tuned for throughput.
func clientProduce(b *process.Broker, topic string, span time.Duration) (clientResult, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.MaxBufferedRecords(1<<20), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(512<<10, false, false, nil)))
	if err != nil {
		return clientResult{}, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*span+30*time.Second)
	defer cancel()
	m := &meter{broker: b}
	promise := func(_ *kgo.Record, err error) {
		if err != nil {
			m.failed.Add(1)
		} else {
			m.acked.Add(1)
		}
	}
	values := distinctValues(1 << 14)
	warm := span / 3
	start := time.Now()
	for i := 0; time.Since(start) < warm+span; i++ {
		if m.since.IsZero() && i&1023 == 0 && time.Since(start) > warm {
			m.begin()
		}
		cl.Produce(ctx, &kgo.Record{Value: values[i&(len(values)-1)]}, promise)
	}
	got := m.result()
	if err := cl.Flush(ctx); err != nil {
		return got, err
	}
	if failed := m.failed.Load(); failed > 0 {
		return got, fmt.Errorf("%d records failed at %s", failed, b.Addr)
	}
	return got, nil
}
