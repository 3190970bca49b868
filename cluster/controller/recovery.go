package controller

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Survey is what the live replicas of a leaderless partition have reported in its current leader epoch.
type Survey struct {
	Logs map[protocol.NodeID]*protocol.ReplicaLog
	// Expired says that leader.recovery.timeout.ms has passed since the first request.
	Expired bool
}

// AwaitsLogs reports whether a command is an unclean election for which a live replica has yet to report its log.
func AwaitsLogs(img *image.Image, now Now, command any) (awaits bool) {
	c, ok := command.(*protocol.ElectLeaders)
	if !ok || !c.Unclean {
		return false
	}
	e := newElectorate(img, &now)
	for _, at := range c.Partitions {
		t, ok := img.Topic(at.Topic)
		if !ok || e.logs == nil {
			continue
		}
		if p, ok := t.Partition(at.Partition); ok && img.Leader(p) == protocol.NoNode {
			s := e.open(t, at.Partition, p).survey()
			awaits = awaits || !s.Expired && len(s.Logs) < len(e.liveOf(p.Replicas))
		}
	}
	return awaits
}

// survey returns the reports of the replicas that are live.
func (b *ballot) survey() Survey {
	all := b.logs(protocol.TopicPartition{Topic: b.Topic, Partition: b.Partition}, b.was)
	s := Survey{Logs: map[protocol.NodeID]*protocol.ReplicaLog{}, Expired: all.Expired}
	for _, id := range b.liveOf(b.Replicas) {
		if l := all.Logs[id]; l != nil {
			s.Logs[id] = l
		}
	}
	return s
}

// online returns those of some replicas that have reported a usable log.
func (s Survey) online(some []protocol.NodeID) []protocol.NodeID {
	return where(some, func(id protocol.NodeID) bool { return s.Logs[id] != nil && !s.Logs[id].Offline })
}

// longest returns the candidate with the highest last leader epoch, then log end. The first wins a tie.
func (s Survey) longest(candidates []protocol.NodeID) protocol.NodeID {
	return slices.MaxFunc(candidates, func(x, y protocol.NodeID) int {
		a, b := s.Logs[x], s.Logs[y]
		if a.Start == a.End || b.Start == b.End { // a log that retention emptied has no epoch
			return cmp.Compare(a.End, b.End)
		}
		return cmp.Or(cmp.Compare(a.EpochBefore(a.End), b.EpochBefore(b.End)), cmp.Compare(a.End, b.End))
	})
}

// suspect marks a restarted member of the ISR or ELR as unverified.
func (b *ballot) suspect(node protocol.NodeID) {
	if b.logs != nil && len(b.Replicas) > 1 && !mutation.Is(mutation.TrustRestarted) {
		b.Unverified = append(slices.Clone(b.Unverified), node)
	}
}

// awaitsRecovery reports whether the partition must be leaderless, given that no verified member of the ISR is live.
// Without a leader the logs stand still, so they can be compared.
func (b *ballot) awaitsRecovery() bool {
	return len(b.liveOf(b.Unverified)) > 0 || len(without(b.ISR, b.Unverified...)) == 0
}

// recover elects a leader by comparing logs, if no verified replica can lead and enough replicas have reported.
func (b *ballot) recover() {
	live := b.liveOf(b.Replicas)
	unverified, unclean := len(b.liveOf(b.Unverified)) > 0, b.settings.UncleanLeaderElection
	if b.logs == nil || len(live) == 0 || len(b.among(b.whole)) > 0 || !unverified && !unclean {
		return
	}
	if unverified && b.was.Leader != protocol.NoNode {
		return // this change deposes the leader first
	}
	s := b.survey()
	switch {
	case len(s.Logs) < len(live):
	case unverified && b.witnessed(s):
		// With durability=os a power loss may take committed records, so diverging logs need no operator.
		if !b.electComplete(s) && (unclean || b.settings.Durability == protocol.DurabilityOS) {
			b.electLongest(s)
		}
	case unclean && (!unverified || s.Expired):
		b.electAutomatically(s)
	}
}

// witnessed reports whether the reports include every committed record, even if one replica was rolled back. Each
// member of the ISR and ELR had them all, so two members suffice. The others are awaited until the timeout.
func (b *ballot) witnessed(s Survey) bool {
	expected := where(b.Replicas, b.registered)
	members := where(expected, func(id protocol.NodeID) bool { return slices.Contains(b.whole, id) })
	responded := where(members, func(id protocol.NodeID) bool { return s.Logs[id] != nil })
	required := min(2, len(members))
	if len(without(s.online(members), b.complete(s)...)) > 0 {
		required = len(members) // a broker was rolled back, and with it perhaps the metadata that names the members
	}
	// An offline replica that is no member has withdrawn, and waits for a leader to fetch from.
	all := len(s.Logs) >= len(expected) && len(s.online(members)) == len(members)
	return len(s.online(members)) > 0 && len(responded) >= required && (s.Expired || all)
}

// contains reports whether log a has the records of log other below end, apart from deleted ones.
func (b *ballot) contains(a, other *protocol.ReplicaLog, end int64) bool {
	if a.End < end || end <= max(a.Start, other.Start) {
		return a.End >= end
	}
	has, want := a.EpochBefore(end), other.EpochBefore(end)
	if has == want || !b.settings.Compact {
		return has == want
	}
	// A replica that has fetched a compacted range does not know the epochs that began inside it. That may be either.
	if has < want {
		return a.EpochBefore(a.End) >= want
	}
	return want == protocol.NoLeaderEpoch || other.EpochBefore(other.End) >= has
}

// covers reports whether log a has all that another knows to be committed, unless an unclean election gave that up.
func (b *ballot) covers(a, other *protocol.ReplicaLog) bool {
	givenUp := b.UncleanEpoch > max(0, other.EpochBefore(other.HighWatermark))
	if other.Offline { // its epochs are not known
		return givenUp || a.End >= other.HighWatermark
	}
	return givenUp || b.contains(a, other, other.HighWatermark)
}

// complete returns the replicas that have every record which any replica knows to be committed.
func (b *ballot) complete(s Survey) []protocol.NodeID {
	return where(s.online(b.Replicas), func(id protocol.NodeID) bool {
		return !slices.ContainsFunc(b.Replicas, func(o protocol.NodeID) bool {
			return s.Logs[o] != nil && !b.covers(s.Logs[id], s.Logs[o])
		})
	})
}

// electComplete elects a log that has every committed record. It reports false if there is none: the logs diverge.
//
// The highest epoch alone would be wrong. A leader commits records of earlier epochs without writing one of its own, so
// a replica outside the ISR can end with an uncommitted record of a later epoch than the last committed one.
func (b *ballot) electComplete(s Survey) bool {
	complete := b.complete(s)
	if len(complete) == 0 {
		return false
	}
	members := s.online(b.inOrder(b.whole))
	deficient := without(members, complete...)
	candidates := without(members, deficient...)
	if len(candidates) == 0 {
		candidates = complete
	} else { // a log that extends the best one competes if no second member vouches for that, or if it disputes it
		own := s.Logs[s.longest(candidates)]
		candidates = append(candidates, where(complete, func(id protocol.NodeID) bool {
			l := s.Logs[id]
			// A tiered log reports where its files begin, which says nothing about deleted records.
			revives := l.Start < own.Start && !b.settings.Remote.Enabled
			return (len(members) == 1 || l.Conflict) && b.contains(l, own, own.End) && !revives
		})...)
	}
	leader := s.longest(candidates)
	best := s.Logs[leader]
	b.install(s, leader)
	b.ISR = b.inOrder(append(where(without(members, deficient...), func(id protocol.NodeID) bool {
		return b.contains(s.Logs[id], best, best.End)
	}), leader))
	b.whole, b.Unverified = append(without(b.whole, deficient...), leader), without(b.Unverified, b.ISR...)
	disputes := func(id protocol.NodeID) bool { return s.Logs[id].Conflict }
	if len(deficient) == 0 && !best.Conflict && slices.ContainsFunc(s.online(b.Replicas), disputes) {
		b.UncleanEpoch = b.LeaderEpoch // nothing was missing after all, so the follower may truncate and fetch again
	}
	invariant.Sometimes("controller: logs are compared to elect a leader", true)
	return true
}

// electLongest holds an unclean election, and reports whether there was a candidate.
func (b *ballot) electLongest(s Survey) bool {
	candidates := s.online(b.Replicas)
	if len(candidates) == 0 {
		return false
	}
	if mutation.Is(mutation.UncleanByOrder) {
		candidates = candidates[:1]
	}
	b.install(s, s.longest(candidates))
	b.whole, b.Unverified, b.UncleanEpoch = nil, nil, b.LeaderEpoch
	return true
}

// install makes a replica the leader, in an epoch that no log has used.
func (b *ballot) install(s Survey, leader protocol.NodeID) {
	invariant.Check(b.live[leader] && !s.Logs[leader].Offline, "electing node %d, which cannot lead", leader)
	b.promote([]protocol.NodeID{leader})
	b.LeaderEpoch = b.was.LeaderEpoch + 1
	for _, l := range s.Logs {
		b.LeaderEpoch = max(b.LeaderEpoch, l.EpochBefore(l.End)+1)
	}
	if len(b.Unverified) > 0 && len(s.online(b.Replicas)) < len(b.Replicas) {
		b.LeaderEpoch += protocol.RecoveryEpochGap
	}
	b.RestartEpoch = b.LeaderEpoch
	if b.mayLose(s, s.Logs[leader]) && !mutation.Is(mutation.ElectionUnrecorded) {
		notePossibleLoss(b.PartitionChanged, b.was)
	}
}

// mayLose reports whether some replica may have acknowledged records that the elected log lacks. High watermarks do not
// decide that, because their checkpoints are late. The tail of an earlier epoch is harmless: a later leader has
// replaced it, and that election was recorded if it had to be.
func (b *ballot) mayLose(s Survey, elected *protocol.ReplicaLog) bool {
	return slices.ContainsFunc(b.Replicas, func(id protocol.NodeID) bool {
		l := s.Logs[id]
		return l == nil || l.Offline ||
			!b.contains(elected, l, l.End) && l.EpochBefore(l.End) >= elected.EpochBefore(elected.End)
	})
}

// conflict deposes a leader that lacks records which a follower knows to be committed. The ISR has agreed with that
// leader, so none of its members is trusted until the logs are compared.
func (d *decider) conflict(b *ballot, follower protocol.NodeID) protocol.Fault {
	if b.logs == nil || !b.live[follower] || b.Leader == protocol.NoNode {
		return fault(protocol.IneligibleReplica, "the logs cannot be compared now")
	}
	b.Unverified = b.whole
	d.add(b.close())
	return protocol.Fault{}
}

// where returns the nodes for which keep is true.
func where(nodes []protocol.NodeID, keep func(protocol.NodeID) bool) []protocol.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(id protocol.NodeID) bool { return !keep(id) })
}
