package queues

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func (s *sequence) step(m *member) {
	switch n, holds := s.rng.IntN(100), len(s.held(m)) > 0; {
	case n < 3:
		s.wrongEpoch(m)
	case n < 7:
		s.checkStart()
	case n < 9: // a new session keeps the records of the old one
		s.send(m, request{fetch: true, epoch: new(int32)}, 0)
	case m.kafka.epoch == 0:
		s.fetch(m, 0)
	case n < 17:
		s.acknowledgeAnything(m)
	case n < 35 || !holds:
		s.fetch(m, 0)
	case n < 47:
		s.leave(m)
	case n < 60 && s.expires > 0:
		s.expire(m)
	default:
		s.acknowledge(m)
	}
}

func (s *sequence) fetch(m *member, wait time.Duration) {
	r := request{
		fetch: true, exact: s.rng.IntN(2) == 0,
		records: 1 + s.rng.Int32N(pick[int32](s.rng, 3, 10, 40, 150)), batchSize: pick[int32](s.rng, 1, 2, 5, 20, 500),
	}
	held := s.held(m)
	next := slices.IndexFunc(s.records, func(r state) bool { return !r.done && r.holder == nil })
	lastNext := next >= 0 && s.records[next].count == s.limit-1
	if lastNext && m.overdue && m.kafka.epoch > 0 { // it is too late, but shows that the member is alive
		s.send(m, request{acks: []protocol.Acknowledgement{single(int64(next), protocol.AckAccept)}}, 0)
	}
	switch {
	case s.err != nil:
	case len(held) > 0 && (lastNext || s.records[held[0]].count == s.limit):
		s.counts["fetches that troupe withholds"]++
		s.check(m, r, result{}, m.troupe.send(r, 0))
	case lastNext && s.limit == 2:
		s.compare(m, request{fetch: true, records: 1, batchSize: 1, exact: true}, r, wait)
	default:
		s.send(m, r, wait)
	}
}

// acknowledge acknowledges all or some of the records that the member holds. Most are released, so that they reach
// the delivery limit.
func (s *sequence) acknowledge(m *member) {
	const accept, release = protocol.AckAccept, protocol.AckRelease
	kinds := pick(s.rng, []protocol.AckType{release}, []protocol.AckType{release}, []protocol.AckType{release},
		[]protocol.AckType{accept}, []protocol.AckType{accept, release, release},
		[]protocol.AckType{protocol.AckGap, accept, release, protocol.AckReject, protocol.AckRenew})
	r, skip := request{fetch: s.rng.IntN(3) == 0}, pick(s.rng, 0, 0, 0, 2, 7)
	for _, offset := range s.held(m) {
		if s.rng.IntN(10) < skip {
			continue
		}
		kind := pick(s.rng, kinds...)
		r.renews = r.renews || kind == protocol.AckRenew
		if n := len(r.acks); n > 0 && r.acks[n-1].Last == offset-1 && s.rng.IntN(10) > 0 {
			r.acks[n-1].Last, r.acks[n-1].Types = offset, append(r.acks[n-1].Types, kind)
		} else {
			r.acks = append(r.acks, single(offset, kind))
		}
	}
	for i, a := range r.acks {
		if slices.Min(a.Types) == slices.Max(a.Types) {
			r.acks[i].Types = a.Types[:1]
		}
	}
	s.send(m, r, 0)
}

// acknowledgeAnything acknowledges ranges that any member may hold, and malformed ones.
func (s *sequence) acknowledgeAnything(m *member) {
	r, start := request{fetch: s.rng.IntN(3) == 0}, s.start()
	first := max(0, start-3) + s.rng.Int64N(s.end-start+6)
	for range 1 + s.rng.IntN(2) {
		a := single(first, protocol.AckType(s.rng.IntN(4)))
		a.Last += s.rng.Int64N(4)
		switch s.rng.IntN(20) {
		case 0:
			a.Last = a.First - 1
		case 1:
			a.Types = nil
		case 2:
			a.Types = append(a.Types, protocol.AckAccept)
		case 3:
			a.Types[0] = pick[protocol.AckType](s.rng, -1, 5, protocol.AckRenew) // the request announces no renewal
		}
		if start == s.end && a.First < start && a.Last >= start {
			return
		}
		r.acks, first = append(r.acks, a), max(0, a.Last+pick[int64](s.rng, -1, 1, 1, 1, 2, 5))
		if first == a.Last {
			break
		}
	}
	overdue := m.overdue
	if s.send(m, r, 0).ackCode == protocol.InvalidRequest {
		m.overdue = overdue // troupe may not have passed it to the share-partition
	}
}

func (s *sequence) wrongEpoch(m *member) {
	r := request{fetch: s.rng.IntN(2) == 0, epoch: new(int32)}
	switch s.rng.IntN(3) {
	case 0:
		*r.epoch = 1000
	case 1:
		*r.epoch = -2
	default:
		r.acks = []protocol.Acknowledgement{single(0, protocol.AckAccept)}
	}
	s.counts["wrong epoch: "+s.send(m, r, 0).code.Name()]++
}

// leave ends the member's session, with the final epoch or by closing its connection.
func (s *sequence) leave(m *member) {
	if final := int32(-1); s.rng.IntN(2) == 0 {
		s.counts["closed sessions"]++
		s.send(m, request{fetch: s.rng.IntN(2) == 0, epoch: &final}, 0)
	} else {
		s.counts["closed connections"]++
		s.log = append(s.log, m.kafka.member+" disconnects")
		m.disconnect()
	}
	for _, offset := range s.held(m) {
		s.release(&s.records[offset])
	}
	m.overdue = false
	s.settle()
}

// expire lets all locks expire, except some that the member renews in time.
func (s *sequence) expire(m *member) {
	s.expires--
	s.counts["lock expiries"]++
	s.log = append(s.log, "locks expire")
	began, renew := time.Now(), request{renews: true}
	for offset := range s.records {
		switch r := &s.records[offset]; {
		case r.holder == nil:
		case r.holder == m && s.renewal && s.rng.IntN(3) == 0:
			renew.acks = append(renew.acks, single(int64(offset), protocol.AckRenew))
		default:
			r.holder.overdue = true
			s.release(r)
		}
	}
	overdue := m.overdue
	for range 3 {
		if len(renew.acks) > 0 {
			s.send(m, renew, 0)
		}
		s.pause(s.lock / 3)
	}
	s.pause(time.Until(began.Add(s.lock + s.lock/20)))
	m.overdue = overdue
	if len(renew.acks) > 0 {
		s.send(m, renew, 0)
	}
	s.settle()
}
