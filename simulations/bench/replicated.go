package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/troupe-broker/troupe/simulations/chaos"
	"github.com/troupe-broker/troupe/simulations/process"
)

// replicas is how many brokers a cluster has here, and each partition replicas.
const replicas = 3

// cluster is a variant of several brokers.
type cluster struct {
	label    string
	subjects []process.Subject
	settings map[string]string
}

func (r *run) clusters() (out []cluster) {
	all := []cluster{
		{"troupe os", r.troupes, map[string]string{"log.durability": "os"}},
		{"troupe disk", r.troupes, map[string]string{"log.durability": "disk"}},
	}
	if r.kafkas != nil {
		all = append(all, cluster{"kafka", r.kafkas, nil})
	}
	return slices.DeleteFunc(all, func(m cluster) bool { return !r.wants(m.label) })
}

// replicatedRow measures clusters of three brokers, with acks=all. Nine partitions: each broker leads three.
func (r *run) replicatedRow() error {
	r.report.Notes["replicated 4 KiB"] = "three brokers and their clients share the cores. With few cores,\n" +
		"the replicated workloads show the cost of a broker, not the capacity of three machines."
	for _, m := range r.clusters() {
		for _, kib := range []int{256, 16, 4} {
			load := produceLoad{Topic: "load", Partitions: 3 * replicas, BatchBytes: kib << 10, Conns: 1, Depth: 32}
			limit := ""
			if kib == 256 {
				load.Depth, limit = 8, "triple-sink"
			}
			err := r.withCluster(m, rolling, func(brokers []*process.Broker, c *client) error {
				return r.produceRounds(fmt.Sprintf("replicated %d KiB", kib), m.label, c, load, limit, brokers...)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// replicatedLatencyRow measures the way from producer to consumer through the same clusters.
func (r *run) replicatedLatencyRow() error {
	for _, m := range r.clusters() {
		err := r.withCluster(m, nil, func(brokers []*process.Broker, c *client) error {
			if err := r.warmEndToEnd(m.label, c, brokers[0]); err != nil {
				return err
			}
			return r.endToEndRounds(m.label, paces("replicated end to end", 5_000, 50_000, 100_000), brokers...)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// failOverRow kills a broker in every round, in the first the controller. Both have their default timeouts; clients try again after a tenth of a second.
func (r *run) failOverRow() error {
	for _, m := range r.clusters() {
		if m.label == "troupe os" {
			continue
		}
		waits, err := chaos.FailOver(context.Background(), chaos.FailOverConfig{
			Subjects: m.subjects, Dir: r.fresh(), Settings: map[string]string{"min.insync.replicas": "2"}, Strike: chaos.Killed, Times: r.rounds, Seed: 1, Progress: r.progress,
		})
		if err != nil {
			return err
		}
		for round := range r.rounds {
			s := sample{}
			for _, w := range waits {
				s[w.Who+" ms"] = float64(w.Struck[round].Milliseconds())
			}
			r.report.add("kill -9 of one of three", m.label, s)
		}
	}
	return os.RemoveAll(r.data())
}

// withCluster is with for a cluster whose topics have a replica on each broker.
func (r *run) withCluster(m cluster, settings map[string]string, measure func([]*process.Broker, *client) error) error {
	all := map[string]string{"min.insync.replicas": "2"}
	maps.Copy(all, m.settings)
	maps.Copy(all, settings)
	dir := r.fresh()
	defer os.RemoveAll(dir)
	started, err := process.StartAll(m.subjects, dir, all)
	if err != nil {
		return err
	}
	defer started.Stop()
	c, err := dial(started.Brokers[0].Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.replicas = replicas
	return measure(started.Brokers, c)
}
