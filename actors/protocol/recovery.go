package protocol

import "github.com/troupe-broker/troupe/actors"

// RecoveryEpochGap is added to the leader epoch when logs are compared without some replica. If a restored voter has
// rolled the metadata back, that replica may have records of the next epochs, and reusing one would hide that the logs
// diverge. The gap also tells the replica that it was left out.
const RecoveryEpochGap LeaderEpoch = 1000

// DescribeReplicaLogs is the controller's request for the state of a broker's logs before an election. It goes to
// ReplicasRouter. Source: GetReplicaLogInfo of KIP-966.
type DescribeReplicaLogs struct {
	Head
	Partitions []TopicPartition
}

// Refused implements actors.Refusable.
func (m *DescribeReplicaLogs) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &ReplicaLogsDescribed{Answer: Answer{m.ID}}
}

// ReplicaLogsDescribed is the response to DescribeReplicaLogs. Logs that the broker has not opened yet are left out.
type ReplicaLogsDescribed struct {
	Answer
	Incarnation [16]byte
	Logs        []ReplicaLog
}

// ReplicaLog is the state of one replica's log. Invariant: Start <= HighWatermark <= End.
type ReplicaLog struct {
	Partition TopicPartition
	// Offline says that the log cannot be used. A corrupt one still reports its high watermark and last epoch.
	Offline bool
	// LeaderEpoch is the newest epoch that the replica knows. It fetches from no earlier leader.
	LeaderEpoch LeaderEpoch
	// HighWatermark is a lower bound: after a crash it comes from the last checkpoint.
	Start, HighWatermark, End int64
	// Epochs are those of the records in the log, oldest first.
	Epochs []EpochStart
	// Conflict says that the replica has refused to truncate committed records for its last leader.
	Conflict bool
}

// EpochStart is the first offset of a leader epoch in a log.
type EpochStart struct {
	Epoch  LeaderEpoch
	Offset int64
}

// EpochBefore returns the leader epoch of the record before an offset, or NoLeaderEpoch.
func (l *ReplicaLog) EpochBefore(offset int64) LeaderEpoch {
	epoch := NoLeaderEpoch
	for _, e := range l.Epochs {
		if e.Offset < offset {
			epoch = e.Epoch
		}
	}
	return epoch
}

// RecoveryTermGap is the least number of Raft terms that an election skips if the voters may have been rolled back.
const RecoveryTermGap = 100

// SkipIDs returns last plus a random gap of least to least+spread, for a counter that may have been rolled back. Near
// limit the gap shrinks, so that skipping alone does not exhaust the counter.
func SkipIDs(last, limit, least, spread int64, random uint64) int64 {
	room := (limit - last) / 1024
	return last + max(1, min(least, room)) + int64(random%uint64(max(1, min(spread, room))))
}

// MetadataPosition identifies a committed metadata change, also across a rollback. See image.Image.Includes.
type MetadataPosition struct {
	Term    uint64 // counts the controllers
	ID      uint64 // of that controller's term; random, and 0 for no position
	Changes int64  // entries with records since the first of the term
}

// MetadataSeen describes the latest committed metadata that a broker has seen.
type MetadataSeen struct {
	Position       MetadataPosition
	NextProducerID ProducerID
	LeaderEpoch    LeaderEpoch // the highest of any partition
}
