package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

// durableLoad is one workload of the interleaved comparison: raw batches, or records end to end at a rate.
type durableLoad struct {
	name    string
	nodes   int
	produce produceLoad
	rate    int
}

var durableLoads = []durableLoad{
	{"256 KiB", 1, produceLoad{Partitions: 8, BatchBytes: 256 << 10, Conns: 2, Depth: 8}, 0},
	{"4 KiB", 1, produceLoad{Partitions: 8, BatchBytes: 4 << 10, Conns: 2, Depth: 64}, 0},
	{"1,000 partitions", 1, produceLoad{Partitions: manyFiles, BatchBytes: manyBatch, Conns: 2, Depth: 64}, 0},
	{"20000/s", 1, produceLoad{Partitions: 8}, 20_000},
	{"50000/s", 1, produceLoad{Partitions: 8}, 50_000},
	{"100000/s", 1, produceLoad{Partitions: 8}, 100_000},
	{"RF 3 16 KiB", replicas, produceLoad{Partitions: 3 * replicas, BatchBytes: 16 << 10, Conns: 1, Depth: 32}, 0},
	{"RF 3 5000/s", replicas, produceLoad{Partitions: 8}, 5_000},
}

// rival is a running broker or cluster. It is idle while another one is measured.
type rival struct {
	label   string
	brokers []*process.Broker
	topics  int // created so far
}

// durableRow compares troupe's default durability with Kafka's default and with -baseline. The subjects take turns in
// each round, so that a change in the machine's speed affects them alike.
func (r *run) durableRow() error {
	for _, nodes := range []int{1, replicas} {
		var loads []durableLoad
		for _, l := range durableLoads {
			if l.nodes == nodes && r.loads.MatchString(l.name) {
				loads = append(loads, l)
			}
		}
		if len(loads) > 0 {
			if err := r.compare(nodes, loads); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *run) durableSubjects(nodes int) []cluster {
	troupe := func(label, binary string, port int) cluster {
		if nodes > 1 {
			return cluster{label: label, subjects: process.Members(binary, nodes, port)}
		}
		one := process.Troupe(binary, fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+1))
		return cluster{label: label, subjects: []process.Subject{one}}
	}
	all := []cluster{troupe("troupe disk", r.binary, troupePorts)}
	if r.baseline != "" {
		all = append(all, troupe("baseline", r.baseline, baselinePorts))
	}
	if r.kafka != nil && nodes == 1 { // three idle JVMs would take CPU from the others
		all = append(all, cluster{label: "kafka", subjects: []process.Subject{*r.kafka}})
	}
	return all
}

func (r *run) compare(nodes int, loads []durableLoad) error {
	settings, dir := maps.Clone(rolling), r.fresh()
	settings["min.insync.replicas"] = fmt.Sprint(min(nodes, 2))
	defer func() { _ = os.RemoveAll(dir) }()
	var all []*rival
	for i, m := range r.durableSubjects(nodes) {
		started, err := process.StartAll(m.subjects, filepath.Join(dir, fmt.Sprint(i)), settings)
		if err != nil {
			return err
		}
		defer started.Stop()
		all = append(all, &rival{label: m.label, brokers: started.Brokers})
		for _, l := range loads {
			if _, err := all[i].measure(l, r.warmUp(m.label)/time.Duration(2*len(loads))); err != nil {
				return err
			}
		}
	}
	for _, l := range loads {
		for round := range r.rounds {
			if err := r.durableRound(l, round, all); err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
		}
	}
	return nil
}

func (r *run) durableRound(l durableLoad, round int, all []*rival) error {
	row := "durable " + l.name
	if l.name == durableLoads[0].name {
		top, err := limitProduce("direct-sink", r.work, l.produce.Conns, time.Second, r.span/2)
		if err != nil {
			return err
		}
		r.report.add(row, "limit", top.sample())
	}
	for i := range all {
		c := all[(i+round)%len(all)]
		s, err := c.measure(l, r.span)
		if err != nil {
			return err
		}
		r.report.add(row, c.label, s)
		r.progress("%s, %s, round %d: %.0f MB/s, %.2f CPU s/GB, p50 %.2f p99 %.2f ms, stolen %.1f %%",
			row, c.label, round+1, s["MB/s"], s["CPU s/GB"], s["p50 ms"], s["p99 ms"], s["stolen %"])
	}
	return nil
}

// measure runs a load on a new topic, and leaves neither data nor dirty pages to the next subject.
func (c *rival) measure(l durableLoad, span time.Duration) (s sample, err error) {
	admin, err := dial(c.brokers[0].Addr)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	c.topics++
	load := l.produce
	load.Topic, load.Warm, load.For, admin.replicas = fmt.Sprint("load", c.topics), time.Second, span, int16(l.nodes)
	if err := admin.ready(load.Topic, load.Partitions); err != nil {
		return nil, err
	}
	if load.Led, err = admin.ledBy(load.Topic, c.brokers); err != nil {
		return nil, err
	}
	c.settle()
	before := readTicks()
	if l.rate > 0 {
		var got latencyResult
		got, err = endToEnd(c.brokers[0], load.Topic, l.rate, load.Warm, span)
		s = sample{"p50 ms": got.P50, "p99 ms": got.P99}
	} else {
		var got produceResult
		got, err = load.run(c.brokers...)
		s = sample{"MB/s": got.MBps, "M records/s": got.RecordsPS / 1e6, "CPU s/GB": got.CPUPerGB,
			"p50 ms": got.P50, "p99 ms": got.P99}
	}
	if err != nil {
		return nil, err
	}
	s["RSS MB"], s["stolen %"] = float64(rssOf(c.brokers))/1e6, readTicks().stolenSince(before)
	return s, c.cleanUp(admin, load.Topic)
}

func (c *rival) cleanUp(admin *client, topic string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TopicNames = 4, []string{topic}
	resp, err := admin.do(req)
	if err != nil {
		return err
	}
	c.settle()
	return kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
}

// settle waits until the brokers have opened or removed their logs.
func (c *rival) settle() {
	for range 100 {
		used := cpuOf(c.brokers)
		time.Sleep(300 * time.Millisecond)
		if unix.Sync(); cpuOf(c.brokers)-used <= 20*time.Millisecond {
			break
		}
	}
}
