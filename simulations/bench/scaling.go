package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// scale is one side of a scaling comparison.
type scale struct {
	label       string
	partitions  int32
	conns       int
	depth       int
	storedBytes int64 // written beforehand and kept by retention; 0: an empty topic
}

// scaling compares troupe's CPU per record at two scales that differ tenfold in one dimension.
type scaling struct {
	name         string
	small, large scale
}

const ofSmallScale = "CPU ratio"

var scalings = []scaling{
	{"ten times the partitions", scale{"100 partitions", 100, 2, 64, 0}, scale{"1,000 partitions", 1000, 2, 64, 0}},
	{"ten times the connections", scale{"100 connections", 8, 100, 10, 0}, scale{"1,000 connections", 8, 1000, 1, 0}},
	{"ten times the stored bytes", scale{"0.4 GB", 8, 2, 64, 4e8}, scale{"4 GB", 8, 2, 64, 4e9}},
}

func (r *run) scalingRow() (err error) {
	for _, s := range scalings {
		if r.wants(troupeDisk) && r.loads.MatchString(s.name) {
			err = errors.Join(err, r.compareScales(s))
		}
	}
	return err
}

// compareScales gives each scale its own broker, so that the small one does not pay for the state of the large one.
func (r *run) compareScales(s scaling) error {
	var turns []turn
	for i, at := range []scale{s.small, s.large} {
		nodes := troupeNodes(r.binary, 1, []int{troupePorts, baselinePorts}[i], r.overrides)
		d, err := deploy(nodes, filepath.Join(r.work, fmt.Sprint("scale-", i)), rolling)
		if err != nil {
			return err
		}
		defer d.close()
		c := &contender{deployment: d, label: at.label}
		w := workload{name: s.name, nodes: 1,
			produce: produceLoad{Partitions: at.partitions, BatchBytes: 16 << 10, Conns: at.conns, Depth: at.depth}}
		if at.storedBytes > 0 {
			err = c.during(func(admin *client) error { return c.prefill(admin, at) })
		} else {
			err = r.prepare(c, w)
		}
		if err != nil {
			return err
		}
		turns = append(turns, r.turnAt(c, w))
	}
	// Records have one size, so CPU per byte is proportional to CPU per record.
	return r.interleave(s.name, turns, shareOf(s.small.label, "CPU s/GB", ofSmallScale))
}

// prefill uses small segments, so that retention keeps close to the stored bytes.
func (c *contender) prefill(admin *client, at scale) error {
	err := c.createTopic(admin, at.partitions, map[string]string{
		"segment.bytes": fmt.Sprint(16 << 20), "retention.bytes": fmt.Sprint(at.storedBytes / int64(at.partitions)),
	})
	if err != nil {
		return err
	}
	load := largeBatches.produce
	load.Topic, load.Partitions, load.Bytes, load.For = c.topic, at.partitions, at.storedBytes, 5*time.Minute
	if _, err := load.run(c.brokers...); err != nil {
		return err
	}
	return evict(c.dir)
}
