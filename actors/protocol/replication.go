package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
)

// PullRecords requests the records that a node's replicas lack from the node that leads them (Kafka's Fetch by a
// follower, KIP-227). The leader remembers the positions, so a request names only changes. It holds a request until it
// has something to send, and responds in order.
type PullRecords struct {
	Head
	Node        NodeID
	Incarnation [16]byte
	// Full: Partitions are all that are followed. Else the others are where the last answer left them.
	Full       bool
	Partitions []PullPosition
	MaxBytes   int               // of records for followers that are behind; the others get what there is
	Deadline   time.Duration     `wire:"left"` // an answer comes by then, if it is empty
	Progress   []ReplicaPosition // said since the last question; what ReplicaProgress said may be lost
	// Throttled: those that follower.replication.throttled.replicas names get nothing now, if they are behind. A leader's node from before there was this field
	// sends them what it has.
	Throttled bool
	// With a zero Credit, the leader holds one request.
	Credit PullCredit
}

// PullCredit lets a leader send several responses within one round trip. It replaces the credit of earlier requests.
type PullCredit struct {
	// Depth is how many requests the leader holds. Beyond that, the oldest gets an empty response. The other fields
	// are zero unless it is above 1.
	Depth int
	// Interval is the least time between responses while at most half of Depth is waiting.
	Interval time.Duration
	// Outstanding counts the earlier requests of the session whose responses the follower has not received.
	Outstanding int
	// Bytes bounds the records in those responses and in later ones. The last response may exceed it.
	Bytes int
}

// PullPosition is where a follower's log ends.
type PullPosition struct {
	Partition   TopicPartition
	Gone        bool        // it is not followed any more; LeaderEpoch is that in which somebody else leads
	LeaderEpoch LeaderEpoch // that it follows in
	End         int64       // exclusive
	LastEpoch   LeaderEpoch // of its last record; NoLeaderEpoch if it is empty
	// Forgot: records were deleted from the log, and nothing is known of their producers.
	Forgot bool
}

// Refused implements actors.Refusable.
func (m *PullRecords) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &RecordsPulled{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why)}}
}

// RecordsPulled answers PullRecords.
type RecordsPulled struct {
	Answer
	Fault
	Partitions []PulledPartition
	// Held is how long the leader held the request. It is positive if the leader has a PullCredit, and otherwise zero.
	Held time.Duration
	// Waiting counts the later requests that the leader had received. The response reflects their positions too.
	Waiting int
}

// Size implements actors.Sized.
func (m *RecordsPulled) Size() (bytes int) {
	for i := range m.Partitions {
		bytes += len(m.Partitions[i].Batches) + len(m.Partitions[i].Producers)
	}
	return bytes
}

// Borrow implements Borrower: each partition gets a reference.
func (m *RecordsPulled) Borrow(b *buffer.Buffer) {
	for i := range m.Partitions {
		b.Retain()
		m.Partitions[i].Buffer = b
	}
	b.Release()
}

// Release implements Releaser, for who has sent it on.
func (m *RecordsPulled) Release() {
	for i := range m.Partitions {
		m.Partitions[i].Release()
	}
}

// PulledPartition is news of one partition.
type PulledPartition struct {
	Partition     TopicPartition
	Code          Code // NotLeaderOrFollower, FencedLeaderEpoch, UnknownLeaderEpoch; OffsetOutOfRange: the follower goes on at DivergingEnd, with an empty log if that is not its end
	LeaderEpoch   LeaderEpoch
	HighWatermark int64
	LogStart      int64
	From          int64  // where the follower ends, as the leader's node has it
	Batches       []byte // what comes there, as it lies in the leader's log; compaction may have left gaps
	// Diverges: the follower has records that the leader has not. Of its epochs up to DivergingEpoch the leader's log has those below DivergingEnd
	// (KIP-595).
	Diverges       bool
	DivergingEpoch LeaderEpoch
	DivergingEnd   int64
	// Producers comes with OffsetOutOfRange: what the leader knows of those whose records are before DivergingEnd (producer.State.Snapshot). Else a late
	// retry would be taken for new when this follower leads. nil: the leader's node does not say.
	Producers []byte
	// Buffer is where Batches lie, and perhaps Producers; nil: they have memory of their own.
	Buffer *buffer.Buffer `wire:"-"`
	// Tiered says that LogStart is only where the leader's files begin. The log then starts at RemoteStart or later.
	Tiered      bool
	RemoteStart int64
	// Age is at least how long ago the cluster stored Batches, so that a copy does not restart their retention.
	Age time.Duration
}

// Release gives back the memory of Batches and Producers. Who keeps them, or drops the message, need not call it.
func (p *PulledPartition) Release() {
	if p.Buffer != nil {
		p.Buffer.Release()
		p.Buffer, p.Batches, p.Producers = nil, nil, nil
	}
}

// ReplicaProgress tells a leader's node at once how far followers have come. It is not answered; the next PullRecords says it again.
type ReplicaProgress struct {
	Node        NodeID
	Incarnation [16]byte
	Positions   []ReplicaPosition
}

// ReplicaPosition is what one follower has of the log of its leader. Invariant: Flushed <= End.
type ReplicaPosition struct {
	Partition    TopicPartition
	LeaderEpoch  LeaderEpoch
	End, Flushed int64 // exclusive; the latter is on stable storage
	LogStart     int64
}
