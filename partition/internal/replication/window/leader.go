package window

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Leader holds the requests of one follower node, and decides when they may get records. The zero value is a new
// session. Times are monotonic.
type Leader struct {
	waiting     []waiting           // oldest first
	credit      protocol.PullCredit // of the latest request
	behindBytes int                 // likewise
	responses   []Load              // in flight as far as the leader knows, oldest first
	inFlight    Load                // their sum
	respondedAt time.Duration
}

// Load is the size of responses.
type Load struct {
	Bytes       int
	BehindBytes int // the part for lagging replicas
}

type waiting struct {
	head            protocol.Head
	since, deadline time.Duration
}

// Response is the envelope of a response: the request's head, and the fields of protocol.RecordsPulled.
type Response struct {
	protocol.Head
	Held    time.Duration
	Waiting int
}

// Requested takes a request. The caller then responds without records for as long as Surplus holds.
func (l *Leader) Requested(now time.Duration, m *protocol.PullRecords) {
	// Of the requests that were outstanding, those that no longer wait here have the latest responses.
	unreceived := max(m.Credit.Outstanding, len(l.waiting)) - len(l.waiting)
	received := max(len(l.responses)-unreceived, 0)
	for _, load := range l.responses[:received] {
		l.inFlight.Bytes -= load.Bytes
		l.inFlight.BehindBytes -= load.BehindBytes
	}
	l.responses = slices.Delete(l.responses, 0, received)
	invariant.Check(len(l.responses) > 0 || l.inFlight == Load{}, "%d bytes in flight in no response", l.inFlight.Bytes)
	l.credit = m.Credit
	l.credit.Depth = min(m.Credit.Depth, depthMax)
	l.behindBytes = max(m.MaxBytes, 0)
	l.waiting = append(l.waiting, waiting{m.Head, now, m.Deadline})
}

// Waiting returns the number of requests without a response.
func (l *Leader) Waiting() int { return len(l.waiting) }

// Deadline returns when the oldest request expires. A request must be waiting.
func (l *Leader) Deadline() time.Duration { return l.waiting[0].deadline }

// Surplus reports whether more requests wait than the follower wants.
func (l *Leader) Surplus() bool { return len(l.waiting) > max(l.credit.Depth, 1) }

// ReadyAt returns the time from which records may be sent. If ok is false, that takes another request.
//
// The last half of the requests is a reserve, which is used at the credit's interval. Otherwise a burst of small
// batches would use up all requests, and the next batch would wait for a round trip.
func (l *Leader) ReadyAt() (at time.Duration, ok bool) {
	switch {
	case len(l.waiting) == 0, l.credit.Depth > 1 && l.inFlight.Bytes >= l.credit.Bytes:
		return 0, false
	case len(l.waiting) > l.credit.Depth/2:
		return 0, true
	}
	return l.respondedAt + l.credit.Interval, true
}

// Ready reports whether records may be sent now.
func (l *Leader) Ready(now time.Duration) bool {
	at, ok := l.ReadyAt()
	return ok && at <= now
}

// BehindRoom returns the bytes that may be read for lagging replicas. It can be negative.
func (l *Leader) BehindRoom() int { return l.behindBytes - l.inFlight.BehindBytes }

// Respond uses the oldest request. A response with records needs Ready.
func (l *Leader) Respond(now time.Duration, load Load) Response {
	invariant.Check(load.Bytes == 0 || l.Ready(now), "%d bytes sent with %d in flight, a credit of %d and %d requests",
		load.Bytes, l.inFlight.Bytes, l.credit.Bytes, len(l.waiting))
	oldest := l.waiting[0]
	l.waiting = slices.Delete(l.waiting, 0, 1)
	l.responses = append(l.responses, load)
	l.inFlight.Bytes += load.Bytes
	l.inFlight.BehindBytes += load.BehindBytes
	l.respondedAt = now
	if l.credit.Depth == 0 {
		return Response{Head: oldest.head}
	}
	return Response{Head: oldest.head, Held: max(now-oldest.since, 1), Waiting: len(l.waiting)}
}
