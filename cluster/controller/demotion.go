package controller

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// redundancyMin is the least number of replicas that an ISR keeps when a running one is taken out.
const redundancyMin = 2

// SetDemotions returns the records that make the image's demotions the wanted ones. Demote then carries them out.
func SetDemotions(img *image.Image, wanted []protocol.Demotion) (out []image.Record) {
	present := img.Demotions()
	for _, d := range present {
		if !slices.ContainsFunc(wanted, func(w protocol.Demotion) bool { return w.Node == d.Node }) {
			out = append(out, image.RestorationNote(d.Node))
		}
	}
	for _, d := range wanted {
		_, registered := img.Node(d.Node)
		if registered && !slices.Contains(present, d) {
			out = append(out, image.DemotionNote(d))
		}
	}
	return out
}

// Avoided returns the brokers that are demoted or in maintenance.
func Avoided(img *image.Image) (out []protocol.NodeID) {
	for _, n := range img.Nodes() {
		if img.Avoided(n.ID) {
			out = append(out, n.ID)
		}
	}
	return out
}

// Demote moves the leadership of at most most partitions from brokers that are demoted or in maintenance to other ISR
// members, and removes the Excluded replicas from their ISRs. The preferred leaders stay as they are. Call it again
// when the image has changed.
func Demote(img *image.Image, now Now, most int) (out []image.Record) {
	e := newElectorate(img, &now)
	if len(e.avoided) == 0 {
		return nil
	}
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			if len(out) == most {
				return out
			}
			if !slices.Contains(e.avoided, p.Leader) && len(without(p.ISR, e.leavers...)) == len(p.ISR) {
				continue
			}
			change := e.open(t, i, p).demote()
			if change != nil {
				out = append(out, change)
			}
		}
	}
	return out
}

// demote returns the change that Demote makes to one partition, or nil.
func (b *ballot) demote() image.Record {
	if b.Leader == protocol.NoNode {
		return nil
	}
	if slices.Contains(b.avoided, b.Leader) {
		b.replaceAvoidedLeader()
	}
	b.removeExcluded()
	if b.Leader == b.was.Leader && len(b.ISR) == len(b.was.ISR) {
		return nil
	}
	return b.close()
}

// removeExcluded takes the Excluded followers out of the ISR.
func (b *ballot) removeExcluded() {
	// After a power loss, brokers look live until their sessions expire. They cannot stand in for a running one.
	running := where(b.among(b.ISR), b.heard)
	leaving := without(excluded(b.was, running, b.settings, b.leavers), b.Leader)
	b.ISR = without(b.ISR, leaving...)
}

// replaceAvoidedLeader elects an ISR member that is not avoided. Any replica is better than a stalled leader. Behind a
// broken link that may already have dropped its followers; nothing was committed since, so a member of the ELR will do.
func (b *ballot) replaceAvoidedLeader() {
	successors := b.among(without(b.ISR, b.avoided...))
	stalled := slices.Contains(b.stalled, b.Leader)
	if len(successors) == 0 && stalled {
		successors = b.among(without(b.ISR, b.stalled...))
	}
	if len(successors) > 0 {
		b.Leader = successors[max(0, slices.IndexFunc(successors, b.heard))]
	} else if stalled {
		b.promote(where(b.among(without(b.whole, b.stalled...)), b.heard))
	}
}

// Stalled returns the brokers that are demoted for a stall.
func Stalled(img *image.Image) (out []protocol.NodeID) {
	for _, d := range img.Demotions() {
		if d.Kind.Stalls() {
			out = append(out, d.Node)
		}
	}
	return out
}

// Excluded returns the replicas that stay out of a partition's ISR although they may have caught up: those of the
// leavers (image.ISRLeavers), as long as the others satisfy min.insync.replicas and are at least two.
func Excluded(p *image.Partition, settings *protocol.LogConfig, leavers []protocol.NodeID) []protocol.NodeID {
	return excluded(p, p.ISR, settings, leavers)
}

func excluded(
	p *image.Partition, members []protocol.NodeID, settings *protocol.LogConfig, leavers []protocol.NodeID,
) []protocol.NodeID {
	if len(leavers) == 0 {
		return nil
	}
	needed := max(redundancyMin, settings.MinISR(p.Replicas, p.Adding()))
	if len(without(members, leavers...)) < needed && !mutation.Is(mutation.DemoteBelowMinISR) {
		return nil
	}
	candidates := p.Replicas
	if p.Moving() { // a reassignment ends only when all replicas that stay are in the ISR
		candidates = p.Removing()
	}
	return where(candidates, func(id protocol.NodeID) bool { return slices.Contains(leavers, id) })
}
