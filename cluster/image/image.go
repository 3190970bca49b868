package image

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/quota"
)

// Image is one version of the cluster's metadata. It is immutable and safe for any number of readers; what it hands out is shared
// and must not be changed.
type Image struct {
	ClusterID string
	// BootstrapLevel is the feature level at which the cluster was created; 0 if that was below 3.
	BootstrapLevel int16
	// MetadataOffset is the raft index of the last entry folded in; -1 in Empty.
	MetadataOffset int64
	// TopologyOffset is the MetadataOffset of the last change of which topics there are and how many partitions they have: who derives
	// something from these looks again when it moved. Not part of Hash; after a snapshot it may be later than the change.
	TopologyOffset int64
	// ACLOffset is the same for the rules of who may do what.
	ACLOffset int64
	// ChangeOffset is the MetadataOffset of the last entry that was more than the periodic RemoteStoreSet. It is not
	// part of Hash.
	ChangeOffset int64
	// ControllerID is the raft leader as far as this node knows, or NoNode.
	ControllerID protocol.NodeID
	// Lost are nodes that serve as far as was agreed, and that this one lost its link to a moment ago: others may be about to lead in their place.
	Lost []protocol.NodeID
	// NextProducerID is the first producer id not yet given out.
	NextProducerID protocol.ProducerID
	// ProducerIDFloor is the lowest producer ID that a broker may issue, also from a block that it already has.
	ProducerIDFloor protocol.ProducerID

	trees      any // see treesOf
	acls       *acl.Rules
	quotas     *quota.Table
	partitions int
	sizes      Sizes

	term           TermStarted
	earlierTerms   []TermStarted // oldest first; shared with other images
	leaderEpochMax protocol.LeaderEpoch
	remoteStore    protocol.RemoteStore
	activeStore    *protocol.ActiveStore
	restores       []*protocol.Restore
}

// goneMax bounds the deleted topics that are remembered, about 25 bytes each in a snapshot. What a broker that was away longer still holds of
// others is a stray.
const goneMax = 1 << 16

// Empty is the image before the first record.
func Empty() *Image {
	return &Image{
		MetadataOffset: -1,
		TopologyOffset: -1,
		ACLOffset:      -1,
		ChangeOffset:   -1,
		ControllerID:   protocol.NoNode,
		trees:          newTrees(),
		acls:           acl.NewRules(),
		quotas:         quota.NewTable(),
	}
}

// WithController is the same image with another ControllerID.
func (m *Image) WithController(id protocol.NodeID) *Image {
	out := *m
	out.ControllerID = id
	return &out
}

// WithLost is the same image with other Lost.
func (m *Image) WithLost(nodes []protocol.NodeID) *Image {
	out := *m
	out.Lost = nodes
	return &out
}

// Topic finds a topic by name.
func (m *Image) Topic(name string) (*Topic, bool) { return treesOf(m).topics.Get(name) }

// TopicByID finds a topic by id.
func (m *Image) TopicByID(id protocol.TopicID) (*Topic, bool) {
	return treesOf(m).topicsByID.Get(string(id[:]))
}

// Find returns a partition and its topic. The partition is nil if it does not exist.
func (m *Image) Find(tp protocol.TopicPartition) (*Topic, *Partition) {
	t, ok := m.TopicByID(tp.Topic)
	if !ok {
		return nil, nil
	}
	p, _ := t.Partition(tp.Partition)
	return t, p
}

// Colliding finds a topic whose name differs from name only in '.' against '_': metrics of the two could not be told apart, so they
// may not both exist. A topic of that very name is not one.
func (m *Image) Colliding(name string) (other string, ok bool) {
	other, ok = treesOf(m).unified.Get(UnifyCollisions(name))
	return other, ok && other != name
}

// UnifyCollisions is the same for names that collide. Source: Topic.unifyCollisionChars.
func UnifyCollisions(name string) string { return strings.ReplaceAll(name, ".", "_") }

// ACLs are the rules of who may do what. They must not be changed.
func (m *Image) ACLs() *acl.Rules { return m.acls }

// Quotas are how much clients may use. They must not be changed.
func (m *Image) Quotas() *quota.Table { return m.quotas }

// ConfiguredGroups are the groups that have settings of their own, in order.
func (m *Image) ConfiguredGroups() []string { return treesOf(m).groups.Keys() }

// ClientMetrics are the subscriptions to what clients measure, in order (KIP-714).
func (m *Image) ClientMetrics() []string { return treesOf(m).told.Keys() }

// ClientMetricsConfig lists the settings of such a subscription in order of key.
func (m *Image) ClientMetricsConfig(name string) []protocol.ConfigEntry {
	entries, _ := treesOf(m).told.Get(name)
	return entries
}

// Gone are the topics that were deleted last, in that order: what is left of them on a disk may be deleted.
func (m *Image) Gone() []protocol.TopicID { return treesOf(m).gone.Values() }

// NumTopics counts topics.
//
//go:noinline
func (m *Image) NumTopics() int { return treesOf(m).topics.Len() }

// NumPartitions counts the partitions of all topics.
func (m *Image) NumPartitions() int { return m.partitions }

// EachTopic calls f for every topic in order of name until it returns false: for t := range img.EachTopic.
func (m *Image) EachTopic(f func(t *Topic) bool) {
	treesOf(m).topics.Scan(func(_ string, t *Topic) bool { return f(t) })
}

// EachTopicFrom is EachTopic beginning with the first topic whose name is not less than name.
func (m *Image) EachTopicFrom(name string, f func(t *Topic) bool) {
	treesOf(m).topics.Ascend(name, func(_ string, t *Topic) bool { return f(t) })
}

// Node finds a registered node.
func (m *Image) Node(id protocol.NodeID) (*Node, bool) { return treesOf(m).nodes.Get(id) }

// Nodes lists the registered nodes in order of id.
func (m *Image) Nodes() []*Node { return treesOf(m).nodes.Values() }

// LiveNodes lists the nodes that may get replicas and leadership: neither fenced nor shutting down; in order of id.
func (m *Image) LiveNodes() []*Node {
	return slices.DeleteFunc(m.Nodes(), func(n *Node) bool { return n.Fenced || n.InControlledShutdown })
}

// Cordoned reports whether a node is to get no new replicas: cordoned.log.dirs says so of all its directories (KIP-1066).
func (m *Image) Cordoned(id protocol.NodeID) bool {
	return slices.Contains(m.BrokerConfig(id), protocol.ConfigEntry{Key: "cordoned.log.dirs", Value: "*"})
}

// InMaintenance reports whether broker.maintenance is set for a node.
func (m *Image) InMaintenance(id protocol.NodeID) bool { return m.isSet(id, "broker.maintenance") }

// Open are those of some nodes that may get new replicas, in a slice of their own.
func (m *Image) Open(nodes []*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return m.Cordoned(n.ID) })
}

// Leader is whom clients are told to go to for a partition: the node that leads it, or NoNode if that is fenced or about to stop. The partition keeps its
// leader in the metadata meanwhile: it goes on serving those who reach it, and nobody has to be elected when it is back.
// A node that is about to stop counts as the leader until its pending handover ends.
func (m *Image) Leader(p *Partition) protocol.NodeID {
	if n, ok := treesOf(m).nodes.Get(p.Leader); !ok || n.Fenced || n.InControlledShutdown && p.Handover() == nil {
		return protocol.NoNode
	}
	return p.Leader
}

// TopicConfig lists a topic's own settings in order of key; nil if there are none or no such topic.
func (m *Image) TopicConfig(name string) []protocol.ConfigEntry {
	if t, ok := treesOf(m).topics.Get(name); ok {
		return t.Config
	}
	return nil
}

// BrokerConfig lists the dynamic settings of one broker in order of key.
func (m *Image) BrokerConfig(id protocol.NodeID) []protocol.ConfigEntry {
	entries, _ := treesOf(m).brokers.Get(strconv.Itoa(int(id)))
	return entries
}

// DefaultBrokerConfig lists the dynamic cluster-wide broker settings in order of key.
func (m *Image) DefaultBrokerConfig() []protocol.ConfigEntry {
	entries, _ := treesOf(m).brokers.Get("")
	return entries
}

// GroupConfig lists a group's own settings in order of key. A group need not exist to have some.
func (m *Image) GroupConfig(id string) []protocol.ConfigEntry {
	entries, _ := treesOf(m).groups.Get(id)
	return entries
}

// Feature is the finalised level of a feature; 0 if it has none.
func (m *Image) Feature(name string) int16 {
	if name == ShareFeature {
		return shareVersion
	}
	level, _ := treesOf(m).features.Get(name)
	return level
}

// Node is one registration of a broker.
type Node struct {
	ID                   protocol.NodeID
	Epoch                protocol.BrokerEpoch // the MetadataOffset of the registration
	Incarnation          [16]byte
	Rack                 string // empty means none
	Fenced               bool
	InControlledShutdown bool
	Member               uint64 // who it is to raft; 0 if that is not known
	Peer                 string // host:port where other nodes reach it; empty: nowhere
	Build                string // the release it runs, for people
	Level                int16  // the newest it supports; 0 if it is from before there were levels
	Listeners            []protocol.Listener
}

// Listener finds an address by listener name.
func (n *Node) Listener(name string) (protocol.Listener, bool) {
	i := slices.IndexFunc(n.Listeners, func(l protocol.Listener) bool { return l.Name == name })
	if i < 0 {
		return protocol.Listener{}, false
	}
	return n.Listeners[i], true
}
