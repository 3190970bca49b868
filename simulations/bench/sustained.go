package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	sustainedSpans = 60  // the row lasts this many times -seconds
	sustainedShare = 0.7 // of the maximum rate
	catchUpBytes   = 512 << 20
)

// sustainedRow produces at a share of the measured maximum, with segment rolls, retention and a cold reader.
func (r *run) sustainedRow() error {
	dir := r.fresh()
	defer func() { _ = os.RemoveAll(dir) }()
	started, err := process.StartAll([]process.Subject{r.troupe}, filepath.Join(dir, "0"), rolling)
	if err != nil {
		return err
	}
	defer started.Stop()
	broker, load := started.Brokers[0], largeBatches.produce
	admin, err := dial(broker.Addr)
	if err != nil {
		return err
	}
	defer admin.Close()
	load.Topic, load.Warm, load.For = "load", r.span, r.span
	if err := admin.ready(load.Topic, load.Partitions); err != nil {
		return err
	}
	top, err := load.run(broker)
	if err != nil {
		return err
	}
	load.MBps, load.Warm, load.For = sustainedShare*top.MBps, time.Second, sustainedSpans*r.span
	ctx, cancel := context.WithTimeout(context.Background(), load.For)
	defer cancel()
	read, reading := 0, make(chan error)
	go func() {
		var err error
		read, err = readColdRepeatedly(ctx, broker.Addr, load.Topic, dir, r.span)
		reading <- err
	}()
	got, err := load.run(broker)
	cancel()
	if err = errors.Join(err, <-reading); err != nil {
		return err
	}
	r.report.add("sustained", "troupe disk", sample{
		"offered MB/s": load.MBps, "MB/s": got.MBps, "slowest second MB/s": got.SlowestMBps, "p99 ms": got.P99,
		"RSS MB": float64(got.PeakRSSBytes) / 1e6, "read GB": float64(read) / 1e9,
	})
	return nil
}

// readColdRepeatedly evicts the segments in dir from the page cache after each pause, and reads the oldest records.
func readColdRepeatedly(ctx context.Context, addr, topic, dir string, pause time.Duration) (bytes int, err error) {
	for {
		select {
		case <-ctx.Done():
			return bytes, nil
		case <-time.After(pause):
		}
		if err := evict(dir); err != nil {
			return bytes, err
		}
		cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic))
		if err != nil {
			return bytes, err
		}
		for end := bytes + catchUpBytes; bytes < end && ctx.Err() == nil; {
			cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { bytes += len(r.Value) })
		}
		cl.Close()
	}
}
