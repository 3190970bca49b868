package scenarios

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
)

// What holds between the replicas of a partition. Clients notice a breach of it only if the wrong replica takes over in the wrong moment; these checks
// need no such luck.

// position is a place in a log: behind the record before end.
type position struct {
	key protocol.TopicPartition
	end int64
}

// view is what a node shows of a partition; nil if it has none that it could serve.
func (n *node) view(key protocol.TopicPartition) *partition.View {
	if n.life == nil || n.life.broker == nil {
		return nil
	}
	if h := n.life.broker.Table().Get(key); h != nil && h.View().Err == protocol.None {
		return h.View()
	}
	return nil
}

// decided is the newest that any node has heard of a partition; nil if there is no such.
func (r *run) decided(key protocol.TopicPartition) (p *image.Partition) {
	if t, ok := r.newest.TopicByID(key.Topic); ok {
		p, _ = t.Partition(key.Partition)
	}
	return p
}

// heard takes an image that a node has put in force.
func (r *run) heard(img *image.Image) {
	if img.MetadataOffset <= r.newest.MetadataOffset {
		return
	}
	before := r.newest
	if r.newest = img; r.onImage != nil {
		r.onImage(before, img)
	}
	for t := range img.EachTopic {
		for i := range t.EachPartition {
			r.checkCandidates(protocol.TopicPartition{Topic: t.ID, Partition: i})
		}
	}
}

// kept reports whether all that was committed in a partition is promised to be there, after the faults so far.
func (r *run) kept(key protocol.TopicPartition, v *partition.View) bool {
	if v.Config.Durability == protocol.DurabilityDisk {
		return !r.damage.of(key)
	}
	t := r.topic(key)
	return t != nil && !r.mayLose(t) && !r.damage.of(key)
}

// checkCandidates holds that whoever could be elected has all that is committed (I-COMMIT, I-ELR), with durability=disk on its disk (I-HWDUR). Replicas
// hear of decisions before images show them; what happened under a later decision than the known one says nothing.
func (r *run) checkCandidates(key protocol.TopicPartition) {
	p, c := r.decided(key), r.committed[key]
	if p == nil || p.Leader == protocol.NoNode || c.under > p.PartitionEpoch {
		return
	}
	for _, set := range [...][]protocol.NodeID{p.ISR, p.ELR()} {
		for _, id := range set {
			n := r.nodes[id-1]
			v := n.view(key)
			if v == nil || v.PartitionEpoch > p.PartitionEpoch {
				continue
			}
			has := v.LogEndOffset
			if v.Config.Durability == protocol.DurabilityDisk && n.life.process.Life == 1 && !n.life.troubled() { // a log that was opened again does not know what is flushed
				has = v.FlushedOffset
			}
			if has < c.end && r.kept(key, v) {
				r.world.Fail("step: node %d could lead %v (in sync %v, eligible %v, partition epoch %d) and has %d of %d that are committed", id, key, p.ISR, p.ELR(),
					p.PartitionEpoch, has, c.end)
			}
		}
	}
}

// checkMatch holds that replicas which call a record committed mean the same one (I-MATCH, I-HWLOCAL): an epoch has one leader, who gives an offset once.
func (r *run) checkMatch(key protocol.TopicPartition, n protocol.NodeID, v *partition.View) {
	if v.Log == nil || v.HighWatermark == v.LocalStartOffset() {
		return
	}
	if r.plan.Rot > 0 && n == 1 && !v.InSync && !v.Leader {
		return // it may have taken a rotten epoch from the tail of its log; it serves nobody until its leader has had that cut off
	}
	at, epoch := position{key, v.HighWatermark}, v.Log.Epochs().At(v.HighWatermark-1)
	if other, known := r.epochs[at]; !known {
		r.epochs[at] = epoch
	} else if other != epoch && r.kept(key, v) && !v.Config.OnlyCompacts() { // who copies a gap does not know its epochs
		r.world.Fail("step: %v: the committed record %d is of epoch %d on node %d, and was of epoch %d", key, at.end-1, epoch, n, other)
	}
}

// straggler describes a replica that is not where its leader is; empty if there is none (L-CATCHUP).
func (r *run) straggler() string {
	for t := range r.newest.EachTopic {
		for i, p := range t.EachPartition {
			key := protocol.TopicPartition{Topic: t.ID, Partition: i}
			if r.damage.of(key) || p.Leader == protocol.NoNode {
				continue
			}
			leader := r.nodes[p.Leader-1].view(key)
			for _, id := range p.Replicas {
				switch v := r.nodes[id-1].view(key); {
				case v == nil || leader == nil:
					return fmt.Sprintf("%v is offline on node %d or on its leader %d", key, id, p.Leader)
				case !slices.Contains(p.ISR, id) || p.Moving() || v.HighWatermark != leader.LogEndOffset:
					return fmt.Sprintf("%v ends at %d on its leader %d; node %d has %d, of which %d are committed; in sync are %v of %v", key, leader.LogEndOffset, p.Leader,
						id, v.LogEndOffset, v.HighWatermark, p.ISR, p.Replicas)
				}
			}
		}
	}
	return ""
}

// compareReplicas holds, when all have caught up, that they have the same batches (I-MATCH): clients read only one of them. Compaction and retention take
// their own time on each.
func (r *run) compareReplicas() {
	for _, t := range r.stage.Topics() {
		for i := range t.Partitions {
			key := protocol.TopicPartition{Topic: t.ID, Partition: i}
			if p := r.decided(key); p != nil && len(p.Replicas) > 1 && p.Leader != protocol.NoNode && !t.Compacted && !r.damage.of(key) {
				r.compare(key, p.Replicas)
			}
		}
	}
}

func (r *run) compare(key protocol.TopicPartition, replicas []protocol.NodeID) {
	from, sums := int64(0), map[uint64][]protocol.NodeID{}
	for _, id := range replicas {
		from = max(from, r.nodes[id-1].view(key).LocalStartOffset())
	}
	for _, id := range replicas {
		v, sum := r.nodes[id-1].view(key), xxhash.New()
		switch err := v.Log.EachBatch(from, v.LogEndOffset, nil, func(b record.Batch) error { _, err := sum.Write(b); return err }); {
		case err == nil:
			sums[sum.Sum64()] = append(sums[sum.Sum64()], id)
		case r.plan.Rot == 0 || id != 1: // there it is found now, and repaired
			r.world.Fail("drain: %v cannot be read on node %d: %v", key, id, err)
		}
	}
	if len(sums) > 1 {
		r.world.Fail("drain: the replicas of %v differ from offset %d on; by their sums: %v", key, from, sums)
	}
}
