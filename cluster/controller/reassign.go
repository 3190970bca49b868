package controller

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// reassignPartitions has partitions be on other brokers, or stay where they were. Source: KIP-455, KIP-860;
// ReplicationControlManager.alterPartitionReassignments.
func (d *decider) reassignPartitions(c *protocol.ReassignPartitions) *protocol.PartitionsReassigned {
	out := &protocol.PartitionsReassigned{Answer: protocol.Answer{ID: c.ID}}
	e, done, asAssigned := newElectorate(d.img, &d.now), map[protocol.NamedPartition]bool{}, map[string]bool{}
	for i := range c.Partitions {
		r := &c.Partitions[i]
		row := protocol.PartitionResult{NamedPartition: r.NamedPartition}
		if done[r.NamedPartition] {
			row.Fault = fault(protocol.InvalidRequest, "Duplicate partition in the request.")
		} else {
			row.Fault = d.reassign(e, r, c.KeepFactor)
		}
		done[r.NamedPartition] = true
		if !row.Failed() && !asAssigned[r.Topic] && d.disregards(r) {
			t, _ := d.img.Topic(r.Topic)
			asAssigned[r.Topic] = true
			d.add(&image.ReplicasWanted{Topic: t.ID, Factor: image.AsAssigned})
		}
		out.Partitions = append(out.Partitions, row)
	}
	if len(d.records) > 0 {
		for _, id := range filling(d.img) { // somebody else says now where replicas are
			d.add(pending(id, false))
		}
	}
	return out
}

// disregards reports whether somebody chooses other replicas than the topic would be given. They would be changed again if that went on.
func (d *decider) disregards(r *protocol.Reassignment) bool {
	t, _ := d.img.Topic(r.Topic)
	n := wanted(t, d.defaults())
	return n > 0 && r.Pinning != protocol.Unpin && (r.Cancel || len(r.Replicas) != n)
}

func (d *decider) reassign(e *electorate, r *protocol.Reassignment, keepFactor bool) protocol.Fault {
	t, ok := d.img.Topic(r.Topic)
	if !ok {
		return fault(protocol.UnknownTopicOrPartition, "Unable to find a topic named "+r.Topic+".")
	}
	p, ok := t.Partition(r.Partition)
	if !ok {
		return fault(protocol.UnknownTopicOrPartition, fmt.Sprintf("Unable to find partition %s:%d.", r.Topic, r.Partition))
	}
	b := e.open(t, r.Partition, p)
	if r.Cancel {
		if !p.Moving() {
			return protocol.Fault{Code: protocol.NoReassignmentInProgress} // without words, as in Kafka
		}
		b.cancels = true
		if !b.clone().cancel() {
			return fault(protocol.InvalidReplicaAssignment, fmt.Sprintf("No original replica in the reassignment of %s:%d is online with all committed records: "+
				"an unclean leader election would be required.", r.Topic, r.Partition))
		}
	} else {
		if f := d.checkReplicas(r.Replicas, p.Replicas); f.Failed() {
			return f
		}
		if has := len(p.Replicas) - len(p.Removing()); keepFactor && has != len(r.Replicas) {
			return fault(protocol.InvalidReplicationFactor, fmt.Sprintf("The replication factor is changed from %d to %d", has, len(r.Replicas)))
		}
		tp := protocol.TopicPartition{Topic: t.ID, Partition: r.Partition}
		if f := d.checkSpace(tp, without(r.Replicas, p.Replicas...)); f.Failed() {
			return f
		}
		b.reassign(r.Replicas)
	}
	if r.Pinning != protocol.KeepPin {
		b.Pinned = r.Pinning != protocol.Unpin
	}
	if change := b.close(); change != nil {
		d.add(change)
	}
	return protocol.Fault{}
}

// reassign begins to have the partition on other brokers, in the place of a reassignment that is under way. Those that are to leave stay until all others are
// in sync. Who was being added and has all that is committed counts as one that was there: nobody must lose it by a change of mind.
func (b *ballot) reassign(target []protocol.NodeID) {
	there := without(b.Replicas, without(b.Adding, slices.Concat(b.ISR, b.was.ELR())...)...)
	b.Adding, b.Removing = without(target, there...), without(there, target...)
	slices.Sort(b.Adding)
	slices.Sort(b.Removing)
	b.Replicas = slices.Concat(target, b.Removing)
	b.ISR, b.cancels = b.inOrder(b.ISR), false
}

// cancel gives up those that are being added. It reports false if nobody else can lead.
func (b *ballot) cancel() bool {
	b.Replicas, b.ISR, b.whole = without(b.Replicas, b.Adding...), without(b.ISR, b.Adding...), without(b.whole, b.Adding...)
	b.Adding, b.Removing = nil, nil
	b.elect()
	return len(b.ISR) > 0
}

// finish ends a reassignment: those that are to leave do so when all others are in sync, and live.
func (b *ballot) finish() {
	stay := without(b.Replicas, b.Removing...)
	missing := len(without(stay, b.among(b.ISR)...))
	if b.Leader == protocol.NoNode || len(b.Adding)+len(b.Removing) == 0 || missing > 0 && !(mutation.Is(mutation.FinishEarly) && missing < len(stay)) {
		return
	}
	b.Replicas, b.ISR, b.Adding, b.Removing = stay, stay, nil, nil
}
