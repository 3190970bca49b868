package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// HandoverTimeout is how long the controller waits for InSyncChange.HandedOver before it changes the leader anyway.
const HandoverTimeout = 1500 * time.Millisecond

// HandoverMax bounds how long progress extends a handover. It is below the clients' default request timeout.
const HandoverMax = 20 * time.Second

// AlterPartitions is the leader of partitions asking the controller for other in-sync sets (KIP-497). What comes of it comes as metadata; the answer
// says which of them were refused, so that the leader asks for something else.
type AlterPartitions struct {
	Head
	Node        NodeID // the leader, but for what it is Unfit for
	Incarnation [16]byte
	Partitions  []InSyncChange
}

// InSyncChange asks for one partition. It counts if the leader led the partition as it says, and if nothing was decided since.
type InSyncChange struct {
	Partition      TopicPartition
	LeaderEpoch    LeaderEpoch
	PartitionEpoch PartitionEpoch
	ISR            []InSyncReplica
	// Unfit: Node, leader or not, cannot read all of its log, or has no room to write on. It is to count for nothing, in a new leader epoch, so that it can
	// cut off what is damaged, and follow. ISR and PartitionEpoch say nothing then. Refused with EligibleLeadersNotAvailable if nobody else is live and has all
	// that is committed.
	Unfit bool
	// Conflict, with Unfit, says that the leader is the unfit one: it lacks records below the high watermark of Node.
	Conflict bool
	// Retained, with Unfit, says that the log is offline after an I/O error and stays as it is.
	Retained bool
	// HandedOver says that the successor named at PartitionEpoch has the leader's whole log, so that the pending
	// handover can end. ISR is empty.
	HandedOver bool
	// CatchingUp says instead that the successor is behind but advancing, which restarts HandoverTimeout.
	CatchingUp bool
}

// InSyncReplica is a member of an in-sync set, in the life that the leader knows it by: one that has started anew since may have lost records
// (KIP-903).
type InSyncReplica struct {
	Node        NodeID
	Incarnation [16]byte
}

// Refused implements actors.Refusable.
func (m *AlterPartitions) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *AlterPartitions) FailedWith(f Fault) (actors.PID, any) {
	out := &PartitionsAltered{Answer: Answer{m.ID}}
	for _, p := range m.Partitions {
		out.Partitions = append(out.Partitions, PartitionFault{p.Partition, f})
	}
	return m.ReplyTo, out
}

// PartitionsAltered answers AlterPartitions: one row a partition, in the order asked.
type PartitionsAltered struct {
	Answer
	Partitions []PartitionFault
}

// Misdirected implements ControllerAnswer.
func (m *PartitionsAltered) Misdirected() bool {
	return len(m.Partitions) > 0 && m.Partitions[0].Fault.Code == NotController
}
