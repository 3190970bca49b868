package consumer

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/assignor"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// assign computes the target for epoch, as the members are after the change, and writes what differs. It returns the part of ch.plus.
// Source: TargetAssignmentBuilder.
func (g *Group) assign(now step.Now, epoch int32, ch *change, out *step.Out) (mine []protocol.TopicPartitions) {
	members := g.membersAfter(ch)
	in := g.assignorInput(ch, members)
	assign, ok := assignor.ByName(g.assignorAfter(ch))
	if !ok {
		assign = assignor.Uniform
	}
	for i, row := range assign(in) {
		m := members[i]
		if !equalRows(row, m.target) {
			out.Records = append(out.Records, g.targetMemberRecord(m.id, row))
		} else {
			row = m.target
		}
		if m == ch.plus {
			mine = row
		}
	}
	out.Records = append(out.Records, g.targetRecord(epoch, now.Wall.UnixMilli()))
	return mine
}

// membersAfter lists the members after the change, by id.
func (g *Group) membersAfter(ch *change) []*member {
	out := make([]*member, 0, len(g.order)+1)
	for _, m := range g.order {
		if !slices.Contains(ch.minus, m) {
			out = append(out, m)
		}
	}
	if ch.plus != nil {
		at, _ := slices.BinarySearchFunc(out, ch.plus.id, compareMember)
		out = slices.Insert(out, at, ch.plus)
	}
	return out
}

// assignorInput numbers the topics. Members with the same subscription, as most have, share one list.
func (g *Group) assignorInput(ch *change, members []*member) *assignor.Group {
	var topics []*image.Topic
	for _, name := range g.names(ch) {
		if t, ok := g.img.Topic(name); ok {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, func(a, b *image.Topic) int { return compareTopics(a.ID, b.ID) })
	in := &assignor.Group{Topics: make([]assignor.Topic, len(topics)), Members: make([]assignor.Member, len(members))}
	numbers := make(map[string]int32, len(topics))
	for i, t := range topics {
		in.Topics[i], numbers[t.Name] = assignor.Topic{ID: t.ID, Partitions: t.NumPartitions()}, int32(i)
	}
	with := func(before []int32, names []string) []int32 {
		if len(names) == 0 {
			return before
		}
		out := slices.Clone(before)
		for _, name := range names {
			if n, ok := numbers[name]; ok {
				out = append(out, n)
			}
		}
		slices.Sort(out)
		return slices.Compact(out)
	}
	matched := map[string][]int32{}
	for _, expression := range g.regexesInUse(ch) {
		matched[expression] = with(nil, g.matched(expression, ch.resolved))
	}
	for i, m := range members {
		in.Members[i] = assignor.Member{ID: m.id, InstanceID: m.instanceID, Given: m.target}
		if i > 0 && m.regex == members[i-1].regex && slices.Equal(m.topics, members[i-1].topics) {
			in.Members[i].Topics = in.Members[i-1].Topics
		} else {
			in.Members[i].Topics = with(matched[m.regex], m.topics)
		}
	}
	return in
}

// assignorAfter is the one that most members ask for; of equals, and if nobody asks, the one offered first.
// Source: ConsumerGroup.computePreferredServerAssignor.
func (g *Group) assignorAfter(ch *change) string {
	best, votes := assignor.UniformName, 0
	for i, name := range g.cfg.Assignors {
		n := g.assignors[name]
		if ch != nil {
			n -= ch.lost(func(m *member) bool { return m.assignor == name })
			if ch.plus != nil && ch.plus.assignor == name {
				n++
			}
		}
		if i == 0 || n > votes {
			best, votes = name, n
		}
	}
	return best
}
