package offsets

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Commits returns the times of the oldest and the newest committed offset of a topic; ok is false if there is none.
func (s *State) Commits(t Topic) (oldest, newest time.Time, ok bool) {
	p := s.committed.topics[t.Name]
	if p == nil {
		return oldest, newest, false
	}
	for _, e := range p.entries {
		if differ(e.rest.topicID, t.ID) {
			continue
		}
		at := time.UnixMilli(e.committed)
		if !ok || at.Before(oldest) {
			oldest = at
		}
		if at.After(newest) {
			newest = at
		}
		ok = true
	}
	return oldest, newest, ok
}

// StartAtZero commits offset 0 for those of the partitions [from, to) that have none, and reports whether all had one.
// No commit may be under way, or this one could overwrite it. The offsets expire with the topic's others.
func (s *State) StartAtZero(now step.Now, t Topic, from, to int32, out *step.Out) (complete bool) {
	value := Value{LeaderEpoch: protocol.NoLeaderEpoch, Expires: noExpiry, TopicID: t.ID}
	value.Committed = now.Wall.UnixMilli()
	if _, newest, ok := s.Commits(t); ok {
		value.Committed = newest.UnixMilli()
	}
	head, encoded := s.head(), AppendValue(nil, &value)
	complete = true
	for partition := from; partition < to; partition++ {
		if e := s.committed.get(t.Name, partition); e != nil && !differ(e.rest.topicID, t.ID) {
			continue
		}
		complete = false
		if s.unstable[place{t.Name, partition}] > 0 || len(out.Records) >= step.RepeatsMax(s.group) {
			continue // a transaction's earlier commit would give way to this one
		}
		key := appendKeyAfter(nil, head, Key{s.group, t.Name, partition})
		out.Records = append(out.Records, step.Record{Head: head, Key: key, Value: encoded})
	}
	return complete
}
