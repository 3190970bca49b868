package client

import (
	"cmp"
	"math"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Sharing configures a member of a share group (KIP-932).
type Sharing struct {
	Routes Routes // must implement ExtendedRoutes
	Group  string
	// Topics returns the sorted subscription. It is called before each heartbeat, and must not block. The member joins
	// once there is a topic.
	Topics func() []string
	// Member receives *Acquired, *AcquisitionLost and *protocol.ConsumerEnded. When it ends, the member leaves.
	Member   actors.PID
	ClientID string // in descriptions of the group; by default the actor's name
	// The member fetches while it has fewer than Credit unsettled records (default 1000) and CreditBytes of them
	// (default 16 MiB). It asks each of the n brokers that lead its partitions for the free credit, but for no more
	// than s = ceil(Credit/n). So while n is constant it holds at most Credit + (n-1)*s records: n if Credit is 1.
	// Bytes are divided likewise, but brokers count them compressed, and each may exceed its part by one batch.
	Credit, CreditBytes int
}

// Share returns a share group member to spawn. It takes *Settle, *SuspendFetching and *protocol.StopConsuming, and
// renews the locks of unsettled records if the group allows that.
//
// StopConsuming sends the pending acknowledgements, waits for their results, releases the unsettled records and leaves.
// The response has a fault if the acknowledgement of accepted records fails then, or if the last one before has failed.
func Share(s Sharing) actors.Spec {
	s.Credit = cmp.Or(s.Credit, 1000)
	s.CreditBytes = cmp.Or(s.CreditBytes, 16<<20)
	// Only responses have a weight, and the credit bounds them.
	return actors.Spec{Bytes: math.MaxInt, New: func() actors.Actor { return newShareMember(s) }}
}

// Acquired has records of one partition that the broker has locked for this member.
type Acquired struct {
	Topic         string
	Partition     protocol.TopicPartition
	Number        uint64            // unique within the member
	Records       []protocol.Record // in offset order; they belong to the receiver
	Deliveries    int               // of each of Records, including this one
	DeliveryLimit int               // share.delivery.count.limit
	DeadLetters   bool              // the group has a dead-letter topic
	KeyOrder      bool              // share.key.order.enable

	actors.Unrefused // bounded by the credit
}

// AcquisitionLost says that the broker no longer holds an acquisition's unsettled records for this member, because of
// a leader change, a lost session or an expired lock. Their credit returns, and settling them has no effect.
type AcquisitionLost struct {
	Number uint64

	actors.Unrefused // at most one for each Acquired
}

// Settle accepts, releases or rejects the unsettled records of an acquisition with offsets from First to Last,
// inclusive. Their credit returns at once.
type Settle struct {
	Number      uint64
	First, Last int64
	Type        protocol.AckType

	actors.Unrefused // bounded by the credit
}

// SuspendFetching stops or resumes acquiring records. Renewal and settlement continue, and records that are already in
// flight still arrive.
type SuspendFetching struct {
	Suspended bool

	actors.Unrefused // it is not sent again
}
