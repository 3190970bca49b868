package txn

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// An ID is not evicted until its producer has been silent for one of these times.
const (
	// retryTime applies after a transaction, whose end the producer may still repeat. It is the default
	// delivery.timeout.ms, and twice the time for which the Java producer's commitTransaction blocks.
	retryTime = 2 * time.Minute
	// beginTime applies if there was no transaction since InitProducerId, so that no outcome can be lost.
	beginTime = 10 * time.Second
)

// Dormant is all that is known of a transactional ID without a transaction, in a fraction of the memory of a machine.
type Dormant struct {
	hard      hard
	lastEnd   ender
	expireAt  time.Duration
	lastEpoch protocol.ProducerEpoch
}

// Suspend returns the state of the ID, unless it has a transaction or anything waits. If the result is used, the
// machine must not be.
func (t *Transaction) Suspend(now step.Now) (d Dormant, ok bool) {
	if !t.hard.idle() || !t.Idle() || t.fenced {
		return Dormant{}, false
	}
	t.schedule(now)
	return Dormant{hard: t.hard, lastEnd: t.lastEnd, expireAt: t.expireAt, lastEpoch: t.lastEpoch}, true
}

// Restore makes a new machine decide as the one that was suspended would have.
func (t *Transaction) Restore(d *Dormant) {
	t.hard = d.hard
	t.lastEnd = d.lastEnd
	t.expireAt = d.expireAt
	t.lastEpoch = d.lastEpoch
}

// Listed is Transaction.Listed without the ID.
func (d *Dormant) Listed() (state string, producer protocol.ProducerID, start int64) {
	return d.hard.status.String(), d.hard.producer, d.hard.start
}

// Updated is the time of the last record, in milliseconds.
func (d *Dormant) Updated() int64 { return d.hard.updated }

// Expired reports whether transactional.id.expiration.ms has passed. now is monotonic.
func (d *Dormant) Expired(now time.Duration) bool { return d.expireAt <= now }

// Evictable reports whether the ID may be forgotten after its producer has sent nothing for so long.
func (d *Dormant) Evictable(silence time.Duration) bool {
	if d.hard.status == Empty {
		return silence >= beginTime
	}
	return silence >= retryTime
}

// Tombstone is the record that removes a transactional ID from the log.
func Tombstone(id string) step.Record { return step.Record{Key: encodeKey(id)} }

// IsOpen reports whether a listed state is that of a transaction which has not completed.
func IsOpen(state string) bool {
	return state == Ongoing.String() || state == PrepareCommit.String() || state == PrepareAbort.String()
}
