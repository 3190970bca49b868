package client

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// shareUnassignedWait bounds the heartbeat interval of a member without partitions, whose topic may be about to appear.
const shareUnassignedWait = time.Second

// shareMembership has the pure rules of a share group member's heartbeats. Locks do not depend on membership, so a
// fenced member keeps its records while it joins again.
type shareMembership struct {
	protocol.Member
	epoch      int32 // 0: not a member
	assignment []protocol.TopicPartitions
	dueAt      time.Duration // of the next heartbeat
}

// next returns the next heartbeat, or nil if there is no reason to join. It always names the topics, so that the broker
// reports one that the principal may no longer describe, which would otherwise just vanish from the routes.
func (s *shareMembership) next(topics []string) *protocol.HeartbeatShare {
	if s.epoch == 0 && len(topics) == 0 {
		return nil
	}
	topics = slices.Clone(topics)
	return &protocol.HeartbeatShare{Member: s.Member, MemberEpoch: s.epoch, Topics: topics, TopicsSet: true}
}

// responded takes the response to a heartbeat, and reports whether it is a permanent error.
func (s *shareMembership) responded(now time.Duration, m *protocol.ConsumerHeartbeat) (permanent bool) {
	switch {
	case Retries(m.Code):
	case Fences(m.Code) && s.epoch > 0: // on joining, GroupIDNotFound means a group of another type
		s.epoch, s.assignment = 0, nil
	case m.Failed():
		return true
	default:
		s.epoch, s.assignment = m.MemberEpoch, m.Assignment
		s.dueAt = now + m.Interval
		if len(s.assignment) == 0 {
			s.dueAt = min(s.dueAt, now+shareUnassignedWait)
		}
	}
	return false
}
