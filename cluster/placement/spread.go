package placement

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Topic is what a topic of a cluster has: the replicas of each partition, preferred leader first.
type Topic struct {
	ID       protocol.TopicID
	Replicas [][]protocol.NodeID
}

func (t Topic) at(number int) protocol.TopicPartition {
	return protocol.TopicPartition{Topic: t.ID, Partition: int32(number)}
}

// Vacate takes nodes out of the replicas of all topics, in place: each is replaced by the one of the others that has the least of the topic, and then of all.
// Replicas on other nodes stay, and so do those for which there is no other node.
func Vacate(topics []Topic, leaving []protocol.NodeID, others []Node) {
	(*Budget)(nil).Vacate(topics, leaving, others)
}

// Vacate is the function Vacate within the budget.
func (b *Budget) Vacate(topics []Topic, leaving []protocol.NodeID, others []Node) {
	m := newMover(topics, others, b)
	for _, id := range leaving {
		delete(m.otherRacks, id)
	}
	for _, t := range topics {
		m.begin(t)
		for number, replicas := range t.Replicas {
			changed := false
			for i, id := range replicas {
				if !slices.Contains(leaving, id) {
					continue
				}
				heir, ok := m.heir(t.ID, int32(number), replicas, i)
				if ok {
					m.replace(t.at(number), replicas, i, heir)
					changed = true
				}
			}
			if changed {
				m.leaders.shiftLeader(replicas)
			}
		}
	}
}

// Spread makes nodes equal, in place, by few moves: each has its share of the replicas of every topic and of all together, give or take one, unless racks are in
// the way, and leads its share of every topic. Replicas on nodes that are not named stay where they are.
func Spread(topics []Topic, nodes []Node) { (*Budget)(nil).Spread(topics, nodes) }

// Spread is the function Spread within the budget.
func (b *Budget) Spread(topics []Topic, nodes []Node) {
	m := newMover(topics, nodes, b)
	for _, t := range topics {
		m.begin(t)
		m.spreadRacks(t)
	}
	for moved := true; moved; {
		moved = false
		for _, t := range topics {
			for m.begin(t); m.shift(t, nil, anyOne) >= 0; {
				moved = true
			}
		}
	}
	for _, t := range topics {
		m.begin(t)
		m.leaders.spreadLeaders(t.Replicas)
	}
}

// Moved is a partition whose replicas are others now.
type Moved struct {
	Topic     int // index
	Partition int32
}

// Fill gives some nodes their share by few moves, in place, of at most so many partitions, each of which free says to be movable: as Spread does, but nothing goes
// from one of the others to another. Lead comes when there is nothing left to move.
func (b *Budget) Fill(topics []Topic, nodes []Node, to []protocol.NodeID, most int, free [][]bool) (out []Moved) {
	m := newMover(topics, nodes, b)
	for i, t := range topics {
		m.begin(t)
		for len(out) < most {
			number := m.shift(t, to, func(number int) bool { return free[i][number] })
			if number < 0 {
				break
			}
			m.leaders.shiftLeader(t.Replicas[number])
			free[i][number] = false
			out = append(out, Moved{i, int32(number)})
		}
	}
	return out
}

// Lead evens out, in place, who is preferred leader in the topics of which some nodes have replicas. No replica moves.
func Lead(topics []Topic, nodes []Node, some []protocol.NodeID) (out []Moved) {
	m := newMover(topics, nodes, nil)
	for i, t := range topics {
		before, theirs := make([]protocol.NodeID, len(t.Replicas)), false
		for number, replicas := range t.Replicas {
			before[number] = replicas[0]
			theirs = theirs || slices.ContainsFunc(replicas, func(id protocol.NodeID) bool { return slices.Contains(some, id) })
		}
		if !theirs {
			continue
		}
		m.begin(t)
		m.leaders.spreadLeaders(t.Replicas)
		for number, replicas := range t.Replicas {
			if replicas[0] != before[number] {
				out = append(out, Moved{i, int32(number)})
			}
		}
	}
	return out
}

// mover moves replicas of one topic after the other, and keeps count.
type mover struct {
	nodes             []protocol.NodeID // that may get replicas, in order
	racks             map[protocol.NodeID]string
	otherRacks        map[protocol.NodeID]string // of brokers that keep their replicas but get none
	replicas, leaders load
	budget            *Budget
}

func newMover(topics []Topic, nodes []Node, budget *Budget) *mover {
	m := &mover{racks: map[protocol.NodeID]string{}, otherRacks: map[protocol.NodeID]string{}, budget: budget}
	if budget != nil {
		for id, a := range budget.accounts {
			m.otherRacks[id] = a.rack
		}
	}
	for _, n := range nodes {
		m.nodes = append(m.nodes, n.ID)
		m.racks[n.ID] = n.Rack
	}
	slices.Sort(m.nodes)
	m.replicas.total, m.leaders.total = map[protocol.NodeID]int{}, map[protocol.NodeID]int{}
	for _, t := range topics {
		m.count(t, m.replicas.total, m.leaders.total)
	}
	return m
}

// begin takes up another topic.
func (m *mover) begin(t Topic) {
	m.replicas.topic, m.leaders.topic = map[protocol.NodeID]int{}, map[protocol.NodeID]int{}
	for _, id := range m.nodes {
		m.replicas.topic[id], m.leaders.topic[id] = 0, 0
	}
	m.count(t, m.replicas.topic, m.leaders.topic)
}

// count adds what the nodes have of a topic.
func (m *mover) count(t Topic, has, leads map[protocol.NodeID]int) {
	for _, replicas := range t.Replicas {
		for i, id := range replicas {
			if _, ok := m.racks[id]; !ok {
				continue
			}
			has[id]++
			if i == 0 {
				leads[id]++
			}
		}
	}
}

// crowd is how many of the other replicas are in the rack of a node that has replica i, or would.
func (m *mover) crowd(replicas []protocol.NodeID, i int, id protocol.NodeID) (n int) {
	for j, other := range replicas {
		rack, ok := m.racks[other]
		if !ok {
			rack, ok = m.otherRacks[other]
		}
		if ok && j != i && rack == m.racks[id] {
			n++
		}
	}
	return n
}

// heir is the best node for replica i of a partition, but for those that have one; false if there is none.
func (m *mover) heir(topic protocol.TopicID, number int32, replicas []protocol.NodeID, i int) (protocol.NodeID, bool) {
	var free []protocol.NodeID
	for _, id := range m.nodes {
		if !slices.Contains(replicas, id) &&
			m.budget.Fits(protocol.TopicPartition{Topic: topic, Partition: number}, id) {
			free = append(free, id)
		}
	}
	if len(free) == 0 {
		return protocol.NoNode, false
	}
	return slices.MinFunc(free, func(a, b protocol.NodeID) int {
		return cmp.Or(cmp.Compare(m.crowd(replicas, i, a), m.crowd(replicas, i, b)),
			compareBool(m.budget.full(a), m.budget.full(b)),
			m.replicas.compare(a, b), cmp.Compare(rank(topic, number, b), rank(topic, number, a)))
	}), true
}

func (m *mover) replace(tp protocol.TopicPartition, replicas []protocol.NodeID, i int, by protocol.NodeID) {
	invariant.Check(!slices.Contains(replicas, by) && m.budget.Fits(tp, by),
		"%v on %v cannot go to %d", tp, replicas, by)
	m.budget.refund(tp, replicas[i])
	m.budget.Take(tp, by)
	m.replicas.add(replicas[i], -1)
	m.replicas.add(by, 1)
	if i == 0 {
		m.leaders.add(replicas[i], -1)
		m.leaders.add(by, 1)
	}
	replicas[i] = by
}

// spreadRacks moves replicas that share a rack while another one has none.
func (m *mover) spreadRacks(t Topic) {
	for number, replicas := range t.Replicas {
		for i, id := range replicas {
			if _, ok := m.racks[id]; !ok || m.crowd(replicas, i, id) == 0 {
				continue
			}
			if heir, ok := m.heir(t.ID, int32(number), replicas, i); ok && m.crowd(replicas, i, heir) < m.crowd(replicas, i, id) {
				m.replace(t.at(number), replicas, i, heir)
			}
		}
	}
}

func anyOne(int) bool { return true }

// shift moves one replica of a partition that may move from a node with much to one with little, of those named; nil: any. It returns the partition's number, or -1
// if nothing makes nodes more equal.
func (m *mover) shift(t Topic, heirs []protocol.NodeID, may func(number int) bool) int {
	byLoad := slices.SortedStableFunc(slices.Values(m.nodes), m.replicas.compare)
	for _, to := range byLoad {
		if heirs != nil && !slices.Contains(heirs, to) {
			continue
		}
		for _, from := range slices.Backward(byLoad) {
			if !m.replicas.unequal(from, to) {
				continue
			}
			for number, replicas := range t.Replicas {
				i := slices.Index(replicas, from)
				if i >= 0 && may(number) && !slices.Contains(replicas, to) &&
					m.crowd(replicas, i, to) <= m.crowd(replicas, i, from) &&
					m.budget.Fits(t.at(number), to) {
					m.replace(t.at(number), replicas, i, to)
					return number
				}
			}
		}
	}
	return -1
}

// Resize gives the partitions of topics another number of replicas, in place: more on the nodes that have the least; fewer by taking away those on nodes that are
// not named, then those that share a rack, then those of the nodes that have most, but never the preferred leader. There must be as many nodes as replicas.
// A partition that fits on too few nodes within the budget gets fewer replicas.
func (b *Budget) Resize(topics []Topic, factor int, nodes []Node) {
	m := newMover(topics, nodes, b)
	for _, t := range topics {
		m.begin(t)
		for number := range t.Replicas {
			for len(t.Replicas[number]) > factor {
				m.drop(t, number)
			}
			m.widen(t, number, factor)
		}
	}
}

// Widen gives some partitions of a topic more replicas, in place, on the nodes that have the least of it. Those that are there stay. The preferred leader may
// be another one, as partitions that were made on one node all have that.
func (b *Budget) Widen(t Topic, partitions []int32, factor int, nodes []Node) {
	m := newMover([]Topic{t}, nodes, b)
	m.begin(t)
	some := make([][]protocol.NodeID, len(partitions))
	for i, number := range partitions {
		m.widen(t, int(number), factor)
		some[i] = t.Replicas[number]
	}
	m.leaders.spreadLeaders(some)
}

// widen adds replicas to a partition, as long as there are nodes for them.
func (m *mover) widen(t Topic, number, factor int) {
	for len(t.Replicas[number]) < factor {
		replicas := append(slices.Clip(t.Replicas[number]), protocol.NoNode)
		heir, ok := m.heir(t.ID, int32(number), replicas, len(replicas)-1)
		if !ok {
			return
		}
		m.replace(t.at(number), replicas, len(replicas)-1, heir)
		t.Replicas[number] = replicas
	}
}

// drop takes one replica of a partition away.
func (m *mover) drop(t Topic, number int) {
	replicas := t.Replicas[number]
	worst := slices.MaxFunc(replicas[1:], func(a, b protocol.NodeID) int {
		_, ofA := m.racks[a]
		_, ofB := m.racks[b]
		return cmp.Or(compareBool(ofB, ofA), cmp.Compare(m.crowd(replicas, slices.Index(replicas, a), a), m.crowd(replicas, slices.Index(replicas, b), b)), m.replicas.compare(a, b))
	})
	m.replicas.add(worst, -1)
	t.Replicas[number] = slices.DeleteFunc(replicas, func(id protocol.NodeID) bool { return id == worst })
}
