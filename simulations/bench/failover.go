package main

import (
	"context"
	"os"

	"github.com/troupe-broker/troupe/simulations/chaos"
)

const (
	controllerKilled = "failover"
	// kafkaFailovers is small because one takes about 90 s on two cores, with the start of three JVMs.
	kafkaFailovers = 1
)

// failOverRow starts a cluster for each turn and kills its controller. The brokers have their default timeouts.
func (r *run) failOverRow() error {
	r.report.Notes[controllerKilled] = "The longest pause of each kind of client after `kill -9` of the controller, " +
		"one of three nodes. Clients retry\nafter 100 ms, except with franz-go's defaults."
	var turns []turn
	for _, label := range defaultSubjects {
		nodes := r.nodesOf(productOf(label), replicas)
		if nodes == nil || !r.wants(label) {
			continue
		}
		config := chaos.FailOverConfig{
			Subjects: nodes, Strike: chaos.Killed, Times: 1,
			Settings: merged(atOnce, map[string]string{"min.insync.replicas": "2"}),
		}
		t := turn{label: label, measure: func() (sample, error) {
			config.Dir, config.Seed = r.fresh(), config.Seed+1
			defer func() { _ = os.RemoveAll(config.Dir) }()
			waits, err := chaos.FailOver(context.Background(), config)
			if err != nil {
				return nil, err
			}
			s := sample{}
			for _, w := range waits {
				s[w.Who+" ms"] = float64(w.Struck[0].Milliseconds())
			}
			return s, nil
		}}
		if label == defaultKafka {
			t.rounds = kafkaFailovers
		}
		turns = append(turns, t)
	}
	return r.interleave(controllerKilled, turns, nil)
}
