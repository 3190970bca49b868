package controller

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/partition/space"
)

// observation returns the brokers with their load reports.
func (d *decider) observation() placement.Observation {
	o := placement.Observation{Now: d.now.Mono, Settings: BalancerSettings(d.img, d.now), Brokers: Brokers(d.img)}
	if d.now.Reports != nil {
		o.Reports = d.now.Reports()
	}
	return o
}

// holders returns the brokers that store a partition, its leader first.
func (d *decider) holders(tp protocol.TopicPartition) []protocol.NodeID {
	_, p := d.img.Find(tp)
	if p == nil {
		return nil
	}
	return slices.Concat([]protocol.NodeID{p.Leader}, without(p.Replicas, incoming(p)...))
}

// incoming returns the brokers that a reassignment is still copying a partition to.
func incoming(p *image.Partition) []protocol.NodeID { return without(p.Adding(), p.ISR...) }

// Spending is the disk space behind the moves of Replace, Grow and Fill. It belongs to one term of the controller.
type Spending struct {
	// Unreplaced counts the partitions that the last Replace left on removed brokers for lack of space.
	Unreplaced int

	forecast placement.Forecast
	budgets  []*placement.Budget // since the last call of Started
}

// budget returns the space for automatic moves. Those that are optional stay below the usage at which balancing would
// reverse them.
func (d *decider) budget(optional bool) *placement.Budget {
	o, s := d.observation(), d.now.Spending
	if _, measures := o.Reports[d.now.Self]; !measures || s == nil {
		o.Reports = nil
		return placement.LenientBudget(o, d.holders) // it only knows the racks
	}
	s.forecast.Forget(o.Now, o.Settings.Interval)
	for t := range d.img.EachTopic {
		for i, p := range t.EachPartition {
			for _, id := range incoming(p) {
				s.forecast.Copying(o.Now, protocol.TopicPartition{Topic: t.ID, Partition: i}, id)
			}
		}
	}
	percent := space.Limit(o.Settings.DiskPercent)
	if optional {
		percent = o.Settings.DiskPercent - space.Margin
	}
	b := s.forecast.Budget(o, percent, d.holders)
	s.budgets = append(s.budgets, b)
	return b
}

// Started takes the records of Replace, Grow and Fill. If a replica lacked space, they must be called again although
// the image has not changed: soon, if reports are due that may show more.
func (s *Spending) Started(now Now, records []image.Record) (refused, soon bool) {
	if len(s.budgets) == 0 {
		return false, false
	}
	for _, r := range records {
		if c, ok := r.(*image.PartitionChanged); ok {
			for _, id := range without(c.Adding, c.ISR...) {
				s.forecast.Copying(now.Mono, protocol.TopicPartition{Topic: c.Topic, Partition: c.Partition}, id)
			}
		}
	}
	for _, b := range s.budgets {
		refused, soon = refused || b.Refused, soon || b.Refused && b.Unsettled
	}
	s.budgets = nil
	return refused, soon
}

// checkSpace refuses a client's reassignment if the load reports show that a new replica does not fit.
func (d *decider) checkSpace(tp protocol.TopicPartition, added []protocol.NodeID) protocol.Fault {
	if len(added) == 0 || d.now.Reports == nil {
		return protocol.Fault{}
	}
	if d.requested == nil {
		d.requested = placement.LenientBudget(d.observation(), d.holders)
	}
	if short := d.requested.TakeAll(tp, added); len(short) > 0 {
		return fault(protocol.InvalidReplicaAssignment, fmt.Sprintf("Broker %d %s: "+
			"a reassignment must leave its log directory less than %d%% full.",
			short[0], space.Lacking, space.Limit(BalancerSettings(d.img, d.now).DiskPercent)))
	}
	return protocol.Fault{}
}
