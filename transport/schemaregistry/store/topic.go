package store

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
)

// batchBytesMax has room for a schema of the maximum size even if JSON escapes every byte of it.
const batchBytesMax = 16 << 20

// location is where the log is according to this node's metadata.
type location struct {
	partition protocol.TopicPartition
	leader    protocol.NodeID // without a topic, this node: its writer creates one
	epoch     protocol.LeaderEpoch
	isr       []protocol.NodeID
}

// locate finds the log, or says why the registry cannot use it.
func (s *Store) locate() (location, protocol.Fault) {
	return locate(s.config.Images.Load(), s.config.Images.Broker(), s.config.Node)
}

func locate(img *image.Image, broker *config.Broker, self protocol.NodeID) (location, protocol.Fault) {
	t, ok := img.Topic(protocol.SchemasTopic)
	if !ok {
		return location{leader: self}, protocol.Fault{}
	}
	if t.NumPartitions() != 1 {
		return location{}, failure("the topic _schemas has %d partitions, but the schema registry needs exactly one: "+
			"save any schemas in it, then run troupe topic delete _schemas", t.NumPartitions())
	}
	policy := broker.List("log.cleanup.policy")
	if own, ok := config.Find(t.Config, "cleanup.policy"); ok {
		policy = config.SplitList(own)
	}
	if slices.Contains(policy, "delete") {
		return location{}, failure("retention would delete schemas from the topic _schemas: " +
			"run troupe topic alter _schemas --set cleanup.policy=compact")
	}
	p, _ := t.Partition(0)
	return location{protocol.TopicPartition{Topic: t.ID}, p.Leader, p.LeaderEpoch, p.ISR}, protocol.Fault{}
}

// possibleLoss returns the offset at which the last leader began that may have lacked committed records. That is 0 if
// only an earlier topic of this name may have been lost with metadata. v is the leader's log, or nil without a topic.
func possibleLoss(img *image.Image, topic protocol.TopicID, v *partition.View) (offset int64, possible bool) {
	_, p := img.Find(protocol.TopicPartition{Topic: topic})
	topicLost := img.Term().Discontinuous || img.Term().Restarted || img.ClusterRestore() != nil
	if p == nil || v == nil {
		return 0, topicLost
	}
	epoch := max(p.UncleanEpoch(), p.PossibleLossEpoch())
	if len(img.Nodes()) > 1 { // a former replica may be absent, even if the metadata has it as live or as removed
		epoch = max(epoch, p.RestartEpoch())
	}
	if epoch == 0 {
		return 0, topicLost
	}
	for _, e := range v.Log.Epochs().All() {
		if protocol.LeaderEpoch(e.Epoch) >= epoch {
			return e.StartOffset, true
		}
	}
	return v.LogEndOffset, true
}

// reach returns local if node is this one, else the named router there. It is zero if there is no link.
func (s *Store) reach(node protocol.NodeID, router string, local actors.PID) actors.PID {
	switch {
	case node == s.config.Node:
		return local
	case s.config.Reach == nil:
		return actors.PID{}
	}
	return s.config.Reach(node, router)
}

// leading returns the local replica if it leads in the epoch and this node would know of a successor, else nil.
func (s *Store) leading(topic protocol.TopicID, epoch protocol.LeaderEpoch) (actors.PID, *partition.View) {
	if h := s.config.Table.Get(protocol.TopicPartition{Topic: topic}); h != nil && s.config.Images.InTouch() {
		if v := h.View(); v.Coordinates(epoch) {
			return h.PID, v
		}
	}
	return actors.PID{}, nil
}

// setReadOnly reports whether a mirror that writes like a producer has closed the topic to the registry.
func (s *Store) setReadOnly() bool {
	t, ok := s.config.Images.Load().Topic(protocol.SchemasTopic)
	return ok && config.HasSchemasReadOnly(t.Config)
}

// claim returns the controller command that creates the topic or marks it as this registry's, or nil if none is due.
func (s *Store) claim() actors.Command {
	img := s.config.Images.Load()
	settings := []protocol.ConfigEntry{
		{Key: "cleanup.policy", Value: "compact"}, {Key: protocol.SchemasMarker, Value: "true"},
	}
	t, exists := img.Topic(protocol.SchemasTopic)
	if !exists {
		wanted := s.config.Images.Broker().Int("offsets.topic.replication.factor")
		replicas := min(int(wanted), max(len(img.Open(img.Nodes())), img.ExpectedNodes()))
		return &protocol.CreateTopics{Topics: []protocol.NewTopic{{
			Name: protocol.SchemasTopic, Partitions: 1, ReplicationFactor: int16(max(replicas, 1)),
			Configs: append(settings, []protocol.ConfigEntry{
				{Key: "durability", Value: "disk"},
				{Key: "unclean.leader.election.enable", Value: "false"},
				{Key: "max.message.bytes", Value: strconv.Itoa(batchBytesMax)},
				{Key: "segment.bytes", Value: strconv.Itoa(4 * batchBytesMax)},
			}...),
		}}}
	}
	if config.HasSchemasMarker(t.Config) {
		return nil
	}
	resource := protocol.AlterResource{Type: protocol.ResourceTopic, Name: t.Name}
	for _, e := range settings {
		resource.Ops = append(resource.Ops, protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: e})
	}
	return &protocol.AlterConfigs{Resources: []protocol.AlterResource{resource}}
}

// probe is a controller command that changes nothing, and fails with UnknownTopicOrPartition if there is no topic.
func probe() actors.Command {
	topics := []protocol.GrowTopic{{Name: protocol.SchemasTopic, Count: 1}}
	return &protocol.CreatePartitions{Topics: topics, ValidateOnly: true}
}
