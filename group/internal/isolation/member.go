package isolation

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/delivery"
)

// Load is what a member holds. The values are ordered, and are sent to other brokers.
type Load int8

const (
	// Idle members hold nothing.
	Idle Load = iota
	// Overdue members hold nothing, but let a lock expire recently and have acknowledged nothing since. The
	// application may be stuck on a poison record while its client goes on fetching.
	Overdue
	// Busy members hold records.
	Busy
	// OnLast members hold a last delivery.
	OnLast
)

// Member is what one broker knows of a member.
type Member struct {
	id string
	// held are the share-partitions in which it may hold records. One that this broker no longer leads counts until
	// the locks end or the member acknowledges there, because the member may still be processing its records.
	held         map[protocol.TopicPartition]*delivery.Partition
	last         *delivery.Partition // among held, with the last delivery; or nil
	acquiredAt   time.Duration
	overdueUntil time.Duration
	leftUntil    time.Duration                     // other brokers are told Busy until then: see Left
	reserved     map[protocol.NodeID]time.Duration // by other brokers, until their leases end
	claim        claim
}

// NewMember returns a member that holds nothing.
func NewMember(id string) *Member {
	return &Member{
		id: id, held: map[protocol.TopicPartition]*delivery.Partition{}, reserved: map[protocol.NodeID]time.Duration{},
	}
}

// Acquired notes that the member received records.
func (m *Member) Acquired(now time.Duration, tp protocol.TopicPartition, p *delivery.Partition) {
	m.held[tp], m.acquiredAt = p, now
	if _, last := p.Holds(m.id, now); last {
		m.last = p
	}
}

// Acknowledged notes an acknowledgement, even one that failed. current is the share-partition's machine, or nil.
func (m *Member) Acknowledged(tp protocol.TopicPartition, current *delivery.Partition) {
	m.overdueUntil = 0
	if p := m.held[tp]; p != current {
		delete(m.held, tp)
		if p == m.last {
			m.last = nil
		}
	}
}

// Expired notes that a lock of the member expired. It is Overdue until the given time.
func (m *Member) Expired(until time.Duration) { m.overdueUntil = until }

// Left notes that the member's share session ended, which releases its records. It has probably failed, and its fetch
// on another broker may still be waiting. A last delivery given to that fetch would be lost.
func (m *Member) Left(now time.Duration) {
	clear(m.held)
	m.last, m.overdueUntil, m.leftUntil = nil, 0, now+Lease
}

// Joined notes that the member opened a share session.
func (m *Member) Joined() { m.leftUntil = 0 }

// Load is what the member holds on this broker.
func (m *Member) Load(now time.Duration) Load {
	if m.onLast(now) {
		return OnLast
	}
	for tp, p := range m.held { // in no order: any
		if holds, _ := p.Holds(m.id, now); holds {
			return Busy
		}
		delete(m.held, tp)
	}
	if now < m.overdueUntil {
		return Overdue
	}
	return Idle
}

func (m *Member) onLast(now time.Duration) bool {
	if m.last != nil {
		if _, last := m.last.Holds(m.id, now); !last {
			m.last = nil
		}
	}
	return m.last != nil
}

// Responsive reports whether no broker is known to have the member as Overdue.
func (m *Member) Responsive(now time.Duration) bool {
	return now >= m.overdueUntil && m.claim.elsewhere != Overdue
}

// Barred reports whether the member must receive nothing: it holds a last delivery, or another broker reserved it.
func (m *Member) Barred(now time.Duration) bool { return m.onLast(now) || m.Reserved(now) }

// Reserved reports whether another broker has a reservation.
func (m *Member) Reserved(now time.Duration) bool {
	maps.DeleteFunc(m.reserved, func(_ protocol.NodeID, until time.Duration) bool { return until <= now })
	return len(m.reserved) > 0
}

// Reserve handles the request of the broker from, on the broker self, and returns the response. A lease of 0 cancels.
func (m *Member) Reserve(now time.Duration, self, from protocol.NodeID, lease time.Duration) Load {
	if lease > 0 && m.claim.active && self < from {
		return Busy
	}
	m.reserved[from] = now + min(lease, Lease)
	if now < m.leftUntil {
		return Busy
	}
	return m.Load(now)
}

// MayTakeLast reports whether the member may receive a last delivery now. An Overdue member may only if no responsive
// one could take the record, which others reports.
func (m *Member) MayTakeLast(now time.Duration, others func() bool) bool {
	if !m.claim.confirmed(now) || m.Reserved(now) {
		return false
	}
	load := max(m.Load(now), m.claim.elsewhere)
	return load == Idle || load == Overdue && !others()
}

// Patience is how long a fetch may wait that receives nothing because of what the member holds. The member's
// acknowledgements queue behind that fetch on its connection. The time grows, so that a slow member does not spin.
func (m *Member) Patience(now time.Duration) time.Duration {
	return min(max((now-m.acquiredAt)/2, retryMin), retryMax)
}
