package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
)

// Produce asks the leader of a partition to append one v2 record batch.
type Produce struct {
	Head
	Partition TopicPartition
	// LeaderEpoch is checked if it is not NoLeaderEpoch.
	LeaderEpoch LeaderEpoch
	Acks        int16 // 0, 1 or -1 (all)
	// Deadline on the monotonic clock after which the ack is given up (REQUEST_TIMED_OUT); the records may still commit.
	Deadline time.Duration `wire:"left"`
	// TransactionalID as sent; empty means none.
	TransactionalID string
	// Batch is one whole v2 batch whose CRC, lengths and record framing were checked by the sender (record.Validate). The
	// partition patches base offset, leader epoch and (log append time) timestamps in place. Valid until Release.
	Batch []byte
	// Internal marks appends of our own coordinators: control batches allowed, size limit not applied.
	Internal bool
	// Release gives Batch back to its pool. The partition calls it exactly once, when the bytes are in the log file or were
	// refused. Nil means nothing to release.
	Release Releaser `wire:"-"`
	// TransactionVersion of a transactional batch is 2 if its producer leaves it to the partition to add itself to the transaction
	// (Produce v12+, KIP-890), else the partition only asks whether it was added. Of a marker it is that of the transaction it ends: from
	// 2 on the marker's epoch must be newer than that of the records (KIP-1228).
	TransactionVersion int16
	// Beside are all partitions that the same request writes to in the same transaction of version 2, this one among them: whoever adds
	// this one adds them all, by one record instead of one for each. Shared between the messages of the request; nil for this one alone.
	Beside []NamedPartition
	// Behind says that the producer's batch with sequence 0, or one that was refused, came before this one and had no
	// success yet: a partition that does not know the producer never got it, and takes nothing else before it.
	Behind bool
	// Mirrored says that Batch has one or more whole batches of a log in another cluster, which follow what ends at After there (partition.AdmitMirrored). They keep
	// their offsets. It comes from a connection to the leader itself, never by way of another node.
	Mirrored bool  `wire:"-"`
	After    int64 `wire:"-"`
	// Conditional has the batch refused with OffsetOutOfRange unless the log ends at After. It is for local senders.
	Conditional bool `wire:"-"`
	// Remirrored is partition.Remirrored of a mirrored Batch.
	Remirrored []int64 `wire:"-"`
	// Reserved says that the sender bounds the memory of Batch, and stops reading at that bound. A full mailbox then
	// takes the message. It is for local senders.
	Reserved bool `wire:"-"`
	// AppendAt, if set, has the batch refused with OffsetOutOfRange unless the log ends there. A former leader sets it
	// on the batches that it forwards.
	AppendAt *int64
	// Churning says that this is the first batch of a producer whose client has started very many. It does not get the
	// reserve of a partition that is at its limit of producers. It is for local senders.
	Churning bool `wire:"-"`
}

// IsReserved implements actors.Reservable.
func (m *Produce) IsReserved() bool { return m.Reserved }

// FaultListener is a Releaser that wants to know why its batch was not appended, even with acks=0.
type FaultListener interface {
	// NotAppended is called before Release.
	NotAppended(Fault)
}

// Releaser returns a buffer to its owner. It is an interface, not a func, so that handing one on allocates nothing.
type Releaser interface{ Release() }

// Borrower is a message from another process that gives back the buffer which it came in, when its records are in a log.
type Borrower interface {
	// Borrow takes over the caller's reference.
	Borrow(*buffer.Buffer)
}

// Borrow implements Borrower.
func (m *Produce) Borrow(b *buffer.Buffer) { m.Release = b }

// Size is what the message weighs in a mailbox.
func (m *Produce) Size() int {
	if m.Reserved {
		return 0
	}
	return len(m.Batch)
}

// Refused answers for a partition that cannot.
func (m *Produce) Refused(why actors.Refusal) (actors.PID, any) {
	if l, ok := m.Release.(FaultListener); ok {
		l.NotAppended(Fault{Code: codeOf(why)})
	}
	if m.Release != nil {
		m.Release.Release()
	}
	return m.ReplyTo, &Produced{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}, BaseOffset: -1, LogAppendTime: -1, LogStartOffset: -1}
}

// Produced answers Produce. On failure BaseOffset is -1, never zero.
type Produced struct {
	Answer
	Fault
	BaseOffset     int64
	LogAppendTime  int64 // milliseconds; -1 under create time
	LogStartOffset int64
	LeaderEpoch    LeaderEpoch
	// RecordFaults lists refused records inside the batch (Produce v8+), in order.
	RecordFaults []RecordFault
}

// RecordFault is one record's refusal.
type RecordFault struct {
	Index  int32
	Reason string
}

// AwaitRecords asks a partition to tell ReplyTo, once, as soon as there is something to read at or after Offset: the bound of the
// isolation level passed it, or the view changed so that reading must be tried again (truncation, leadership, deletion, failure).
// Also answered at Deadline.
type AwaitRecords struct {
	Head
	Partition TopicPartition
	Offset    int64
	Committed bool          // read_committed: bound is LastStableOffset, else HighWatermark
	Deadline  time.Duration `wire:"left"`
}

// UntilCertain as the Offset of AwaitRecords waits until all of a leader's log is committed, and no replica in sync can have more.
const UntilCertain int64 = -2

// Refused answers for a partition that cannot: look again.
func (m *AwaitRecords) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &RecordsReady{Answer: Answer{m.ID}}
}

// RecordsReady answers AwaitRecords: read the partition's view again.
type RecordsReady struct{ Answer }

// ForgetAwait withdraws AwaitRecords with the same ReplyTo and ID; not answered.
type ForgetAwait struct {
	ReplyTo actors.PID
	ID      uint64
}

// DeleteRecords moves the log start (KIP-107). Before is exclusive; -1 means the high watermark.
type DeleteRecords struct {
	Head
	Partition TopicPartition
	Before    int64
}

// Refused answers for a partition that cannot.
func (m *DeleteRecords) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &RecordsDeleted{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}, LowWatermark: -1}
}

// RecordsDeleted answers DeleteRecords once the new log start is durable.
type RecordsDeleted struct {
	Answer
	Fault
	LowWatermark int64
}

// DescribeProducers lists the producers with state in a partition (KIP-664).
type DescribeProducers struct {
	Head
	Partition TopicPartition
}

// Refused answers for a partition that cannot.
func (m *DescribeProducers) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &ProducersDescribed{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}}
}

// ProducersDescribed answers DescribeProducers, ordered by producer id.
type ProducersDescribed struct {
	Answer
	Fault
	Producers []ProducerInfo
}

// ProducerInfo is one producer's state in one partition. -1 where there is none.
type ProducerInfo struct {
	ProducerID       ProducerID
	ProducerEpoch    ProducerEpoch
	LastSequence     int32
	LastTimestamp    int64 // milliseconds
	CoordinatorEpoch int32
	TxnStartOffset   int64
}
