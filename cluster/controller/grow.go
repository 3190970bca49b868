package controller

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// movesMax bounds the partitions of a cluster that get other replicas by themselves at a time: copying takes disks and network from clients.
const movesMax = 20

// wanted is how many replicas the partitions of a topic are to have once there are nodes for them; 0 or less: those they have. The internal topics go by
// their settings, also those that were made before there was a cluster, unless somebody chose other replicas.
func wanted(t *image.Topic, b *config.Broker) int {
	switch {
	case t.Wanted != 0:
		return int(t.Wanted)
	case t.Name == protocol.OffsetsTopic || claimedByRegistry(t.Name, t.Config):
		return int(b.Int("offsets.topic.replication.factor"))
	case t.Name == protocol.TransactionsTopic:
		return int(b.Int("transaction.state.log.replication.factor"))
	}
	return 0
}

// Growing counts the partitions that are to gain replicas by themselves on the nodes that run now, and do not have them
// in sync yet.
func Growing(img *image.Image, b *config.Broker) (partitions int) {
	nodes := len(img.Open(img.LiveNodes()))
	for t := range img.EachTopic {
		factor := min(wanted(t, b), nodes)
		for _, p := range t.EachPartition {
			if len(p.Replicas)-len(p.Adding()) < factor {
				partitions++
			}
		}
	}
	return partitions
}

// Grow gives partitions more replicas that have fewer than wanted, now that there are nodes for them: a few at a time, those whose replicas are all live.
// It is to be asked again when the image has changed.
func Grow(img *image.Image, now Now) []image.Record {
	live := img.Open(img.LiveNodes())
	if len(live) < 2 {
		return nil
	}
	d := &decider{img: img, now: now}
	e, room := newElectorate(img, &now), movesMax
	type growth struct {
		topic      *image.Topic
		factor     int
		partitions []int32
	}
	var all []growth
	for t := range img.EachTopic {
		g := growth{topic: t}
		if t.Wanted > 0 || t.Wanted == 0 && (protocol.IsInternal(t.Name) || claimedByRegistry(t.Name, t.Config)) {
			g.factor = min(wanted(t, d.defaults()), len(live))
		}
		if g.factor < 2 {
			continue
		}
		for i, p := range t.EachPartition {
			if p.Moving() {
				if len(e.liveOf(p.Adding())) == len(p.Adding()) { // else nothing is copied now
					room--
				}
			} else if len(p.Replicas) < g.factor && len(e.liveOf(p.Replicas)) == len(p.Replicas) {
				g.partitions = append(g.partitions, i)
			}
		}
		all = append(all, g)
	}
	var budget *placement.Budget
	for _, g := range all {
		if budget == nil && len(g.partitions) > 0 {
			budget = d.budget(false)
		}
		g.partitions = slices.DeleteFunc(g.partitions, func(number int32) bool {
			p, _ := g.topic.Partition(number)
			tp := protocol.TopicPartition{Topic: g.topic.ID, Partition: number}
			return !slices.ContainsFunc(live, func(n *image.Node) bool {
				return !slices.Contains(p.Replicas, n.ID) && budget.Fits(tp, n.ID)
			})
		})
		g.partitions = g.partitions[:max(0, min(room, len(g.partitions)))]
		room -= len(g.partitions)
		d.widen(e, budget, g.topic, g.factor, g.partitions, live)
	}
	return d.records
}

// widen begins to add replicas to some partitions of a topic.
func (d *decider) widen(e *electorate, budget *placement.Budget, t *image.Topic, factor int, partitions []int32,
	live []*image.Node,
) {
	if len(partitions) == 0 {
		return
	}
	wider := placement.Topic{ID: t.ID, Replicas: replicas(t)}
	budget.Widen(wider, partitions, factor, candidates(live))
	for _, number := range partitions {
		p, _ := t.Partition(number)
		b := e.open(t, number, p)
		b.reassign(wider.Replicas[number])
		if change := b.close(); change != nil {
			d.add(change)
		}
	}
}

// candidates are nodes as placement knows them.
func candidates(nodes []*image.Node) []placement.Node {
	out := make([]placement.Node, len(nodes))
	for i, n := range nodes {
		out[i] = placement.Node{ID: n.ID, Rack: n.Rack}
	}
	return out
}
