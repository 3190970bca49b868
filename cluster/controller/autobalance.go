package controller

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// levelBalancing is the feature level that brought automatic balancing and repair.
const levelBalancing = 3

// withEarlierDefaults turns balancing and repair off in a cluster that was created without them, unless static has
// these settings.
func withEarlierDefaults(img *image.Image, static []protocol.ConfigEntry) []protocol.ConfigEntry {
	if img.ClusterID == "" || img.BootstrapLevel >= levelBalancing {
		return static
	}
	return config.Sort(append([]protocol.ConfigEntry{
		{Key: "auto.balance.enable", Value: "false"}, {Key: "auto.replica.repair.after.ms", Value: "-1"},
	}, static...))
}

// BalancerSettings returns the settings of balancing and repair.
func BalancerSettings(img *image.Image, now Now) placement.Settings {
	s := (&decider{img: img, now: now}).defaults()
	after := min(s.Int("auto.replica.repair.after.ms"), math.MaxInt64/int64(time.Millisecond))
	return placement.Settings{
		Interval: s.Duration("auto.balance.interval.ms"), RepairAfter: time.Duration(after) * time.Millisecond,
		Balance: s.Bool("auto.balance.enable"), MoveLeaders: s.Bool("auto.leader.rebalance.enable"),
		DiskPercent: int(s.Int("auto.balance.disk.percent")), RateMin: s.Int("auto.balance.min.rate"),
		CopiesMax: movesMax,
	}
}

// Brokers returns the registered brokers for the planner.
func Brokers(img *image.Image) (out []placement.Broker) {
	for _, n := range img.Nodes() {
		b := placement.Broker{Node: placement.Node{ID: n.ID, Rack: n.Rack}}
		switch {
		case img.InMaintenance(n.ID):
			b.State = placement.Maintenance
		case n.Fenced || n.InControlledShutdown:
			b.State = placement.Offline
		case img.Avoided(n.ID): // a demoted broker gets nothing, and is repaired only once it is offline
			b.State = placement.Maintenance
		case img.Cordoned(n.ID):
			b.State = placement.Cordoned
		}
		out = append(out, b)
	}
	return out
}

// Partitions returns all partitions for the planner. They share memory with the image.
func Partitions(img *image.Image) []placement.Partition {
	out := make([]placement.Partition, 0, img.NumPartitions())
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			one := placement.Partition{
				ID: protocol.TopicPartition{Topic: t.ID, Partition: i}, Leader: img.Leader(p), Replicas: p.Replicas,
				ISR: p.ISR, Adding: p.Adding(), Removing: p.Removing(),
				Pinned: p.Pinned(), Coordinator: sharded(t.Name),
			}
			if p.Moving() {
				one.Replicas = without(p.Replicas, p.Removing()...)
			}
			out = append(out, one)
		}
	}
	return out
}

// StartMoves returns the records that start the moves planned from an earlier image, and the moves that they start. It
// drops the move of a partition that has changed since, and all moves if a broker or setting has.
//
// A move is an ordinary reassignment or preferred election, so it is safe whatever load it was planned from.
func StartMoves(
	img *image.Image, now Now, earlier *image.Image, moves []placement.Move,
) (out []image.Record, started []placement.Move) {
	if !slices.Equal(Brokers(img), Brokers(earlier)) || BalancerSettings(img, now) != BalancerSettings(earlier, now) {
		return nil, nil
	}
	e, refill := newElectorate(img, &now), map[protocol.NodeID]bool{}
	for _, id := range filling(img) {
		refill[id] = true
	}
	for _, m := range moves {
		t, p := img.Find(m.Partition)
		if _, was := earlier.Find(m.Partition); p == nil || !p.Equal(was) || !e.heard(m.To) {
			continue
		}
		invariant.Check(len(m.Replicas) == len(p.Replicas)-len(p.Removing()), "%v changes the replication factor", m)
		b := e.open(t, m.Partition.Partition, p)
		invariant.Check(!p.Pinned() || m.Reason == placement.ForRepair, "%v moves a pinned partition", m)
		b.Pinned = false // the operator did not choose the replicas of a repair, so balancing may correct them
		b.reassign(m.Replicas)
		if m.LeaderOnly && !b.prefer() {
			continue
		}
		out, started = b.closeInto(out), append(started, m)
		// A repaired broker gets its share again if it returns. Fill must not undo the relief of a full one.
		offline := m.Reason == placement.ForRepair && !e.live[m.From]
		if offline && !refill[m.From] || m.Reason == placement.ForDisk && refill[m.From] {
			refill[m.From] = !refill[m.From]
			out = append(out, pending(m.From, refill[m.From]))
		}
	}
	return out, started
}
