package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// workload is a load that subjects take in turns: pre-encoded batches in a closed loop, or records at a fixed rate.
type workload struct {
	name     string
	nodes    int
	produce  produceLoad // with a rate, only its Partitions count
	rate     int         // records/s, end to end
	subjects []string
	withFio  bool
}

var (
	allDurabilities = []string{troupeDisk, troupeOS, baselineDisk, baselineOS, defaultKafka, flushingKafka}
	exceptFlushing  = []string{troupeDisk, troupeOS, baselineDisk, defaultKafka}
	defaultSubjects = []string{troupeDisk, baselineDisk, defaultKafka}

	largeBatches = workload{name: "produce 256 KiB", nodes: 1, subjects: allDurabilities, withFio: true,
		produce: produceLoad{Partitions: 8, BatchBytes: 256 << 10, Conns: 2, Depth: 8}}
	deepPipeline = workload{name: "produce with 64 MiB in flight", nodes: 1, subjects: defaultSubjects, withFio: true,
		produce: produceLoad{Partitions: 8, BatchBytes: 256 << 10, Conns: 8, Depth: 32}}
	smallBatches = workload{name: "produce 4 KiB", nodes: 1, subjects: allDurabilities, withFio: true,
		produce: produceLoad{Partitions: 8, BatchBytes: 4 << 10, Conns: 2, Depth: 64}}
	manyPartitions = workload{name: "produce to 1,000 partitions", nodes: 1, subjects: defaultSubjects, withFio: true,
		produce: produceLoad{Partitions: 1000, BatchBytes: 16 << 10, Conns: 2, Depth: 64}}
	replicatedBatches = workload{name: "produce RF 3 16 KiB", nodes: replicas,
		subjects: []string{troupeOS, baselineOS, troupeDisk, baselineDisk, defaultKafka},
		produce:  produceLoad{Partitions: 3 * replicas, BatchBytes: 16 << 10, Conns: 1, Depth: 32}}

	lowRate        = atRate("end to end 20000/s", 1, 20_000, allDurabilities)
	highRate       = atRate("end to end 100000/s", 1, 100_000, exceptFlushing)
	replicatedRate = atRate("end to end RF 3 5000/s", replicas, 5_000, exceptFlushing)
)

func atRate(name string, nodes, rate int, subjects []string) workload {
	return workload{name: name, nodes: nodes, rate: rate, subjects: subjects, produce: produceLoad{Partitions: 8}}
}

// warmUpPerNode limits Kafka's warm-up for one workload. Its JVMs compile on the same cores.
const warmUpPerNode = 25 * time.Second

// comparing returns a row that measures those of the workloads that -loads selects.
func comparing(workloads ...workload) func(*run) error {
	return func(r *run) (err error) {
		for _, w := range workloads {
			if r.loads.MatchString(w.name) {
				err = errors.Join(err, r.inSharedArena(w.nodes, func(a *arena) error { return r.compare(a, w) }))
			}
		}
		return err
	}
}

// inSharedArena keeps the deployments for the next workload with as many nodes, so that Kafka starts once and stays
// warm. After a failure they are started again.
func (r *run) inSharedArena(nodes int, measure func(*arena) error) error {
	if r.shared.nodes != nodes {
		r.shared.close()
		r.shared.nodes = nodes
	}
	err := measure(r.shared)
	if err != nil {
		r.shared.close()
	}
	return err
}

func (r *run) compare(a *arena, w workload) error {
	all, err := r.contenders(a, w.subjects...)
	if err != nil {
		return err
	}
	var turns []turn
	for _, c := range all {
		if err := r.prepare(c, w); err != nil {
			return err
		}
		turns = append(turns, r.turnAt(c, w))
	}
	if w.withFio && r.wants(fioLabel) {
		turns = append(turns, turn{label: fioLabel, measure: func() (sample, error) {
			return bestOfFio(filepath.Join(r.work, "fio"), r.span)
		}})
	}
	if err := r.interleave(w.name, turns, shareOf(fioLabel, "MB/s", "of fio")); err != nil {
		return err
	}
	return deleteTopics(all)
}

// prepare creates the contender's topic for all rounds, and warms the contender up.
func (r *run) prepare(c *contender, w workload) error {
	return c.during(func(admin *client) error {
		if err := c.createTopic(admin, w.produce.Partitions, nil); err != nil {
			return fmt.Errorf("%s, %s: %w", w.name, c.label, err)
		}
		limit := time.Duration(w.nodes) * warmUpPerNode
		if c.label == flushingKafka { // the same JVM has just been warmed up without flushes
			limit /= 2
		}
		return r.warm(w.name, c, limit, func() (float64, error) {
			var lead time.Duration
			if w.rate > 0 { // the consumer starts at the end of the log, and misses the first records
				lead = leadIn
			}
			_, rate, err := c.drive(admin, w, lead, warmUpStep)
			return rate, err
		})
	})
}

// turnAt evicts the contender's logs after each turn, so that every subject finds the same free memory.
func (r *run) turnAt(c *contender, w workload) turn {
	t := c.turn(func(admin *client) (sample, error) {
		s, _, err := c.drive(admin, w, leadIn, r.span)
		return s, err
	})
	return turn{label: t.label, measure: func() (sample, error) {
		s, err := t.measure()
		return s, errors.Join(err, evict(c.dir))
	}}
}

// drive runs the workload once. Its rate is MB/s, or records per CPU-second if the workload fixes the records/s.
func (c *contender) drive(admin *client, w workload, leadIn, span time.Duration) (_ sample, rate float64, err error) {
	if w.rate > 0 {
		before := readUsage(c.brokers)
		got, err := endToEnd(c.brokers[0], c.topic, w.rate, leadIn, span)
		used, records := readUsage(c.brokers).since(before), float64(w.rate)*(leadIn+span).Seconds()
		return sample{
			"p50 ms": got.P50, "p99 ms": got.P99, "CPU us/record": 1e6 * used.brokers.Seconds() / records,
			"stolen %": used.stolenPercent(),
		}, records / used.brokers.Seconds(), err
	}
	load := w.produce
	load.Topic, load.Warm, load.For = c.topic, leadIn, span
	load.Led, err = admin.ledBy(c.topic, c.brokers)
	if err != nil {
		return nil, 0, err
	}
	got, err := load.run(c.brokers...)
	return got.sample(), got.MBps, err
}

func deleteTopics(all []*contender) error {
	for _, c := range all {
		err := c.during(func(admin *client) error {
			if err := admin.deleteTopic(c.topic); err != nil {
				return err
			}
			c.awaitRemoval()
			return nil
		})
		if err != nil {
			return fmt.Errorf("deleting the topic of %s: %w", c.label, err)
		}
	}
	return nil
}

// awaitRemoval waits for up to 15 s until the directories of a deleted topic are gone. A suspended Kafka would
// otherwise remove them during its next turn.
func (c *contender) awaitRemoval() {
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if left, _ := filepath.Glob(filepath.Join(c.dir, "*", c.topic+"-*")); len(left) == 0 {
			return
		}
	}
}
