package controller

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A voter restored from a snapshot and a lagging voter are a majority without the latest entries. They cannot know
// that, and the counters in the metadata are then too low. So the controller skips producer IDs and leader epochs
// whenever a rollback is possible, and again when a returning node proves one. The gaps are random, because the lost
// controllers may have skipped from the same values.
const (
	producerIDGapMin, producerIDGapSpread = 1 << 32, 1 << 38
	epochGapSpread                        = 1 << 16
	tieredEpochGapSpread                  = 1 << 10
)

// Election is how a controller came to lead the metadata quorum.
type Election struct {
	// ID identifies the controller's term in the lineage. It is random; 0 keeps no lineage.
	ID       uint64
	RaftTerm uint64
	// PreviousTerm is the Raft term of the last entry before the election.
	PreviousTerm uint64
	// Unanimous says that the controller needed the vote of a restarted voter, and got those of all voters.
	Unanimous bool
	// Observers says that some nodes do not vote.
	Observers bool
}

// StartTerm returns the records with which a controller begins, or nil if img has them or is empty.
func StartTerm(img *image.Image, now Now, e Election) []image.Record {
	last := img.Term()
	if img.ClusterID == "" || e.ID == 0 || last.ID == e.ID {
		return nil
	}
	// Raft skips terms when it elects without some voter. That also shows if the winner failed before its first record.
	skipped := func(term uint64) bool { return last.ID != 0 && term >= last.RaftTerm+protocol.RecoveryTermGap }
	unheard := skipped(e.PreviousTerm) || skipped(e.RaftTerm) && !e.Unanimous
	restarted := e.Unanimous && len(img.Nodes()) > 1
	records := []image.Record{&image.TermStarted{
		MetadataPosition: protocol.MetadataPosition{Term: last.Term + 1, ID: e.ID},
		RaftTerm:         e.RaftTerm, Discontinuous: last.Discontinuous || unheard,
		Restarted: last.Restarted || restarted,
	}}
	// Even if all voters took part, all may have been restored. Only an observer can then have later records.
	if unheard || e.Unanimous && e.Observers {
		records = append(records, skipAllEpochs(img, &now, unheard)...)
	} else if e.Unanimous {
		if t, ok := img.Topic(protocol.SchemasTopic); ok && restarted { // clients still have the later schema IDs
			records = append(records, skipTopicEpochs(img, t, now.Rand(), 0, false)...)
		}
		records = append(records, skipTieredEpochs(img, &now, e.ID)...)
	}
	invariant.Sometimes("controller: a term begins without some voter's log", unheard)
	return records
}

// ProducerIDFloor returns the value of Now.ProducerIDFloor for a controller that takes over img.
func ProducerIDFloor(img *image.Image, random uint64) protocol.ProducerID {
	if img.ClusterID == "" || mutation.Is(mutation.IDsNotSkipped) {
		return 0
	}
	next := int64(img.NextProducerID)
	return protocol.ProducerID(protocol.SkipIDs(next, math.MaxInt64, producerIDGapMin, producerIDGapSpread, random))
}

// skipAllEpochs is skipEpochs at the start of a term.
func skipAllEpochs(img *image.Image, now *Now, possibleLoss bool) (out []image.Record) {
	if !tracksForks(img, now) {
		return skipEpochs(img, now, 0, possibleLoss)
	}
	used, random := highestTierableEpoch(img), now.Rand()
	for t := range img.EachTopic {
		out = append(out, skipTopicEpochs(img, t, random, used, possibleLoss)...)
	}
	return append(out, noteFork(img, distantEpoch(used, random)))
}

// skipEpochs moves every partition to a leader epoch far above its own and above used.
func skipEpochs(img *image.Image, now *Now, used protocol.LeaderEpoch, possibleLoss bool) (out []image.Record) {
	random := now.Rand()
	for t := range img.EachTopic {
		out = append(out, skipTopicEpochs(img, t, random, used, possibleLoss)...)
	}
	return out
}

func skipTopicEpochs(
	img *image.Image, t *image.Topic, random uint64, used protocol.LeaderEpoch, possibleLoss bool,
) (out []image.Record) {
	for i, p := range t.EachPartition {
		change := skipTo(t.ID, i, p, distantEpoch(max(p.LeaderEpoch, used), random))
		if possibleLoss {
			notePossibleLoss(change, p)
		}
		out = append(out, change)
	}
	return out
}

// notePossibleLoss records that the leader of the change's epoch may lack acknowledged records.
func notePossibleLoss(change *image.PartitionChanged, was *image.Partition) {
	change.PossibleLossEpoch = change.LeaderEpoch
	change.MembersAtLoss = without(slices.Concat(was.ISR, was.ELR()), was.Unverified()...)
}

// skipTieredEpochs makes it unlikely that a restored cluster and its original upload different records with the same
// leader epoch. That includes the topics which either may turn into tiered ones later. The gap is small, because every
// restart of the quorum adds one. The fork epoch also tells their records apart if it happens.
func skipTieredEpochs(img *image.Image, now *Now, termID uint64) (out []image.Record) {
	if tracksForks(img, now) {
		const half = int64(protocol.RecoveryEpochGap / 2)
		epoch := protocol.SkipIDs(int64(highestTierableEpoch(img)), math.MaxInt32, half, half, termID)
		return skipToForkEpoch(img, protocol.LeaderEpoch(epoch))
	}
	for t := range img.EachTopic {
		if !config.IsTiered(t.Config) {
			continue
		}
		random := now.Rand()
		for i, p := range t.EachPartition {
			epoch := protocol.SkipIDs(int64(p.LeaderEpoch), math.MaxInt32, 1, tieredEpochGapSpread, random)
			out = append(out, skipTo(t.ID, i, p, protocol.LeaderEpoch(epoch)))
		}
	}
	return out
}

// distantEpoch returns a leader epoch far above used.
func distantEpoch(used protocol.LeaderEpoch, random uint64) protocol.LeaderEpoch {
	return protocol.LeaderEpoch(
		protocol.SkipIDs(int64(used), math.MaxInt32, int64(protocol.RecoveryEpochGap), epochGapSpread, random))
}

// skipTo moves a partition to a later leader epoch with the same leader.
func skipTo(id protocol.TopicID, number int32, p *image.Partition, epoch protocol.LeaderEpoch) *image.PartitionChanged {
	change := changeOf(id, number, p)
	change.LeaderEpoch, change.RestartEpoch = epoch, epoch
	return change
}

func rolledBack(img *image.Image, r *protocol.Registration) bool {
	return img.ClusterID != "" && !img.Includes(r.Seen.Position) && !mutation.Is(mutation.RollbackUnnoticed)
}

// detectRollback returns the records that follow if a registering broker has seen a committed entry that img lacks.
func detectRollback(img *image.Image, now *Now, r *protocol.Registration) []image.Record {
	if !rolledBack(img, r) {
		return nil
	}
	invariant.Sometimes("controller: a metadata rollback is detected", true)
	// The broker may lack the last lost entries too, so the counters skip beyond what it has seen.
	next := protocol.SkipIDs(int64(max(img.NextProducerID, r.Seen.NextProducerID)), math.MaxInt64,
		producerIDGapMin, producerIDGapSpread, now.Rand())
	return append(skipEpochs(img, now, r.Seen.LeaderEpoch, true),
		&image.ProducerIDsReserved{Node: protocol.NoNode, First: img.NextProducerID, Next: protocol.ProducerID(next)},
		&image.LineageBroken{},
		&image.ConfigChanged{
			Resource: protocol.ResourceBroker, Key: config.RollbackDetected,
			Value: fmt.Sprintf("by node %d at %s", r.Node, now.Wall.UTC().Format(time.RFC3339)),
		})
}
