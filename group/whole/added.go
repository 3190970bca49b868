package whole

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
)

// A group that was reading a topic gets the topic's new partitions from their first record. Without a committed offset
// a client applies auto.offset.reset, which by default skips what was written before it noticed the partition. So the
// coordinator commits offset 0, and until that is in the log it responds as if it were.

// addedPartitions is what a group knows of added partitions. A new coordinator derives it from the times.
type addedPartitions struct {
	notes []protocol.ConfigEntry // of image.GrowthResource, as last seen
	// first is the first added partition of each topic that may still lack offsets.
	first map[offsets.Topic]int32
}

// noteGrowth finds the topics that have grown while the group was reading them. A group that was just loaded must prove
// that by a commit or a subscription from before; any other has seen every earlier note.
func (g *Group) noteGrowth(img *image.Image, loaded bool) {
	seen, notes := g.added.notes, img.Notes(image.GrowthResource)
	g.added.notes = notes
	if len(notes) == 0 || len(seen) == len(notes) && &seen[0] == &notes[0] || g.share != nil || !g.Exists() {
		return
	}
	for _, note := range notes {
		if _, old := config.Find(seen, note.Key); old {
			continue
		}
		growth, ok := img.Growth(note)
		if !ok {
			continue
		}
		t := offsets.Topic{Name: growth.Topic.Name, ID: growth.Topic.ID}
		oldest, _, committed := g.offsets.Commits(t)
		subscribed := g.subscribes(t.Name)
		if loaded {
			committed = committed && !oldest.After(growth.At)
			subscribed = subscribed && !g.membersWritten.After(growth.At)
		}
		if !committed && !subscribed {
			continue
		}
		if g.added.first == nil {
			g.added.first = map[offsets.Topic]int32{}
		}
		g.added.first[t] = min(growth.First, cmp.Or(g.added.first[t], growth.First))
	}
}

// subscribes reports whether a member is known to be subscribed to a topic.
func (g *Group) subscribes(topic string) bool {
	if g.classic != nil && !g.classic.KnowsSubscriptions() {
		return false
	}
	return g.members() != nil && g.members().Subscribed(topic)
}

// StartAddedPartitions commits offset 0 for added partitions that have none. Nothing of the machine may be under way.
// It reports false if it must be called again because commits are.
func (g *Group) StartAddedPartitions(now step.Now, out *step.Out) (done bool) {
	g.noteGrowth(now.Image, false)
	if len(g.added.first) == 0 || g.commits > 0 {
		return len(g.added.first) == 0
	}
	byName := func(a, b offsets.Topic) int { return cmp.Compare(a.Name, b.Name) }
	for _, t := range slices.SortedFunc(maps.Keys(g.added.first), byName) {
		topic, exists := now.Image.TopicByID(t.ID)
		if !exists || !g.reads(t) || g.offsets.StartAtZero(now, t, g.added.first[t], topic.NumPartitions(), out) {
			delete(g.added.first, t)
		}
	}
	g.removed(out)
	return true
}

func (g *Group) reads(t offsets.Topic) bool {
	_, _, committed := g.offsets.Commits(t)
	return committed || g.subscribes(t.Name)
}

// fillAdded gives offset 0 to the rows of added partitions whose commit is not in the log yet. A subscriber may also
// know of a partition before this node does.
func (g *Group) fillAdded(img *image.Image, rows []protocol.CommitOffset) {
	g.noteGrowth(img, false)
	for i := range rows {
		row := &rows[i]
		if row.Offset >= 0 || row.Code != protocol.None {
			continue
		}
		topic, exists := img.Topic(row.Topic)
		if !exists {
			continue
		}
		first, grown := g.added.first[offsets.Topic{Name: topic.Name, ID: topic.ID}]
		unknown := row.Partition >= topic.NumPartitions()
		if grown && row.Partition >= first && !unknown || unknown && g.subscribes(topic.Name) {
			row.Offset = 0
		}
	}
}
