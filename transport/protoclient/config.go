package protoclient

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Subscription says what to consume. Zero fields have the defaults named.
type Subscription struct {
	Topics []string
	// Group shares the partitions among its members and stores offsets. Without it, the subscriber reads all
	// partitions and nothing is stored.
	Group         string
	Latest        bool          // without a committed offset, start at the end instead of the beginning
	ReadCommitted bool          // skip aborted transactions and wait for open ones
	Credit        int           // records that may be unacknowledged; 1000, or 32 for Subscribe to a Queue
	CreditBytes   int           // their bytes, which one record may exceed; 16 MiB
	BatchRecords  int           // records in one Batch, at most 128; 128, or 1 for order by key and for queues
	AckTimeout    time.Duration // after which an unacknowledged batch has failed; 5 min
	// StopOnDataLoss ends the subscription with a *Failure instead of sending *DataLoss, like auto.offset.reset=none.
	StopOnDataLoss bool

	// Pattern adds the present and future topics whose whole name matches this regular expression, except internal
	// topics and the DeadLetterTopic.
	Pattern string
	// Queue makes Group a share group. Its settings in the cluster decide where it starts, whether it reads only
	// committed records, and about key order and dead letters.
	Queue bool
	Start Position // for partitions without a committed offset; the beginning
	Retry Retry
	// OrderByKey lets the routees of a router work on one partition in parallel. Only records with the same key stay
	// in order. A consistent-hash router and a Queue imply it.
	OrderByKey bool

	// For SubscribePerKey and SubscribePerPartition.
	IdleTimeout time.Duration // after which an actor without records is stopped; 5 min
	MaxActors   int           // beyond which the longest idle actors are stopped early; 10,000
}

// Retry says what happens to a record that fails. The zero value retries for ever.
type Retry struct {
	Backoff    time.Duration // before the first retry, doubling with each further one; 500 ms
	MaxBackoff time.Duration // 30 s, or Backoff if that is longer
	// DeadLetterTopic takes a record that is rejected or has failed MaxDeliveries times.
	DeadLetterTopic string
	MaxDeliveries   int // needs a DeadLetterTopic; 5
}

// Position is an Offset or a Time in a partition. The zero Position is the beginning.
type Position = client.Position

// End is the Offset of the end of every partition.
const End = client.End

// Partition names a partition by Topic and Partition.
type Partition = client.Partition

func (s Subscription) validate(mode client.DispatchMode) error {
	switch {
	case len(s.Topics) == 0 && s.Pattern == "" || slices.Contains(s.Topics, ""):
		return invalid("a subscription needs Topics, each with a name, or a Pattern")
	case min(s.Credit, s.CreditBytes, s.BatchRecords) < 0 || s.AckTimeout < 0:
		return invalid("Credit, CreditBytes, BatchRecords and AckTimeout must not be negative")
	case s.IdleTimeout < 0 || s.MaxActors < 0:
		return invalid("IdleTimeout and MaxActors must not be negative")
	case !mode.Replaceable() && (s.IdleTimeout != 0 || s.MaxActors != 0):
		return invalid("IdleTimeout and MaxActors apply only to SubscribePerKey and SubscribePerPartition")
	case s.OrderByKey && !mode.Keyed():
		return invalid("OrderByKey needs a router as the subscriber; for an actor per key, use SubscribePerKey")
	case s.Latest && s.Start != Position{}:
		return invalid("set Latest or Start, not both")
	}
	return cmp.Or(validateTopics(s.Topics...), s.validateQueue(mode), validatePosition(s.Start),
		s.Retry.validate(s.Topics...))
}

func (s Subscription) validateQueue(mode client.DispatchMode) error {
	instead := func(field, setting string) error {
		return invalid(field + " does not apply to a Queue: set " + setting + " with 'troupe group alter'")
	}
	switch {
	case !s.Queue:
	case s.Group == "":
		return invalid("a Queue needs a Group")
	case mode == client.DispatchPerPartition:
		return invalid("the members of a Queue share partitions: use Subscribe or SubscribePerKey")
	case s.Latest || s.Start != Position{}:
		return instead("Latest or Start", "share.auto.offset.reset")
	case s.ReadCommitted:
		return instead("ReadCommitted", "share.isolation.level")
	case s.StopOnDataLoss:
		return instead("StopOnDataLoss", "share.stop.on.data.loss")
	case s.Retry.DeadLetterTopic != "":
		return instead("DeadLetterTopic", "errors.deadletterqueue.topic.name")
	case s.Retry.MaxDeliveries != 0:
		return instead("MaxDeliveries", "share.delivery.count.limit")
	}
	return nil
}

func validateTopics(topics ...string) error {
	for _, topic := range topics {
		if err := errorOf(protocol.CheckTopicName(topic)); err != nil {
			return err
		}
	}
	return nil
}

func validatePosition(p Position) error {
	if p.Offset < 0 || p.Offset != 0 && !p.Time.IsZero() {
		return invalid("a Position has either a Time or an Offset from 0 to End")
	}
	return nil
}

func (r Retry) validate(sources ...string) error {
	switch {
	case r.Backoff < 0 || r.MaxBackoff < 0 || r.MaxDeliveries < 0:
		return invalid("Backoff, MaxBackoff and MaxDeliveries must not be negative")
	case r.MaxBackoff != 0 && r.MaxBackoff < r.Backoff:
		return invalid("MaxBackoff is shorter than Backoff")
	case r.DeadLetterTopic == "" && r.MaxDeliveries != 0:
		return invalid("MaxDeliveries needs a DeadLetterTopic; to drop a record, acknowledge it")
	case r.DeadLetterTopic == "":
		return nil
	case slices.Contains(sources, r.DeadLetterTopic):
		return invalid("the DeadLetterTopic is also consumed, so its records would loop")
	}
	return validateTopics(r.DeadLetterTopic)
}

func (r Retry) policy() client.RetryPolicy {
	p := client.RetryPolicy{Backoff: cmp.Or(r.Backoff, 500*time.Millisecond)}
	p.BackoffMax = cmp.Or(r.MaxBackoff, max(p.Backoff, 30*time.Second))
	if r.DeadLetterTopic != "" {
		p.DeliveriesMax = cmp.Or(r.MaxDeliveries, 5)
	}
	return p
}

func (s Subscription) rules(mode client.DispatchMode) client.DispatchRules {
	const batchRecordsMax = 128
	batch, credit := batchRecordsMax, 1000
	if mode.Keyed() || s.Queue {
		batch = 1
	}
	if s.Queue && !mode.Replaceable() {
		credit = 32 // other members cannot work on what this one holds
	}
	revokeWait := 30 * time.Second
	if mode.Replaceable() { // or the next owner's actor for a slow key would run beside this one's
		revokeWait = max(revokeWait, s.AckTimeout)
	}
	return client.DispatchRules{
		Mode: mode, BatchRecords: min(cmp.Or(s.BatchRecords, batch), batchRecordsMax), Credit: cmp.Or(s.Credit, credit),
		AckTimeout: s.AckTimeout, RevokeWait: revokeWait, Retry: s.Retry.policy(),
	}
}
