package main

import (
	"errors"
	"sync"
	"time"
)

// overload is what 50 producers with five large requests in flight each can offer.
var overload = workload{name: "a light producer beside an overload", nodes: 1,
	produce: produceLoad{Partitions: 32, BatchBytes: 1000 << 10, Conns: 50, Depth: 5}}

// overloadRow measures what producers that saturate the disk do to the latency of another topic.
func (r *run) overloadRow() error {
	r.report.Notes[overload.name] = "50 connections keep five 1 MB batches in flight each. " +
		"The light producer sends 100 small batches per second to another topic."
	return r.inSharedArena(1, func(a *arena) error {
		all, err := r.contenders(a, troupeDisk, baselineDisk)
		if err != nil {
			return err
		}
		var turns []turn
		for _, c := range all {
			t := c.turn(func(admin *client) (sample, error) { return r.besideOverload(c, admin) })
			turns = append(turns, t)
		}
		return r.interleave(overload.name, turns, nil)
	})
}

func (r *run) besideOverload(c *contender, admin *client) (_ sample, err error) {
	light := produceLoad{Partitions: 1, BatchBytes: 1000, Conns: 1, Depth: 256, MBps: 0.1}
	heavy := overload.produce
	for _, load := range []*produceLoad{&light, &heavy} {
		if err := c.createTopic(admin, load.Partitions, nil); err != nil {
			return nil, err
		}
		load.Topic, load.Warm, load.For = c.topic, time.Second, r.span
	}
	var lightResult produceResult
	var lightErr error
	var running sync.WaitGroup
	running.Go(func() { lightResult, lightErr = light.run(c.brokers...) })
	got, err := heavy.run(c.brokers...)
	running.Wait()
	err = errors.Join(err, lightErr, admin.deleteTopic(light.Topic), admin.deleteTopic(heavy.Topic))
	c.awaitRemoval()
	return sample{
		"MB/s": got.MBps, "p99 ms": got.P99, "light p50 ms": lightResult.P50, "light p99 ms": lightResult.P99,
	}, err
}
