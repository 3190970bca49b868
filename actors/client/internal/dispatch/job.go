package dispatch

import (
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

type jobState uint8

const (
	waiting       jobState = iota // in its chain
	delivered                     // a handler has it
	deadLettering                 // its dead letter is being written
	claimed                       // by a transaction that waits for earlier jobs
	submitted                     // in a transaction
	finished
	dropped // its source has ended, or pieces have replaced it
)

// job is consecutive records of a source that are delivered together.
type job struct {
	source     *source
	chain      *chain
	prev, next *job // in the source
	records    []protocol.Record
	end        int64  // the offset to commit after it
	behind     Amount // finished between it and next

	state    jobState
	sent     int       // deliveries
	delivery *Delivery // the latest
	claim    *Claim
	pieces   []*job // one per record, after isolate
}

// Amount measures records against the credit.
type Amount struct{ Records, Bytes int }

func (a Amount) plus(b Amount) Amount  { return Amount{a.Records + b.Records, a.Bytes + b.Bytes} }
func (a Amount) minus(b Amount) Amount { return Amount{a.Records - b.Records, a.Bytes - b.Bytes} }

func (j *job) offset() int64     { return j.records[0].Offset }
func (j *job) lastOffset() int64 { return j.records[len(j.records)-1].Offset }

func (j *job) amount() Amount {
	a := Amount{Records: len(j.records)}
	for i := range j.records {
		a.Bytes += j.records[i].Size()
	}
	return a
}

// parts yields the jobs that now have the records of j.
func (j *job) parts(yield func(*job) bool) {
	if j.pieces == nil {
		yield(j)
	}
	for _, piece := range j.pieces {
		if !yield(piece) {
			return
		}
	}
}

// move changes the state of a job, and has everything that may depend on it looked at again.
func (m *Machine) move(j *job, to jobState) {
	invariant.Check(j.state < finished && j.state != to, "the job at %d moves from %d to %d", j.offset(), j.state, to)
	if j.state == waiting {
		j.chain.remove(j)
	}
	j.state = to
	if to == waiting {
		m.enqueue(j)
	} else if to >= finished {
		j.chain.jobs--
	}
	if j.delivery != nil {
		m.retire(j.delivery)
	}
	m.wake(j.chain)
	m.wakeNext(j)
	m.touch(j.source)
}

// finish removes a job for good. how is what a share group is told.
func (m *Machine) finish(j *job, how protocol.AckType) {
	s := j.source
	switch {
	case s.grant != nil:
		m.emit(Settlement{Number: s.lease.Number, First: j.offset(), Last: j.lastOffset(), Type: how})
	case j.prev == nil:
		s.ahead = s.ahead.minus(j.behind)
	case m.config.Mode.Keyed():
		own := j.amount()
		s.ahead = s.ahead.plus(own)
		j.prev.behind = j.prev.behind.plus(own).plus(j.behind)
	}
	if j.state != submitted {
		s.acknowledgedTo = max(s.acknowledgedTo, j.end)
		if j.history().failures > 0 {
			s.recoveredTo = max(s.recoveredTo, j.end)
		}
	}
	j.forgetFailures()
	m.move(j, finished)
	s.unlink(j)
}

// isolate replaces a waiting job with one job per record.
func (m *Machine) isolate(j *job) {
	m.move(j, dropped)
	previous := j
	for i := range j.records {
		piece := &job{source: j.source, records: j.records[i : i+1 : i+1], end: j.records[i].Offset + 1}
		piece.chain = m.chainOf(j.source, j.records[i].Key)
		j.source.insert(piece, previous)
		m.enqueue(piece)
		j.pieces = append(j.pieces, piece)
		previous = piece
	}
	previous.end, previous.behind = j.end, j.behind
	j.source.unlink(j)
}

// insert links j behind previous, which is nil only in an empty source.
func (s *source) insert(j, previous *job) {
	j.chain.jobs++
	j.prev = previous
	if previous == nil {
		s.first = j
	} else {
		j.next, previous.next = previous.next, j
	}
	if j.next == nil {
		s.last = j
	} else {
		j.next.prev = j
	}
}

func (s *source) unlink(j *job) {
	if j.prev == nil {
		s.first = j.next
	} else {
		j.prev.next = j.next
	}
	if j.next == nil {
		s.last = j.prev
	} else {
		j.next.prev = j.prev
	}
	j.prev, j.next = nil, nil
}
