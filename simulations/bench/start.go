package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	emptyBroker = "start and idle"
	idleBefore  = 2 * time.Second // RSS is read
	// troupeStarts is the number of starts in a turn of troupe, of which the median counts: a start is short and noisy.
	troupeStarts = 5
)

// lifeRow times the start of a broker on an empty directory, and reads its RSS when it is idle.
func (r *run) lifeRow() error {
	r.report.Notes[emptyBroker] = fmt.Sprintf("From the start of the process to the first acknowledged record, "+
		"and RSS %v later. Formatting Kafka's directory\nis not timed.", idleBefore)
	var turns []turn
	for _, label := range defaultSubjects {
		nodes := r.nodesOf(productOf(label), 1)
		if nodes == nil || !r.wants(label) {
			continue
		}
		template, starts := filepath.Join(r.work, "empty-"+productOf(label)), troupeStarts
		defer func() { _ = os.RemoveAll(template) }()
		if err := os.MkdirAll(template, 0o755); err != nil {
			return err
		}
		if _, err := nodes[0].Command(template, nil); err != nil { // formats Kafka's directory
			return err
		}
		if label == defaultKafka {
			starts = 1
		}
		turns = append(turns, turn{label: label, measure: func() (sample, error) {
			return r.startAndIdle(nodes[0], template, starts)
		}})
	}
	return r.interleave(emptyBroker, turns, nil)
}

func (r *run) startAndIdle(node process.Subject, template string, starts int) (sample, error) {
	defer func() { _ = os.RemoveAll(r.data()) }()
	var times []float64
	var rss int64
	for i := range starts {
		if err := os.CopyFS(r.fresh(), os.DirFS(template)); err != nil {
			return nil, err
		}
		unix.Sync()
		b, took, err := startToFirstAck(node, r.data(), "first", 0)
		if err != nil {
			return nil, err
		}
		times = append(times, took)
		if i == starts-1 {
			time.Sleep(idleBefore)
			rss = b.RSS()
		}
		b.Kill()
	}
	return sample{"start ms": quantile(times, 0.5), "RSS MB": float64(rss) / 1e6}, nil
}
