package replica

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// sealAfter is how long a stranded leader's tail must stay unacknowledged before it is sealed.
	sealAfter = 20 * time.Millisecond
	// sealBackoff is the least time between removing a seal and writing the next, because both sync the disk.
	sealBackoff = time.Second
)

// Seal states that the leader of Epoch has neither acknowledged nor committed any record at or above End.
type Seal struct {
	Epoch protocol.LeaderEpoch
	End   int64
}

// sealing is what a replica knows about its seal. See "Seals" in the comment of partition/internal/removal.
type sealing struct {
	// former is the seal of the last term, while the replica has not matched a later leader. It may be nil.
	former *Seal
	// onDisk says that a seal may be on the disk. Invariant: then the replica acknowledges, commits and confirms
	// nothing.
	onDisk bool

	watched   Seal          // of the leader, when sealAt was set
	sealAt    time.Duration // monotonic; 0 while the leader is not stranded with a tail
	notBefore time.Duration
}

// seal describes the term so far. The leader's predecessors may have acknowledged anything that it began with.
func (l *Leader) seal() Seal {
	if mutation.Is(mutation.SealIgnoresAcks) {
		return Seal{l.Epoch(), max(l.start, l.hw)}
	}
	return Seal{l.Epoch(), max(l.start, l.hw, l.acknowledged)}
}

// FoundSeal says that the log was opened with a seal, which is nil if it is unreadable. It precedes the first role.
func (m *Machine) FoundSeal(s *Seal) { m.sealing.former, m.sealing.onDisk = s, true }

// Seal returns the seal that describes a tail of this log, whether it is on the disk or not, or nil.
func (m *Machine) Seal() *Seal {
	s := m.sealing.former
	if m.leader != nil {
		s = new(m.leader.seal())
	}
	if s == nil || s.End >= m.LogEnd() {
		return nil
	}
	return s
}

// MayHaveAcknowledgedUncommitted reports whether the log has records above the high watermark that no seal covers.
func (m *Machine) MayHaveAcknowledgedUncommitted() bool {
	unacknowledgedFrom := m.LogEnd()
	if s := m.Seal(); s != nil {
		unacknowledgedFrom = s.End
	}
	return m.HighWatermark() < unacknowledgedFrom
}

// Sealed reports whether a seal may be on the disk. A follower must not report its position then.
func (m *Machine) Sealed() bool { return m.sealing.onDisk }

// BeginSeal returns a seal to write, or nil. The leader writes one when its tail makes no progress while it has too few
// replicas to commit, or quorumLost says that most of the cluster may be down. Only Unsealed lets it continue.
func (m *Machine) BeginSeal(now time.Duration, allowed, quorumLost bool) *Seal {
	s, l := &m.sealing, m.leader
	stranded := allowed && m.role == Leading && !s.onDisk && (quorumLost || len(l.term.ISR) < l.term.MinISR)
	if !stranded || l.seal().End >= l.LogEnd() || l.wouldProgress() {
		s.sealAt = 0
		return nil
	}
	if s.sealAt == 0 || s.watched != l.seal() {
		s.watched, s.sealAt = l.seal(), max(now+sealAfter, s.notBefore)
	}
	if now < s.sealAt {
		return nil
	}
	s.sealAt, s.onDisk, l.sealed = 0, true, true
	return new(s.watched)
}

// SealObstructs reports whether the seal on the disk must be removed, so that the replica can continue.
func (m *Machine) SealObstructs() bool {
	switch {
	case !m.sealing.onDisk:
		return false
	case m.role == Leading:
		return m.sealing.watched != m.leader.seal() || m.leader.wouldProgress()
	}
	return m.Agrees()
}

// wouldProgress reports whether the leader needs nothing from other replicas to acknowledge or commit more.
func (l *Leader) wouldProgress() bool {
	if l.parked.leader.len() > 0 {
		return true
	}
	for i := range l.members {
		if i != l.self && l.position(&l.members[i]) <= l.hw {
			return false
		}
	}
	return len(l.term.ISR) >= l.term.MinISR
}

// Unsealed says that the removal of the seal is durable.
func (m *Machine) Unsealed(now time.Duration) {
	m.sealing.onDisk, m.sealing.notBefore = false, now+sealBackoff
	if m.leader != nil {
		m.leader.sealed = false
		m.leader.advance()
	}
}
