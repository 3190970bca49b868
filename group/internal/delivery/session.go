package delivery

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Session is the share session of one member with one node: the partitions that it fetches there.
type Session struct {
	Partitions []protocol.TopicPartition
	epoch      int32 // that the next request must have
	turn       int   // where the next fetch begins, so that every partition gets its turn
}

// CheckSession says whether a request fits the session of its member, which is nil if there is none; full: there can be no more of them.
// Source: SharePartitionManager.newContext, acknowledgeSessionUpdate.
func CheckSession(s *Session, m *protocol.ShareFetch, full bool) protocol.Code {
	switch {
	case m.Epoch == 0 && m.AcksOnly:
		return protocol.InvalidShareSessionEpoch
	case m.Epoch == 0 && len(m.Acks) > 0:
		return protocol.InvalidRequest
	case m.Epoch == 0 && s == nil && full:
		return protocol.ShareSessionLimitReached
	case m.Epoch == 0:
		return protocol.None
	case s == nil:
		return protocol.ShareSessionNotFound
	case m.Epoch != s.epoch && m.Epoch != -1 && !m.Native:
		return protocol.InvalidShareSessionEpoch
	}
	return protocol.None
}

// Take takes in a request that fits, and says which partitions are new. What it adds and forgets may have millions of entries, the same ones many times.
func (s *Session) Take(m *protocol.ShareFetch) (added []protocol.TopicPartition) {
	if s.epoch++; s.epoch < 0 {
		s.epoch = 1
	}
	replaces := m.Native && !m.AcksOnly
	if len(m.Partitions)+len(m.Forgotten) == 0 && !replaces {
		return nil
	}
	known := make(map[protocol.TopicPartition]bool, len(s.Partitions))
	for _, tp := range s.Partitions {
		known[tp] = !replaces
	}
	for _, tp := range m.Partitions {
		if _, had := known[tp]; !had {
			added = append(added, tp)
		}
		known[tp] = true
	}
	for _, tp := range m.Forgotten {
		delete(known, tp)
	}
	s.Partitions = slices.DeleteFunc(append(s.Partitions, added...), func(tp protocol.TopicPartition) bool { return !known[tp] })
	return added
}

// Turn appends the partitions to dst, beginning with another one each time.
func (s *Session) Turn(dst []protocol.TopicPartition) []protocol.TopicPartition {
	if len(s.Partitions) == 0 {
		return dst
	}
	s.turn = (s.turn + 1) % len(s.Partitions)
	return append(append(dst, s.Partitions[s.turn:]...), s.Partitions[:s.turn]...)
}
