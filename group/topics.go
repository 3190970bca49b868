package group

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// newTopic is an internal topic as it is created, with as many replicas as there are nodes if the setting asks for more. Source: DefaultAutoTopicCreationManager.creatableTopic,
// GroupCoordinatorService.groupMetadataTopicConfigs, TransactionStateManager.transactionTopicConfigs.
func newTopic(k kind, b *config.Broker, nodes int) protocol.NewTopic {
	prefix := "offsets.topic."
	if k == transactions {
		prefix = "transaction.state.log."
	}
	t := protocol.NewTopic{Name: k.topic(), Partitions: int32(b.Int(prefix + "num.partitions")), ReplicationFactor: int16(min(b.Int(prefix+"replication.factor"), int64(nodes)))}
	set := func(key, value string) {
		t.Configs = append(t.Configs, protocol.ConfigEntry{Key: key, Value: value})
	}
	set("cleanup.policy", "compact")
	const segmentBytesMin = 1 << 20 // of any topic; the broker's setting accepts less, with a warning
	set("segment.bytes", strconv.FormatInt(max(b.Int(prefix+"segment.bytes"), segmentBytesMin), 10))
	if k == groups {
		set("compression.type", "producer")
		return t
	}
	set("compression.type", "uncompressed")
	set("min.insync.replicas", strconv.FormatInt(b.Int(prefix+"min.isr"), 10))
	set("unclean.leader.election.enable", "false")
	return t
}
