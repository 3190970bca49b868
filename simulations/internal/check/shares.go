package check

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Shares holds what members of share groups are given, and what they say of it, to what a queue promises (KIP-932). It is asked at once, not in the
// end, since each answer tells how often a record was delivered.
//
// Why it suffices: the delivery count names each delivery. So nobody else may have the same; one that was asked for when a later one had been seen may not be
// earlier; and behind the one that was accepted or rejected, and confirmed, there may be none.
type Shares struct {
	records map[sharedAt]*sharedRecord
	below   map[sharedAt]int64 // by group and partition: the group is done with all before
}

type sharedAt struct {
	group  string
	key    protocol.TopicPartition
	offset int64
}

type sharedRecord struct {
	counts  map[int16]string // who was given the delivery
	highest int16
	seen    int64 // when the highest was
	done    int16 // the delivery after which it was confirmed to be done; 0 if none was
	perhaps bool  // a member said so, and does not know whether it arrived
}

func (s *Shares) at(group string, key protocol.TopicPartition, offset int64) *sharedRecord {
	at := sharedAt{group, key, offset}
	r := s.records[at]
	if r == nil {
		if s.records == nil {
			s.records = map[sharedAt]*sharedRecord{}
		}
		r = &sharedRecord{counts: map[int16]string{}}
		s.records[at] = r
	}
	return r
}

// Delivered notes that a member was given a record, by a request sent at a time. It says what is wrong with that; empty: nothing.
func (s *Shares) Delivered(group, member string, key protocol.TopicPartition, offset int64, count int16, sent, now int64) string {
	r := s.at(group, key, offset)
	other, twice := r.counts[count]
	r.counts[count] = member
	switch {
	case twice:
		return fmt.Sprintf("delivery %d of offset %d went to %s and to %s", count, offset, other, member)
	case r.done > 0 && count > r.done:
		return fmt.Sprintf("offset %d was done with delivery %d, and %s was given delivery %d", offset, r.done, member, count)
	case count < r.highest && r.seen < sent:
		return fmt.Sprintf("%s was given delivery %d of offset %d after delivery %d", member, count, offset, r.highest)
	}
	if count > r.highest {
		r.highest, r.seen = count, now
	}
	return ""
}

// Done notes that a member was told that the group is done with a record, of which it had this delivery. If there was a later one it was somebody else's doing: who comes
// late is told the same.
func (s *Shares) Done(group string, key protocol.TopicPartition, offset int64, count int16) {
	if r := s.at(group, key, offset); r.highest > count {
		r.perhaps = true
	} else {
		r.done = count
	}
}

// Perhaps notes that a member said that it is done with a record, and does not know whether anybody heard it.
func (s *Shares) Perhaps(group string, key protocol.TopicPartition, offset int64) {
	s.at(group, key, offset).perhaps = true
}

// Left is the first record of a partition below end that the group is not done with, as far as its members know; deliveries is how many there may be. -1: there is none.
func (s *Shares) Left(group string, key protocol.TopicPartition, end int64, deliveries int16) int64 {
	if s.below == nil {
		s.below = map[sharedAt]int64{}
	}
	at := sharedAt{group, key, 0}
	for offset := s.below[at]; offset < end; offset++ {
		if r := s.records[sharedAt{group, key, offset}]; r == nil || r.done == 0 && !r.perhaps && r.highest < deliveries {
			s.below[at] = offset
			return offset
		}
	}
	s.below[at] = max(s.below[at], end)
	return -1
}
