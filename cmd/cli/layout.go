package cli

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// layout is where the replicas of topics are, and where they go.
type layout struct {
	topics map[string]protocol.TopicID
	parts  map[topicPartition]placed
}

// placed is where one partition is.
type placed struct {
	replicas []int32 // that have it or are getting it
	target   []int32 // that will have it when no reassignment is under way any more, preferred leader first
	adding   []int32 // that get it by a reassignment
	moving   bool
	isr      []int32
	leader   int32 // -1 for none
}

// readLayout reads the layout of the topics; of all, also internal ones, if none are named.
func readLayout(ctx context.Context, c *client, topics []string) (l layout, err error) {
	if len(topics) > 0 {
		if _, err := selectTopics(ctx, c, topics, false); err != nil {
			return l, err
		}
	}
	moves, err := readMoves(ctx, c)
	if err != nil {
		return l, err
	}
	return readPlaces(ctx, c, topics, moves)
}

// readMoves asks the controller which partitions move.
func readMoves(ctx context.Context, c *client) (*kmsg.ListPartitionReassignmentsResponse, error) {
	ask := kmsg.NewPtrListPartitionReassignmentsRequest()
	ask.Topics, ask.TimeoutMillis = nil, int32(c.config.Timeout.Milliseconds())
	moves, err := ask.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(moves.ErrorCode)
	}
	return moves, err
}

// readPlaces is where the partitions of topics, or of all, are and move to.
func readPlaces(ctx context.Context, c *client, topics []string, moves *kmsg.ListPartitionReassignmentsResponse) (l layout, err error) {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = nil
	got, err := metadata.RequestWith(ctx, c)
	if err != nil {
		return l, err
	}
	l = layout{topics: map[string]protocol.TopicID{}, parts: map[topicPartition]placed{}}
	for _, t := range got.Topics {
		if name := value(t.Topic); len(topics) == 0 || slices.Contains(topics, name) {
			l.topics[name] = t.TopicID
			for _, p := range t.Partitions {
				l.parts[topicPartition{name, p.Partition}] = placed{replicas: p.Replicas, target: p.Replicas, isr: p.ISR, leader: p.Leader}
			}
		}
	}
	for _, t := range moves.Topics {
		for _, p := range t.Partitions {
			if at, ok := l.parts[topicPartition{t.Topic, p.Partition}]; ok {
				at.target, at.adding, at.moving = lessNodes(p.Replicas, p.RemovingReplicas), p.AddingReplicas, true
				l.parts[topicPartition{t.Topic, p.Partition}] = at
			}
		}
	}
	return l, nil
}

// hiddenTopics counts the topics that are in no layout, because the user may not describe them.
func hiddenTopics(ctx context.Context, c *client) (n int, _ error) {
	ask := kmsg.NewPtrMetadataRequest()
	for _, name := range everyTopic(ctx, c) {
		ask.Topics = append(ask.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	got, err := ask.RequestWith(ctx, c)
	if err != nil {
		return 0, err
	}
	for _, t := range got.Topics {
		if t.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			n++
		}
	}
	return n, nil
}

// everyTopic names topics by requests that want rights on the cluster alone. Who may not list them all (KIP-1142) learns of those on nodes that answer.
func everyTopic(ctx context.Context, c *client) (names []string) {
	ask := kmsg.NewPtrListConfigResourcesRequest()
	ask.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeTopic)}
	if got, err := ask.RequestWith(ctx, c); err == nil && got.ErrorCode == 0 && got.Version >= 1 {
		for _, r := range got.ConfigResources {
			names = append(names, r.Name)
		}
		return names
	}
	for at := range sizesOf(ctx, c, nil) {
		names = append(names, at.topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// names are the topics in order.
func (l layout) names() []string { return slices.Sorted(maps.Keys(l.topics)) }

// placement is the layout as the rules of placement take it: topics in the order of names, partitions in order. It shares nothing with l.
func (l layout) placement() (out []placement.Topic) {
	for _, name := range l.names() {
		t := placement.Topic{ID: l.topics[name]}
		for i := int32(0); ; i++ {
			p, ok := l.parts[topicPartition{name, i}]
			if !ok {
				break
			}
			t.Replicas = append(t.Replicas, convertNodes[protocol.NodeID](p.target))
		}
		out = append(out, t)
	}
	return out
}

func convertNodes[To, From ~int32](ids []From) []To {
	out := make([]To, len(ids))
	for i, id := range ids {
		out[i] = To(id)
	}
	return out
}

// left are the partitions of which target has a replica on one of these nodes.
func (l layout) left(target []placement.Topic, ids ...protocol.NodeID) (out []topicPartition) {
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			if slices.ContainsFunc(ids, func(id protocol.NodeID) bool { return slices.Contains(replicas, id) }) {
				out = append(out, topicPartition{name, int32(number)})
			}
		}
	}
	return out
}

// movesTo is what has to be done for the replicas to be where target has them, and what is being done: topics in the order of names.
func (l layout) movesTo(ctx context.Context, c *client, target []placement.Topic) moves {
	out := moves{}
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			now := l.parts[topicPartition{name, int32(number)}]
			one := move{Topic: name, Partition: int32(number), Replicas: lessNodes(now.replicas, now.adding), Target: convertNodes[int32](replicas), State: movePlanned}
			same := slices.Equal(one.Target, now.target)
			if same && now.moving {
				one.State, one.seen = moveMoving, time.Now()
			}
			if !same || now.moving {
				out = append(out, one)
			}
		}
	}
	out.measure(ctx, c)
	return out
}

// measure notes what has to be copied.
func (all moves) measure(ctx context.Context, c *client) {
	if len(all) == 0 {
		return
	}
	sizes := sizesOf(ctx, c, all.topics())
	for i := range all {
		all[i].measure(sizes)
	}
}

// topics are those of which something moves.
func (all moves) topics() (out []string) {
	for _, m := range all {
		out = append(out, m.Topic)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (m *move) measure(sizes replicaSizes) {
	m.size = -1
	for _, n := range sizes[topicPartition{m.Topic, m.Partition}] {
		m.size = max(m.size, n)
	}
	switch added := m.added(); {
	case len(added) == 0:
		m.Bytes = 0
	case m.size < 0:
		m.Bytes = -1
	default:
		m.Bytes = m.size * int64(len(added))
	}
}

// without takes nodes out that the metadata still counts on.
func (l layout) without(gone []int32) {
	for at, p := range l.parts {
		l.parts[at] = p.without(gone)
	}
}

func (p placed) without(gone []int32) placed {
	if p.isr = lessNodes(p.isr, gone); slices.Contains(gone, p.leader) {
		p.leader = -1
	}
	return p
}
