package cleaner

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/compaction"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/partition/storage"
)

// BeginRound asks a partition what a round of compaction up to about the offset upTo may do; answered by RoundBegun.
type BeginRound struct {
	protocol.Head
	Partition protocol.TopicPartition
	UpTo      int64
	// Roll has the active segment closed first. The round may then reach the end of the log.
	Roll bool
}

// Refused answers for a partition that is gone.
func (m *BeginRound) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &RoundBegun{
		Answer: protocol.Answer{ID: m.ID}, Fault: protocol.Fault{Code: protocol.NotLeaderOrFollower},
	}
}

// RoundBegun is the response to BeginRound.
type RoundBegun struct {
	protocol.Answer
	protocol.Fault
	View      *storage.View
	Config    *protocol.LogConfig
	Bounds    compaction.Bounds
	Producers []producer.Last
	// ReplicaLags and Held are those of compaction.Options.
	ReplicaLags bool
	Held        func(next, horizon int64) bool
}

// ReplaceSegments hands a rewritten segment to the partition; answered by SegmentsReplaced when it is in place on
// the disk.
type ReplaceSegments struct {
	protocol.Head
	Partition   protocol.TopicPartition
	Replacement *storage.Replacement
	// End is the offset below which the round changes anything: the producers are known from a snapshot at or above it
	// first.
	End   int64
	Taken bool // it is in the log
}

// Refused answers for a partition that is gone.
func (m *ReplaceSegments) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Answer(protocol.Fault{Code: protocol.NotLeaderOrFollower})
}

// Answer builds the response.
func (m *ReplaceSegments) Answer(f protocol.Fault) *SegmentsReplaced {
	return &SegmentsReplaced{Answer: protocol.Answer{ID: m.ID}, Fault: f, Replacement: m.Replacement, Taken: m.Taken}
}

// SegmentsReplaced gives the replacement back with a fault, unless it was taken before.
type SegmentsReplaced struct {
	protocol.Answer
	protocol.Fault
	Replacement *storage.Replacement
	Taken       bool
}
