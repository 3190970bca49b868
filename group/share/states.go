package share

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Beside decides OpenShare and SaveShare, at any time but while the group is removed or altered. If it leaves records, Committed must be called with the same m once
// their fate is known. Source: ShareCoordinatorShard.readState, writeState.
func (g *Group) Beside(now step.Now, m step.Command, out *step.Out) {
	switch m := m.(type) {
	case *protocol.OpenShare:
		g.open(now, m, out)
	case *protocol.SaveShare:
		g.save(m, out)
	}
}

// Committed ends what Beside began.
func (g *Group) Committed(m step.Command) {
	switch m := m.(type) {
	case *protocol.OpenShare:
		delete(g.saving, m.Partition)
		for _, tp := range g.openedWith[m.Partition] {
			delete(g.saving, tp)
		}
		delete(g.openedWith, m.Partition)
	case *protocol.SaveShare:
		delete(g.saving, m.State.Partition)
	}
}

func (g *Group) open(now step.Now, m *protocol.OpenShare, out *step.Out) {
	s := g.states[m.Partition]
	answer := &protocol.ShareOpened{Answer: protocol.Answer{ID: m.ID}}
	switch {
	case !g.exists:
		answer.Code = protocol.GroupIDNotFound
	case g.saving[m.Partition]: // what is opened must be what is in the log then
		answer.Code = protocol.CoordinatorLoadInProgress
	case s == nil:
		answer.State = g.initialize(now, m, out)
	case s.LeaderEpoch > m.LeaderEpoch:
		answer.Code = protocol.FencedLeaderEpoch
	default: // also if it is the same leader: what it sent before may still be on its way
		answer.State = *s
		answer.State.LeaderEpoch, answer.State.StateEpoch, answer.State.Version = m.LeaderEpoch, s.StateEpoch+1, 0
		g.store(&answer.State, out)
	}
	out.Answer(m, answer)
}

// addedMax bounds the states that are stored together with that of an added partition.
const addedMax = 10_000

// initialize stores the first state of a share-partition. One that was added after the group first consumed the topic
// starts at offset 0; share.auto.offset.reset would skip its first records. Source: KAFKA-20742.
//
// The highest partition with a state shows how many the group has known. So the first state of a topic is stored
// together with one for its last partition, and that of an added partition with those of the added ones below it.
func (g *Group) initialize(now step.Now, m *protocol.OpenShare, out *step.Out) protocol.ShareState {
	topic, number := m.Partition.Topic, m.Partition.Partition
	partitions := min(max(number, 0), addedMax) + 1 // this node's metadata may be behind the leader's
	if t, ok := now.Image.TopicByID(topic); ok {
		partitions = max(partitions, t.NumPartitions())
	}
	known := partitions
	for known > 0 && g.states[protocol.TopicPartition{Topic: topic, Partition: known - 1}] == nil {
		known--
	}
	start, from, to := int64(-1), number, number // from and to bound the other partitions to store
	switch {
	case known == 0:
		from, to = partitions-1, partitions
	case number >= known:
		start, from = 0, max(known, number-int32(min(step.RepeatsMax(g.id), addedMax)))
	}
	for n := from; n < to; n++ {
		if tp := (protocol.TopicPartition{Topic: topic, Partition: n}); n != number && !g.saving[tp] {
			g.openedWith[m.Partition] = append(g.openedWith[m.Partition], tp)
			g.store(&protocol.ShareState{
				Partition: tp, StateEpoch: firstEpoch(now), LeaderEpoch: protocol.NoLeaderEpoch, Start: start,
			}, out)
		}
	}
	s := protocol.ShareState{Partition: m.Partition, LeaderEpoch: m.LeaderEpoch, Start: start}
	s.StateEpoch = firstEpoch(now)
	g.store(&s, out)
	return s
}

func (g *Group) save(m *protocol.SaveShare, out *step.Out) {
	s, code := g.states[m.State.Partition], protocol.None
	switch {
	case !g.exists:
		code = protocol.GroupIDNotFound
	case s == nil || s.StateEpoch != m.State.StateEpoch:
		code = protocol.FencedStateEpoch
	case s.LeaderEpoch != m.State.LeaderEpoch:
		code = protocol.FencedLeaderEpoch
	case tooWide(m.State.Runs):
		code = protocol.InvalidRequest
	case s.Version >= m.State.Version: // it was sent twice
	case g.saving[m.State.Partition]:
		code = protocol.CoordinatorLoadInProgress
	default:
		g.store(&m.State, out)
	}
	out.Answer(m, m.Failed(code))
}

func (g *Group) store(s *protocol.ShareState, out *step.Out) {
	g.saving[s.Partition] = true
	out.Records = append(out.Records, g.stateRecord(s))
}

// firstEpoch is by chance, so that no leader takes a new state for one that it had before that was removed.
func firstEpoch(now step.Now) int32 { return int32(now.Rand() >> 34) }

// describeStates answers with all that is stored.
func (g *Group) describeStates(m *protocol.DescribeShares, out *step.Out) {
	answer := &protocol.SharesDescribed{Answer: protocol.Answer{ID: m.ID}}
	for _, tp := range g.partitions() {
		answer.States = append(answer.States, *g.states[tp])
	}
	out.Answer(m, answer)
}

// partitions are those of which something is stored, in order.
func (g *Group) partitions() []protocol.TopicPartition {
	return slices.SortedFunc(maps.Keys(g.states), protocol.TopicPartition.Compare)
}

// alter moves where the group begins, or forgets topics. Nothing may be under way beside it. Source: GroupCoordinatorService.alterShareGroupOffsets,
// deleteShareGroupOffsets.
func (g *Group) alter(now step.Now, m *protocol.AlterShares, out *step.Out) {
	if !g.Empty() {
		out.Answer(m, m.Failed(protocol.NonEmptyGroup))
		return
	}
	if !g.exists && len(m.Starts) == 0 {
		out.Answer(m, m.Failed(protocol.GroupIDNotFound))
		return
	}
	last := map[protocol.TopicPartition]int{} // one record each, however often it is named: every one repeats the name of the group
	for i, start := range m.Starts {
		last[start.Partition] = i
	}
	named := map[protocol.TopicID]bool{}
	for _, id := range m.Forget {
		named[id] = true
	}
	forgotten := slices.DeleteFunc(g.partitions(), func(tp protocol.TopicPartition) bool { return !named[tp.Topic] })
	tooLarge := int64(len(last)+len(forgotten))*int64(len(g.id)) > step.IndivisibleMax // as the append would end
	if tooLarge || step.RepeatsTooMuch(g.id, len(last)) {
		out.Answer(m, m.Failed(protocol.GroupMaxSizeReached))
		return
	}
	if !g.exists {
		out.Records = append(out.Records, g.groupRecord(0, 0))
	}
	for i, start := range m.Starts {
		if last[start.Partition] != i {
			continue
		}
		next := protocol.ShareState{Partition: start.Partition, StateEpoch: firstEpoch(now), LeaderEpoch: protocol.NoLeaderEpoch, Start: start.Offset}
		if s := g.states[start.Partition]; s != nil {
			next.StateEpoch, next.LeaderEpoch = s.StateEpoch+1, s.LeaderEpoch
		}
		out.Records = append(out.Records, g.stateRecord(&next))
	}
	for _, tp := range forgotten {
		out.Records = append(out.Records, g.forget(tp))
	}
	out.Answer(m, m.Failed(protocol.None))
}

// DropTopics forgets topics that are gone.
func (g *Group) DropTopics(gone func(protocol.TopicID) bool, out *step.Out) {
	for _, tp := range g.partitions() {
		if gone(tp.Topic) {
			out.Records = append(out.Records, g.forget(tp))
		}
	}
}
