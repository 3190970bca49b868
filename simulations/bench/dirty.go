package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	beyondDirtyLimit = "produce beyond the dirty limit"
	dirtyRunMax      = 10 * time.Minute
)

// unlimited are the settings of a topic that keeps everything, in segments of the default size.
var unlimited = map[string]string{"retention.bytes": "-1", "segment.bytes": fmt.Sprint(1 << 30)}

// dirtyRow writes twice what the kernel lets be dirty, so that Kafka's default reaches the disk too.
func (r *run) dirtyRow() error {
	limit, err := vmstatBytes("nr_dirty_threshold")
	if err != nil {
		return err
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(r.work, &fs); err != nil {
		return err
	}
	if free := int64(fs.Bavail) * fs.Bsize; free < 3*limit {
		return fmt.Errorf("%s has %d GB free, and this row needs %d GB", r.work, free/1e9, 3*limit/1e9+1)
	}
	r.report.Notes[beyondDirtyLimit] = fmt.Sprintf("One run of %.1f GB in 256 KiB batches without retention, "+
		"which is twice the kernel's dirty limit.", float64(2*limit)/1e9)
	r.shared.close() // new brokers, so that nothing from an earlier row affects this one
	defer r.shared.close()
	return r.inSharedArena(1, func(a *arena) error {
		all, err := r.contenders(a, troupeDisk, defaultKafka)
		if err != nil {
			return err
		}
		for _, c := range all {
			if err := r.writeBeyond(c, 2*limit); err != nil {
				return fmt.Errorf("%s: %w", c.label, err)
			}
		}
		return nil
	})
}

func (r *run) writeBeyond(c *contender, bytes int64) error {
	w := largeBatches
	w.name = beyondDirtyLimit
	if err := r.prepare(c, w); err != nil {
		return err
	}
	t := c.turn(func(admin *client) (sample, error) {
		if err := c.createTopic(admin, w.produce.Partitions, unlimited); err != nil {
			return nil, err
		}
		load := w.produce
		load.Topic, load.Bytes, load.For = c.topic, bytes, dirtyRunMax
		got, err := load.run(c.brokers...)
		if err != nil {
			return nil, err
		}
		dirty, err := vmstatBytes("nr_dirty")
		s := got.sample()
		s["slowest second MB/s"], s["p99 ms"], s["dirty MB at the end"] = got.SlowestMBps, got.P99, float64(dirty)/1e6
		return s, err
	})
	t.rounds = 1
	if err := r.interleave(w.name, []turn{t}, nil); err != nil {
		return err
	}
	return deleteTopics([]*contender{c})
}

// vmstatBytes reads a counter of pages from /proc/vmstat.
func vmstatBytes(name string) (int64, error) {
	text, err := os.ReadFile("/proc/vmstat")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			pages, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return pages * int64(os.Getpagesize()), err
		}
	}
	return 0, fmt.Errorf("/proc/vmstat has no %s", name)
}
