package whole

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
)

// asMembers answers for members; a group that nobody ever joined answers like an empty classic one.
func (g *Group) asMembers() members {
	if m := g.members(); m != nil {
		return m
	}
	return classic.New(g.id, classic.Config{})
}

// Commit stores offsets, at any time: also while an append of the machine is under way, or other commits are. If it leaves records,
// Committed must be called with the same m once their fate is known. Source: OffsetMetadataManager.commitOffset.
func (g *Group) Commit(now step.Now, m *protocol.CommitOffsets, out *step.Out) {
	if code := g.checkCommit(m); code != protocol.None {
		out.Answer(m, m.Failed(code))
		return
	}
	g.offsets.Commit(now, m, g.settings.Offsets(), out)
	if g.classic != nil && m.MemberID != "" {
		g.classic.Heard(now, m.MemberID)
	}
	out.Divisible = true
	if g.commits++; len(out.Records) == 0 {
		g.Committed(m)
	}
}

// Committed ends a commit, or what Beside began: its records are replayed, or certainly not in the log.
func (g *Group) Committed(m step.Command) {
	g.commits--
	if commit, ok := m.(*protocol.CommitOffsets); ok {
		g.offsets.Settle(commit)
	} else {
		g.share.Committed(m)
	}
}

// Commits is how many commits, and states of share-partitions, are under way.
func (g *Group) Commits() int { return g.commits }

// checkCommit says whether the sender may commit. A group that does not exist begins with the offsets of somebody without membership.
// Source: OffsetMetadataManager.validateOffsetCommit, validateTransactionalOffsetCommit.
func (g *Group) checkCommit(m *protocol.CommitOffsets) protocol.Code {
	if m.Generation >= 0 && !g.Exists() {
		if m.Old {
			return protocol.IllegalGeneration
		}
		return protocol.GroupIDNotFound
	}
	return g.asMembers().CheckCommit(m)
}

// Fetch answers with committed offsets, at any time.
func (g *Group) Fetch(now step.Now, m *protocol.FetchOffsets) any {
	if code := g.asMembers().CheckFetch(m); code != protocol.None {
		return m.Failed(code)
	}
	fetched := g.offsets.Fetch(m)
	g.fillAdded(now.Image, fetched.Offsets)
	return fetched
}

// deleteOffsets removes positions of topics nobody is subscribed to. Source: OffsetMetadataManager.deleteOffsets.
func (g *Group) deleteOffsets(m *protocol.DeleteOffsets, out *step.Out) {
	code := protocol.GroupIDNotFound
	if g.Exists() {
		code = g.asMembers().CheckDeleteOffsets()
	}
	if code != protocol.None {
		out.Answer(m, m.Failed(code))
		return
	}
	g.offsets.Delete(m, g.asMembers().Subscribed, out)
	if len(out.Records) > 0 {
		maps.DeleteFunc(g.added.first, func(t offsets.Topic, _ int32) bool {
			return slices.ContainsFunc(m.Offsets, func(w protocol.WantedOffset) bool { return w.Topic == t.Name })
		})
	}
	g.removed(out)
}

// delete removes a group without members. Source: GroupCoordinatorShard.deleteGroups.
func (g *Group) delete(m *protocol.DeleteGroup, out *step.Out) {
	invariant.Check(g.commits == 0, "group %q is deleted while %d commits are under way", g.id, g.commits)
	code := protocol.GroupIDNotFound
	if g.Exists() {
		code = g.asMembers().CheckDelete()
	}
	if code == protocol.None {
		g.offsets.DeleteAll(out)
		g.added.first = nil
		if g.logged() {
			out.Records = append(out.Records, g.members().Tombstone()...)
		}
		g.removed(out)
	}
	out.Answer(m, m.Failed(code))
}

// removed notes that each of the records is right by itself, as tombstones are, after which there is nothing to go on with.
func (g *Group) removed(out *step.Out) {
	if out.Divisible = true; len(out.Records) > 0 {
		g.writing = &writing{}
	}
}

// TopicsDeleted removes the offsets of topics that are gone. Nothing of the machine may be under way.
func (g *Group) TopicsDeleted(topics []offsets.Topic, out *step.Out) {
	g.offsets.DropTopics(topics, out)
	if g.share != nil {
		g.share.DropTopics(func(id protocol.TopicID) bool {
			return slices.ContainsFunc(topics, func(t offsets.Topic) bool { return t.ID == id })
		}, out)
	}
	g.removed(out)
}

// Offsets is the number of committed offsets.
func (g *Group) Offsets() int { return g.offsets.Len() }

// Vacant reports whether the group has neither members nor offsets, so that Sweep removes it. The state of a share
// group never expires.
func (g *Group) Vacant() bool {
	return g.share == nil && g.offsets.Empty() && g.logged() && !g.joined()
}

// Sweep removes what has expired, and the group with it if nothing else is left. Nothing of the machine may be under way. Source:
// GroupMetadataManager.cleanupExpiredOffsets, KIP-211.
func (g *Group) Sweep(now step.Now, out *step.Out) {
	since, subscribed, ok := g.asMembers().Expiry()
	if !ok || g.commits > 0 {
		return
	}
	expiry := offsets.Expiry{
		Retention: g.settings.OffsetsRetention(), EmptySince: since, MembersChanged: g.membersWritten,
		Subscribed: subscribed,
	}
	if all := g.offsets.Expire(now, expiry, out); all && g.logged() && !g.joined() {
		out.Records = append(out.Records, g.members().Tombstone()...)
	}
	g.removed(out)
}

// retainSubscribed resets the retention of the offsets that the current members use.
func (g *Group) retainSubscribed() {
	_, subscribed, expires := g.asMembers().Expiry()
	switch {
	case !expires:
		g.offsets.Resubscribed(func(string) bool { return true })
	case subscribed != nil:
		g.offsets.Resubscribed(subscribed)
	}
}
