package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

const (
	cachedFetch = "fetch from the page cache"
	copyLabel   = "bare copy"
	ofCopy      = "of bare copy"
)

// fetchRow compares fetches of 1 GiB from the page cache with a program that only sends a file of that size.
func (r *run) fetchRow() error { return r.inSharedArena(1, r.compareFetches) }

func (r *run) compareFetches(a *arena) error {
	all, err := r.contenders(a, defaultSubjects...)
	if err != nil {
		return err
	}
	var turns []turn
	for _, c := range all {
		var load fetchLoad
		fetch := func(leadIn, span time.Duration) (throughput, error) {
			load.Warm, load.For = leadIn, span
			return load.run(c.brokers[0])
		}
		err := c.during(func(admin *client) (err error) {
			c.nextTopic()
			if load, err = store(admin, c.topic); err != nil {
				return fmt.Errorf("%s: %w", c.label, err)
			}
			unix.Sync()
			return r.warm(cachedFetch, c, warmUpPerNode, func() (float64, error) {
				got, err := fetch(0, warmUpStep)
				return got.MBps, err
			})
		})
		if err != nil {
			return err
		}
		turns = append(turns, c.turn(func(*client) (sample, error) {
			got, err := fetch(leadIn, r.span)
			return got.sample(), err
		}))
	}
	dir := filepath.Join(r.work, "source")
	defer func() { _ = os.RemoveAll(dir) }()
	source, err := startHelper("source", dir)
	if err != nil {
		return err
	}
	defer source.Kill()
	unix.Sync()
	turns = append(turns, turn{label: copyLabel, measure: func() (sample, error) {
		got, err := readSource(source, nil, fetchConns, leadIn, r.span)
		return got.sample(), err
	}})
	if err := r.interleave(cachedFetch, turns, shareOf(copyLabel, "MB/s", ofCopy)); err != nil {
		return err
	}
	return deleteTopics(all)
}
