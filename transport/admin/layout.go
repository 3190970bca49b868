package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Layout is where the replicas of topics are, and where they go.
type Layout struct {
	topics map[string]protocol.TopicID
	Parts  map[TopicPartition]Placement
}

// Placement is where one partition is.
type Placement struct {
	Replicas []int32 // that have it or are getting it
	Target   []int32 // that will have it when no reassignment is under way any more, preferred leader first
	Adding   []int32 // that get it by a reassignment
	Moving   bool
	ISR      []int32
	Leader   int32 // -1 for none
}

// readLayout reads the layout of the topics; of all, also internal ones, if none are named.
func readLayout(ctx context.Context, c *Client, topics []string) (l Layout, err error) {
	if len(topics) > 0 {
		if _, err := c.SelectTopics(ctx, topics, false); err != nil {
			return l, err
		}
	}
	moves, err := c.ListReassignments(ctx)
	if err != nil {
		return l, err
	}
	return c.ReadLayout(ctx, topics, moves)
}

// ListReassignments asks the controller which partitions move.
func (c *Client) ListReassignments(ctx context.Context) (*kmsg.ListPartitionReassignmentsResponse, error) {
	ask := kmsg.NewPtrListPartitionReassignmentsRequest()
	ask.Topics, ask.TimeoutMillis = nil, int32(c.config.Timeout.Milliseconds())
	moves, err := ask.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(moves.ErrorCode)
	}
	return moves, err
}

// ReadLayout is where the partitions of topics, or of all, are and move to.
func (c *Client) ReadLayout(ctx context.Context, topics []string, moves *kmsg.ListPartitionReassignmentsResponse) (l Layout, err error) {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = nil
	got, err := metadata.RequestWith(ctx, c)
	if err != nil {
		return l, err
	}
	l = Layout{topics: map[string]protocol.TopicID{}, Parts: map[TopicPartition]Placement{}}
	for _, t := range got.Topics {
		if name := display.OrEmpty(t.Topic); len(topics) == 0 || slices.Contains(topics, name) {
			l.topics[name] = t.TopicID
			for _, p := range t.Partitions {
				l.Parts[TopicPartition{name, p.Partition}] = Placement{Replicas: p.Replicas, Target: p.Replicas, ISR: p.ISR, Leader: p.Leader}
			}
		}
	}
	for _, t := range moves.Topics {
		for _, p := range t.Partitions {
			if at, ok := l.Parts[TopicPartition{t.Topic, p.Partition}]; ok {
				at.Target, at.Adding, at.Moving = WithoutNodes(p.Replicas, p.RemovingReplicas), p.AddingReplicas, true
				l.Parts[TopicPartition{t.Topic, p.Partition}] = at
			}
		}
	}
	return l, nil
}

// hiddenTopics counts the topics that are in no layout, because the user may not describe them.
func hiddenTopics(ctx context.Context, c *Client) (n int, _ error) {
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
func everyTopic(ctx context.Context, c *Client) (names []string) {
	if listed, err := c.ListResources(ctx, kmsg.ConfigResourceTypeTopic); err == nil {
		return listed
	}
	for at := range sizesOf(ctx, c, nil) {
		names = append(names, at.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// names are the topics in order.
func (l Layout) names() []string { return slices.Sorted(maps.Keys(l.topics)) }

// placement is the layout as the rules of placement take it: topics in the order of names, partitions in order. It shares nothing with l.
func (l Layout) placement() (out []placement.Topic) {
	for _, name := range l.names() {
		t := placement.Topic{ID: l.topics[name]}
		for i := int32(0); ; i++ {
			p, ok := l.Parts[TopicPartition{name, i}]
			if !ok {
				break
			}
			t.Replicas = append(t.Replicas, convertNodes[protocol.NodeID](p.Target))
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
func (l Layout) left(target []placement.Topic, ids ...protocol.NodeID) (out []TopicPartition) {
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			if slices.ContainsFunc(ids, func(id protocol.NodeID) bool { return slices.Contains(replicas, id) }) {
				out = append(out, TopicPartition{name, int32(number)})
			}
		}
	}
	return out
}

// movesTo is what has to be done for the replicas to be where target has them, and what is being done: topics in the order of names.
func (l Layout) movesTo(ctx context.Context, c *Client, target []placement.Topic) Moves {
	out := Moves{}
	for i, name := range l.names() {
		for number, replicas := range target[i].Replicas {
			now := l.Parts[TopicPartition{name, int32(number)}]
			one := Move{Topic: name, Partition: int32(number), Replicas: WithoutNodes(now.Replicas, now.Adding), Target: convertNodes[int32](replicas), State: MovePlanned}
			one.pinning = protocol.KeepPin
			same := slices.Equal(one.Target, now.Target)
			if same && now.Moving {
				one.State, one.seen = MoveMoving, time.Now()
			}
			if !same || now.Moving {
				out = append(out, one)
			}
		}
	}
	out.measure(ctx, c)
	return out
}

// measure notes what has to be copied.
func (all Moves) measure(ctx context.Context, c *Client) {
	if len(all) == 0 {
		return
	}
	sizes := sizesOf(ctx, c, all.topics())
	for i := range all {
		all[i].measure(sizes)
	}
}

// topics are those of which something moves.
func (all Moves) topics() (out []string) {
	for _, m := range all {
		out = append(out, m.Topic)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (m *Move) measure(sizes replicaSizes) {
	m.size = -1
	for _, n := range sizes[TopicPartition{m.Topic, m.Partition}] {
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

// Without takes nodes out that the metadata still counts on.
func (l Layout) Without(gone []int32) {
	for at, p := range l.Parts {
		l.Parts[at] = p.Without(gone)
	}
}

func (p Placement) Without(gone []int32) Placement {
	if p.ISR = WithoutNodes(p.ISR, gone); slices.Contains(gone, p.Leader) {
		p.Leader = -1
	}
	return p
}

// PartitionNames are some names, and how many more there are.
func PartitionNames(parts []TopicPartition) string {
	const most = 5
	slices.SortFunc(parts, func(a, b TopicPartition) int { return ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition) })
	text := display.Count(len(parts), "partition")
	for i, p := range parts {
		if i == most {
			return text + ", ..."
		}
		text += map[bool]string{true: ": ", false: ", "}[i == 0] + p.Topic + ":" + display.Decimal(p.Partition)
	}
	return text
}

type TopicPartition struct {
	Topic     string
	Partition int32
}
