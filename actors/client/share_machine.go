package client

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// sharePollWait is how long a fetch waits for records. It is short, because a fetch that was sent with free credit can
// still acquire records after another broker has used that credit.
const sharePollWait = 500 * time.Millisecond

// The epochs of a native share session.
const shareOpening, shareOpen, shareClosing = 0, 1, -1

// shareMachine decides what a share group member fetches, acknowledges and renews. It is pure: the actor passes in the
// time, routes and responses, sends what next returns, and drains events and warnings.
//
// A session has at most one fetch and one request with acknowledgements in flight, and neither waits for the other.
// What fails is retried after the next call of route.
type shareMachine struct {
	limit, limitBytes   int
	held, heldBytes     int // of unsettled records
	suspended, stopping bool

	brokers      int // that lead assigned partitions
	sessions     []*shareSession
	acquisitions []*shareAcquisition // in order of their numbers
	number       uint64              // of the last acquisition
	awaited      int                 // requests in flight that acknowledge or close

	events         []any // *Acquired and *AcquisitionLost
	warnings       []shareWarning
	fatal          protocol.Fault // the member must end
	unacknowledged protocol.Fault // for the response to StopConsuming
}

// shareRoute has the assigned partitions that one broker leads.
type shareRoute struct {
	broker     actors.PID
	partitions []protocol.TopicPartition
	topics     map[protocol.TopicID]string
}

// shareSession is the member's share session with one broker.
type shareSession struct {
	shareRoute
	epoch                     int32
	failed                    []protocol.TopicPartition // not fetched until the next route
	fetching, acknowledging   bool                      // in flight
	fetchRefused, acksRefused bool                      // until the next route
	cancelled                 bool                      // the fetch in flight
}

type shareRequestKind uint8

const (
	shareFetches shareRequestKind = iota
	shareCancels
	shareAcknowledges
	shareCloses
)

// shareRequest is a request to a broker. The actor adds the member's identity.
type shareRequest struct {
	protocol.ShareFetch
	kind    shareRequestKind
	session *shareSession
	topics  map[protocol.TopicID]string // of Partitions
	acked   []*shareAcquisition         // one for each of Acks
}

// route sets the leaders of the assigned partitions, ends all backoffs, and gives up expired locks.
func (m *shareMachine) route(now time.Duration, routes []shareRoute) {
	m.brokers = len(routes)
	for _, r := range routes {
		if !slices.ContainsFunc(m.sessions, func(s *shareSession) bool { return s.broker.Equal(r.broker) }) {
			m.sessions = append(m.sessions, &shareSession{shareRoute: r})
		}
	}
	for _, s := range m.sessions {
		next := shareRoute{broker: s.broker}
		if i := slices.IndexFunc(routes, func(r shareRoute) bool { return s.broker.Equal(r.broker) }); i >= 0 {
			next = routes[i]
		}
		if !slices.Equal(s.partitions, next.partitions) {
			m.verify(s)
		}
		s.shareRoute = next
		s.failed, s.fetchRefused, s.acksRefused = nil, false, false
	}
	for _, a := range m.acquisitions {
		if a.expiresAt <= now {
			m.lose(a, protocol.Fault{Code: protocol.InvalidRecordState, Reason: "the acquisition lock expired"})
		}
	}
}

// verify renews a session's locks now. Only the broker knows whether they last: they do after a new assignment, but
// not after a leader change.
func (m *shareMachine) verify(s *shareSession) {
	for _, a := range m.acquisitions {
		if a.session == s && a.renewAt != shareNever {
			a.renewAt = 0
		}
	}
}

func (m *shareMachine) settle(s *Settle) {
	if s.Type < protocol.AckAccept || s.Type > protocol.AckReject {
		m.fatal = protocol.Fault{Code: protocol.InvalidRequest, Reason: "Settle must accept, release or reject"}
		return
	}
	if i, found := m.find(s.Number); found {
		m.refund(m.acquisitions[i].settle(s.First, s.Last, s.Type))
	}
}

func (m *shareMachine) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(m.acquisitions, number, func(a *shareAcquisition, n uint64) int {
		return cmp.Compare(a.number, n)
	})
}

func (m *shareMachine) refund(records, bytes int) {
	m.held -= records
	m.heldBytes -= bytes
	invariant.Check(m.held >= 0 && (m.held == 0) == (m.heldBytes == 0), "%d records of %d bytes", m.held, m.heldBytes)
}

// next returns the requests that are due, in the order in which to send them.
func (m *shareMachine) next(now time.Duration) (out []*shareRequest) {
	for _, s := range m.sessions {
		if m.stopping || s.epoch == shareClosing || m.unused(s) {
			s.epoch = shareClosing
			out = append(out, m.acknowledge(now, s, shareCloses))
			continue
		}
		if !s.acknowledging && !s.acksRefused {
			out = append(out, m.acknowledge(now, s, shareAcknowledges))
		}
		out = append(out, m.fetch(now, s))
	}
	m.sessions = slices.DeleteFunc(m.sessions, func(s *shareSession) bool { return s.epoch == shareClosing })
	m.acquisitions = slices.DeleteFunc(m.acquisitions, func(a *shareAcquisition) bool {
		return a.session.epoch == shareClosing || a.unsettled+len(a.unsent) == 0
	})
	return slices.DeleteFunc(out, func(r *shareRequest) bool { return r == nil })
}

func (m *shareMachine) unused(s *shareSession) bool {
	return len(s.partitions) == 0 && !s.fetching && !s.acknowledging &&
		!slices.ContainsFunc(m.acquisitions, func(a *shareAcquisition) bool { return a.session == s })
}

// acknowledge returns a request with a session's acknowledgements, or nil if it would do nothing.
func (m *shareMachine) acknowledge(now time.Duration, s *shareSession, kind shareRequestKind) *shareRequest {
	r := &shareRequest{ShareFetch: protocol.ShareFetch{Epoch: s.epoch, AcksOnly: true}, kind: kind, session: s}
	for _, a := range m.acquisitions {
		if a.session != s {
			continue
		}
		if acks := a.takeAcks(now); len(acks) > 0 {
			r.Acks = append(r.Acks, protocol.PartitionAcks{Partition: a.tp, Batches: acks})
			r.acked = append(r.acked, a)
		}
	}
	if len(r.Acks) == 0 && kind != shareCloses {
		return nil
	}
	s.acknowledging = true
	m.awaited++
	return r
}

// fetch returns a request that starts or cancels a session's fetch, or nil. Free credit goes to every broker at once:
// if they took turns, one without records would delay the others.
func (m *shareMachine) fetch(now time.Duration, s *shareSession) *shareRequest {
	if m.suspended && s.fetching && !s.cancelled {
		s.cancelled = true
		return &shareRequest{ShareFetch: protocol.ShareFetch{Epoch: shareOpen}, kind: shareCancels, session: s}
	}
	if m.suspended || s.fetching || s.fetchRefused || m.held >= m.limit || m.heldBytes >= m.limitBytes {
		return nil
	}
	partitions := slices.DeleteFunc(slices.Clone(s.partitions), func(tp protocol.TopicPartition) bool {
		return slices.Contains(s.failed, tp)
	})
	if len(partitions) == 0 {
		return nil
	}
	part := func(limit, held int) int { return min(limit-held, (limit-1)/m.brokers+1) }
	s.fetching, s.cancelled = true, false
	return &shareRequest{kind: shareFetches, session: s, topics: s.topics, ShareFetch: protocol.ShareFetch{
		Epoch: s.epoch, Partitions: partitions, Deadline: now + sharePollWait,
		MaxRecords: int64(part(m.limit, m.held)), Exact: true, MaxBytes: part(m.limitBytes, m.heldBytes),
	}}
}

// stopped reports whether all sessions are closed and all acknowledgements have a result.
func (m *shareMachine) stopped() bool { return m.stopping && len(m.sessions)+m.awaited == 0 }
