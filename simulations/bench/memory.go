package main

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const memoryLimit = 1 << 30

var activePartitions = workload{name: "10,000 active partitions in 1 GiB", nodes: 1,
	produce: produceLoad{Partitions: 10_000, BatchBytes: 16 << 10, Conns: 16, Depth: 256}}

// memoryRow measures the peak RSS of a broker with a memory limit, all of whose partitions are written and read.
func (r *run) memoryRow() error {
	r.report.Notes[activePartitions.name] = "`memory.limit.bytes` is 1 GiB. " +
		"Producers keep 4,096 batches of 16 KiB in flight, and one consumer reads all partitions."
	a := newArena(1, map[string]string{"memory.limit.bytes": fmt.Sprint(memoryLimit)})
	defer a.close()
	all, err := r.contenders(a, troupeDisk)
	if err != nil || len(all) == 0 {
		return err
	}
	c := all[0]
	if err := r.prepare(c, activePartitions); err != nil {
		return err
	}
	measure := c.turn(func(*client) (sample, error) { return r.produceAndConsumeAll(c) })
	return r.interleave(activePartitions.name, []turn{measure}, nil)
}

func (r *run) produceAndConsumeAll(c *contender) (sample, error) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.brokers[0].Addr), kgo.ConsumeTopics(c.topic))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	ctx, cancel := context.WithCancel(context.Background())
	var consuming sync.WaitGroup
	consumed := 0
	consuming.Go(func() {
		for ctx.Err() == nil {
			consumed += consumer.PollFetches(ctx).NumRecords()
		}
	})

	load := activePartitions.produce
	load.Topic, load.Warm, load.For = c.topic, r.span, 2*r.span
	got, err := load.run(c.brokers...)
	cancel()
	consuming.Wait()
	if err == nil && consumed == 0 {
		err = errors.New("the consumer received nothing")
	}
	return sample{"MB/s": got.MBps, "peak RSS MB": float64(got.PeakRSSBytes) / 1e6}, err
}
