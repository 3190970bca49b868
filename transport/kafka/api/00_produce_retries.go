package api

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// retries has the batches of idempotent producers that a connection has told its client to retry. The batches that were
// in flight behind one are out of order, but must not get OUT_OF_ORDER_SEQUENCE_NUMBER:
//
//	batch 1 is appended; the disk is full, so batch 2 is rejected; batch 3 is out of order; another replica takes over
//	with batch 1, which fails with NOT_LEADER_OR_FOLLOWER; librdkafka reads the error of batch 3, and sends all three
//	again in a new producer epoch; the log has batch 1 twice
//
// So they get a retriable error too. That happens once for each: if the client gives up the earlier batch, the retry
// learns of the gap.
//
// Source: librdkafka's rd_kafka_handle_idempotent_Produce_error.
type retries struct {
	last map[begunKey]sequenceRange // at most begunMax
	// forgottenUntil is set when last overflows. Until then, any batch may be behind one that is retried.
	forgottenUntil time.Duration
}

// sequenceRange identifies a batch of an idempotent producer. The zero value stands for any other batch.
type sequenceRange struct {
	producer    protocol.ProducerID
	first, next int32 // next is exclusive
	epoch       protocol.ProducerEpoch
	valid       bool
}

func sequencesOf(b record.Batch) sequenceRange {
	return sequenceRange{
		producer: protocol.ProducerID(b.ProducerID()), epoch: protocol.ProducerEpoch(b.ProducerEpoch()),
		first: b.BaseSequence(), next: record.AddSequence(b.LastSequence(), 1), valid: true,
	}
}

// note takes the result of a connection's next batch, and reports whether the client must retry it instead.
func (r *retries) note(now time.Duration, key begunKey, batch sequenceRange, code protocol.Code) (instead bool) {
	last, known := r.last[key]
	delete(r.last, key)
	if code == protocol.OutOfOrderSequence && !mutation.Is(mutation.OutOfOrderBehindRetry) {
		instead = known && last.epoch == batch.epoch && last.next == batch.first || now < r.forgottenUntil
	}
	if !instead && !code.Retriable() {
		return false
	}
	if len(r.last) >= begunMax {
		r.last = nil
		r.forgottenUntil = now + inFlightTimeMax
	}
	if r.last == nil {
		r.last = map[begunKey]sequenceRange{}
	}
	r.last[key] = batch
	return instead
}

// noteRetries applies the rule of retries. It needs the responses in the order in which the client reads them, so it
// runs after metrics and incidents have recorded the partition's own error.
func (p *produce) noteRetries() {
	c := p.call.Conn
	for i := range p.topics {
		t := &p.topics[i]
		for j := t.first; j < t.past; j++ {
			part := &p.parts[j]
			if !part.sequences.valid || part.code == protocol.None && len(c.retries.last) == 0 {
				continue
			}
			key := begunKey{p.topicHash(t), part.partition, part.sequences.producer}
			if c.retries.note(c.Clock.Mono(), key, part.sequences, part.code) {
				part.code = protocol.NotEnoughReplicas // which all clients retry
				part.reason = "nothing was written, an earlier batch must be retried first: " + part.reason
			}
		}
	}
}
