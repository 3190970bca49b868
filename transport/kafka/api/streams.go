package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// What the requests of streams groups share: the coordinator's words for what is on the wire, and back.

func topologyOf(wire *kmsg.StreamsGroupHeartbeatRequestTopology) *protocol.Topology {
	out := &protocol.Topology{Epoch: wire.Epoch}
	for i := range wire.Subtopologies {
		w := &wire.Subtopologies[i]
		s := protocol.Subtopology{
			ID: w.SubtopologyID, Sources: w.SourceTopics, Sinks: w.RepartitionSinkTopics,
			Changelogs: internalTopicsOf(w.StateChangelogTopics), Repartitions: internalTopicsOf(w.RepartitionSourceTopics),
		}
		for _, c := range w.CopartitionGroups {
			s.Copartitioned = append(s.Copartitioned, protocol.Copartition{Sources: c.SourceTopics, Repartitions: c.RepartitionSourceTopics})
		}
		out.Subtopologies = append(out.Subtopologies, s)
	}
	return out
}

func internalTopicsOf(wire []kmsg.TopicInfo) (out []protocol.InternalTopic) {
	for i := range wire {
		t := protocol.InternalTopic{Name: wire[i].Topic, Partitions: wire[i].NumPartitions, ReplicationFactor: wire[i].ReplicationFactor}
		for _, c := range wire[i].Configs {
			t.Configs = append(t.Configs, protocol.ConfigEntry{Key: c.Key, Value: c.Value})
		}
		out = append(out, t)
	}
	return out
}

func topicInfos(topics []protocol.InternalTopic) []kmsg.TopicInfo {
	out := make([]kmsg.TopicInfo, len(topics))
	for i, t := range topics {
		out[i] = kmsg.TopicInfo{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}
		for _, c := range t.Configs {
			out[i].Configs = append(out[i].Configs, kmsg.TopicInfoConfig{Key: c.Key, Value: c.Value})
		}
	}
	return out
}

func tasksOf(wire []kmsg.TaskIDs) (out []protocol.TaskIDs) {
	for i := range wire {
		out = append(out, protocol.TaskIDs{Subtopology: wire[i].SubtopologyID, Partitions: wire[i].Partitions})
	}
	return out
}

func streamsAssignment(t *protocol.Tasks) kmsg.StreamsAssignment {
	ids := func(rows []protocol.TaskIDs) []kmsg.TaskIDs {
		out := make([]kmsg.TaskIDs, len(rows))
		for i, row := range rows {
			out[i] = kmsg.TaskIDs{SubtopologyID: row.Subtopology, Partitions: row.Partitions}
		}
		return out
	}
	return kmsg.StreamsAssignment{ActiveTasks: ids(t.Active), StandbyTasks: ids(t.Standby), WarmupTasks: ids(t.Warmup)}
}

// offsetsOf keeps null, which says nothing, apart from empty: the member has no stores.
func offsetsOf(wire []kmsg.TaskOffset) (out []protocol.TaskOffset) {
	if wire != nil {
		out = make([]protocol.TaskOffset, 0, len(wire))
	}
	for i := range wire {
		out = append(out, protocol.TaskOffset{Subtopology: wire[i].SubtopologyID, Partition: wire[i].Partition, Offset: wire[i].Offset})
	}
	return out
}

func taskOffsets(rows []protocol.TaskOffset) []kmsg.TaskOffset {
	out := make([]kmsg.TaskOffset, len(rows))
	for i, row := range rows {
		out[i] = kmsg.TaskOffset{SubtopologyID: row.Subtopology, Partition: row.Partition, Offset: row.Offset}
	}
	return out
}
