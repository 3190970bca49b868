package tasks

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// CheckCommit says whether the sender may commit, as for consumer groups (group/internal/consumer): one whose epoch is older than the group's knowledge of it may still
// commit to what its active tasks have read since before that epoch. Source: StreamsGroup.validateOffsetCommit.
func (g *Group) CheckCommit(c *protocol.CommitOffsets) protocol.Code {
	transactional := c.TransactionalID != "" || c.ProducerID != protocol.NoProducerID
	switch {
	case c.Generation < 0 && len(g.members) == 0, transactional && c.Generation == -1 && c.MemberID == "" && c.InstanceID == "":
		return protocol.None
	case !g.exists:
		return protocol.IllegalGeneration
	}
	m := g.members[c.MemberID]
	switch {
	case m == nil && mutation.Is(mutation.StrangerCommits):
		return protocol.None
	case m == nil:
		return protocol.UnknownMemberID
	case c.Old && !transactional:
		return protocol.UnsupportedVersion
	case c.Generation == m.epoch:
		return protocol.None
	}
	stale := protocol.StaleMemberEpoch
	if c.Old {
		stale = protocol.IllegalGeneration
	}
	seen := map[protocol.NamedPartition]bool{} // a million rows may name the same
	for i := range c.Offsets {
		row := &c.Offsets[i]
		if c.Generation > m.epoch {
			return stale
		}
		if row.Code != protocol.None {
			continue
		}
		at := protocol.NamedPartition{Topic: g.nameOf(row), Partition: row.Partition}
		if !seen[at] && !g.readSince(m, at.Topic, at.Partition, c.Generation) {
			return stale
		}
		seen[at] = true
	}
	return protocol.None
}

func (g *Group) nameOf(row *protocol.CommitOffset) string {
	if t, ok := g.img.TopicByID(row.TopicID); ok && row.Topic == "" {
		return t.Name
	}
	return row.Topic
}

// readSince reports whether an active task of m reads the partition, and has since epoch or before.
func (g *Group) readSince(m *member, topic string, partition, epoch int32) bool {
	if g.topology == nil {
		return false
	}
	for i := range g.topology.Subtopologies {
		s := &g.topology.Subtopologies[i]
		if !isRead(s, topic) {
			continue
		}
		for _, h := range []holding{m.assigned, m.revoking} {
			if since, ok := h[active][task{s.ID, partition}]; ok && epoch >= since {
				return true
			}
		}
	}
	return false
}

// isRead reports whether a subtopology reads the topic.
func isRead(s *protocol.Subtopology, topic string) bool {
	return slices.Contains(s.Sources, topic) || slices.ContainsFunc(s.Repartitions, func(r protocol.InternalTopic) bool { return r.Name == topic })
}

// CheckFetch says whether the sender may fetch offsets. Source: StreamsGroup.validateOffsetFetch.
func (g *Group) CheckFetch(c *protocol.FetchOffsets) protocol.Code {
	m := g.members[c.MemberID]
	switch {
	case c.MemberID == "" && c.Generation < 0:
		return protocol.None
	case m == nil:
		return protocol.UnknownMemberID
	case m.epoch != c.Generation:
		return protocol.StaleMemberEpoch
	}
	return protocol.None
}

// CheckDelete says whether the group may be deleted.
func (g *Group) CheckDelete() protocol.Code {
	if !g.Empty() {
		return protocol.NonEmptyGroup
	}
	return protocol.None
}

// CheckDeleteOffsets says whether offsets of topics that are not Subscribed may be deleted: always, as that is known.
func (g *Group) CheckDeleteOffsets() protocol.Code { return protocol.None }

// Subscribed reports whether members read the topic.
func (g *Group) Subscribed(topic string) bool {
	if g.topology == nil || len(g.members) == 0 {
		return false
	}
	for i := range g.topology.Subtopologies {
		if isRead(&g.topology.Subtopologies[i], topic) {
			return true
		}
	}
	return false
}

// Expiry says which offsets of the group expire: those of topics that are not subscribed. since is always zero.
func (g *Group) Expiry() (since time.Time, subscribed func(topic string) bool, ok bool) {
	return time.Time{}, g.Subscribed, true
}
