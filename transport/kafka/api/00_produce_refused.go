package api

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// inFlightTimeMax bounds how much later than a refused batch one can arrive that was in flight behind it.
const inFlightTimeMax = 30 * time.Second

// refusals extends the protection of begun to a producer whose state has expired in the partition, and whose next
// batch therefore has any sequence. It has the batches that the connection has refused with a retriable error.
//
// Only consecutive sequences count as behind them, and only for a short time: the client may have delivered the refused
// batch to another leader.
type refusals struct {
	runs  map[begunKey]refusedRun
	until time.Duration // of the latest run
}

// refusedRun is a refused batch, with those that have followed it.
type refusedRun struct {
	epoch protocol.ProducerEpoch
	next  int32 // sequence
	until time.Duration
}

// active reports whether any batch can be behind a refused one.
func (r *refusals) active(now time.Duration) bool {
	if r.runs != nil && now > r.until {
		r.runs = nil
	}
	return r.runs != nil
}

// note takes the next batch of a connection, and reports whether it is behind a refused one.
func (r *refusals) note(now time.Duration, key begunKey, b record.Batch, refused bool) (behind bool) {
	epoch := protocol.ProducerEpoch(b.ProducerEpoch())
	run, known := r.runs[key]
	behind = known && run.epoch == epoch && run.next == b.BaseSequence() && now <= run.until
	if !behind && !refused || !known && len(r.runs) >= begunMax {
		delete(r.runs, key)
		return false
	}
	if r.runs == nil {
		r.runs = map[begunKey]refusedRun{}
	}
	if refused {
		r.until = now + inFlightTimeMax
		run.until = r.until
	}
	run.epoch = epoch
	run.next = record.AddSequence(b.LastSequence(), 1)
	r.runs[key] = run
	return behind
}
