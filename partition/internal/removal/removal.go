// Package removal decides whether records may leave a disk. It is pure.
//
// Deletion needs proof: that the topic's deletion is recorded, that the records lie below the log start offset, that
// they were never committed, that another copy has them, or that an operator has given them up. Without proof they are
// set aside. Every caller that removes records passes its Evidence to Decide; simulations/tidy lists those callers.
//
// # Seals
//
// After an election that did not hear every replica (PossibleLossEpoch), a returning replica's extra records are
// reported: the others may have been restored from snapshots, and nothing on their disks would show it. The report is
// left out only if the returning replica itself proves that nobody acknowledged the records. It needs two facts.
//
// The first is a replica.Seal: as the leader of epoch E, this replica acknowledged and committed nothing at or above
// offset S, and the tail is of epoch E and begins at or above S. A leader stops acknowledging and committing before it
// writes a seal. While the file may exist, the replica acknowledges and commits nothing as a leader, and confirms
// nothing as a follower. It continues only after the removal is durable. So a seal that a start finds is still true.
//
// The second is MemberAtLoss: the replica was in the ISR or the ELR, and verified, until that election. Every commit by
// another leader needs the confirmation of each ISR member, and there is none while the ELR has members. By the seal,
// this replica has confirmed nothing since E. So no later leader committed the tail either, nor acknowledged a retry of
// it with acks=all. The proof assumes nothing about the other replicas' logs. It does trust the metadata, so it is not
// used after an unclean election, a rebuilt quorum or a detected rollback. The records are still kept as a Spare.
//
// A leader that loses power at the same instant as its followers has no seal. Its disk is then the same as if they had
// confirmed the tail and were later restored, so that tail is reported. The report ends by itself only if the producers
// have sent every batch of it again (Retries).
package removal

import (
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Verdict says what becomes of records.
type Verdict uint8

const (
	// Delete them.
	Delete Verdict = iota
	// Spare sets them aside as a precaution, within log.set.aside.bytes and unless the disk is full. They are not
	// needed, as far as the cluster knows.
	Spare
	// Compare sets them aside until a comparison with the leader's log gives another verdict.
	Compare
	// Report sets them aside until an operator exports or discards them. They may have been acknowledged.
	Report
	// Refuse leaves them where they are.
	Refuse
)

// Evidence is what is known about records that are to leave.
type Evidence interface{ verdict() Verdict }

// Decide returns the verdict for the evidence.
func Decide(e Evidence) Verdict {
	v := e.verdict()
	if (v == Compare || v == Report) && mutation.Is(mutation.DeleteUnproven) {
		return Delete
	}
	return v
}

// Replica is a log, or its part from a corrupt batch on, that a broker no longer serves.
type Replica struct {
	TopicDeleted bool
}

func (r Replica) verdict() Verdict {
	if r.TopicDeleted {
		return Delete
	}
	return Compare
}

// Expiry is the part of a log below a new start offset, set by retention, DeleteRecords or the leader.
type Expiry struct{ Before, HighWatermark int64 }

func (e Expiry) verdict() Verdict { return deleteIf(e.Before <= e.HighWatermark) }

// Ordered is the tail of a mirror topic that the metadata orders every replica to truncate. It was acknowledged.
type Ordered struct{}

func (Ordered) verdict() Verdict { return Report }

// Overtaken is the log of a new leader that the object store is ahead of. The store has its records below Common.
type Overtaken struct{ Common, End int64 }

func (o Overtaken) verdict() Verdict {
	if o.Common < o.End {
		return Report
	}
	return Delete
}

// Bypassed is the log of a follower that restarts where the files of a tiered leader begin. The records in between are
// not deleted but remote, and the object store may have others at their offsets.
type Bypassed struct {
	// RemoteStart is the leader's start offset for clients.
	RemoteStart, Start, End int64
	// AgreedEpoch is the last epoch whose leader is known to have had this log. SuspectEpoch is as in Comparison.
	AgreedEpoch, SuspectEpoch protocol.LeaderEpoch
}

func (b Bypassed) verdict() Verdict {
	if max(b.RemoteStart, b.Start) < b.End && b.SuspectEpoch > max(0, b.AgreedEpoch) {
		return Compare
	}
	return Delete
}

// Moved is a log whose copy in another log directory of the broker takes over.
type Moved struct{ Bytes, CopiedBytes int64 }

func (m Moved) verdict() Verdict { return deleteIf(m.Bytes == m.CopiedBytes) }

// Surplus is a set-aside copy beyond log.set.aside.bytes, of a deleted topic, or that an operator discards.
type Surplus struct {
	// Held says that its verdict is Compare or Report.
	Held                    bool
	TopicDeleted, Discarded bool
}

func (s Surplus) verdict() Verdict { return deleteIf(!s.Held || s.TopicDeleted || s.Discarded) }

func deleteIf(proven bool) Verdict {
	if proven {
		return Delete
	}
	return Refuse
}

// Match is the result of comparing one batch with the leader's at the same offset.
type Match uint8

const (
	// NotCompared means that the leader has deleted the batch or may have compacted it.
	NotCompared Match = iota
	// Same means equal offsets, leader epoch and CRC.
	Same
	// Different means that a leader epoch was used twice, so equal epochs prove nothing.
	Different
)

// Comparison is a set-aside copy beside the log of the partition's leader. Invariant: Common <= End.
type Comparison struct {
	// Reported says that the verdict was Report before. Corrupt says that the copy comes from the repair of a log.
	Reported, Corrupt bool
	// Common is where the copy leaves the leader's log, by offsets and leader epochs. Match is for the batch before it.
	Common, End int64
	Match       Match
	// TailEpoch is the leader epoch of the copy's batch at Common.
	TailEpoch protocol.LeaderEpoch
	// SuspectEpoch is the last leader epoch whose leader may have lacked committed records.
	SuspectEpoch protocol.LeaderEpoch
	// HighWatermark is the leader's.
	HighWatermark int64
}

func (c Comparison) verdict() Verdict {
	invariant.Check(c.Common <= c.End, "a copy that ends at %d matches the leader up to %d", c.End, c.Common)
	held := c.Common == c.End
	switch {
	case c.Match == Different, !held && c.SuspectEpoch > c.TailEpoch:
		return Report
	case c.Reported && (!held || c.Match != Same || c.HighWatermark < c.End):
		return Report // also after retention has passed its offsets
	case c.HighWatermark < c.Common:
		return Compare
	case !held || c.Corrupt:
		return Spare // every leader since had all committed records, so the tail is none of them
	}
	return Delete
}
