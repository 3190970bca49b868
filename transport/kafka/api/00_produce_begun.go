package api

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// begunMax bounds what a connection remembers of producers that began, whoever they say to be: 100 KB. Of those beyond it a log knows what it knows.
const begunMax = 1000

// begun is an idempotent producer that sent its first batch to a partition, by this connection, and has no success from there yet, nor a refusal
// for good.
//
// It keeps several batches in flight. The log that does not know it takes any sequence, since what it sent before may have been deleted. So if
// only the first one does not get there, the log would begin with the second, and the first could never follow (KAFKA-14359):
//
//	sequence 0 is refused, as this node has not heard yet that it leads, or as the mailbox is full; sequence 1 is appended;
//	sequence 0 comes again, and is out of order
//
// Therefore what comes behind a first batch says so (protocol.Produce.Behind), whoever refused that, and whether it is known yet.
type begun struct {
	begunKey
	epoch protocol.ProducerEpoch
}

// begunKey names the partition as the client does: nobody else may know it yet.
type begunKey struct {
	topic     uint64 // hash of the name, or of the id
	partition int32
	producer  protocol.ProducerID
}

func (p *produce) topicHash(t *produceTopic) uint64 {
	return xxhash.Sum64(p.name(t)) ^ xxhash.Sum64(t.id[:])
}

// noteFirst notes of each batch whether it is its producer's first, or comes behind one. Called for every request, in their order.
func (p *produce) noteFirst() {
	c := p.call.Conn
	for i := range p.topics {
		t, topic := &p.topics[i], uint64(0)
		for j := t.first; j < t.past; j++ {
			part := &p.parts[j]
			b := record.Batch(part.records)
			if part.after != noAfter || part.answered && !part.code.Retriable() || len(b) < record.HeaderSize ||
				b.Magic() != record.Magic2 || b.ProducerID() < 0 {
				continue
			}
			part.sequences = sequencesOf(b)
			if b.BaseSequence() != 0 && len(c.begun) == 0 && !part.answered && !c.refusals.active(p.call.Arrived) {
				continue
			}
			if topic == 0 {
				topic = p.topicHash(t)
			}
			key := begunKey{topic, part.partition, protocol.ProducerID(b.ProducerID())}
			epoch := protocol.ProducerEpoch(b.ProducerEpoch())
			before := c.begun[key]
			switch {
			case before != nil && before.epoch == epoch:
				part.begun, part.behind = before, b.BaseSequence() != 0 && b.BaseSequence() < 1<<30 // else it is from before the wrap
			case b.BaseSequence() == 0 && (before != nil || len(c.begun) < begunMax):
				if c.begun == nil {
					c.begun = map[begunKey]*begun{}
				}
				part.begun = &begun{key, epoch}
				c.begun[key] = part.begun
			}
			if !b.IsTransactional() && c.refusals.note(p.call.Arrived, key, b, part.answered) {
				part.behind = true
			}
		}
	}
}

// settleFirst forgets a producer that the partition knows now, or whose first batch will not come again.
func (p *produce) settleFirst(part *producePart) {
	if b := part.begun; b != nil && p.call.Conn.begun[b.begunKey] == b { // not one that began a newer epoch
		delete(p.call.Conn.begun, b.begunKey)
	}
}
