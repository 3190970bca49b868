package instance

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// Member epochs with a meaning of their own, and the status by which a group says that it is about to share its tasks.
const (
	joinEpoch, leaveEpoch, staticLeaveEpoch = 0, -1, -2
	assignmentDelayed                       = 5
)

// beats is the rule of a member of a streams group: what it says in heartbeats, and what the answers mean. It is pure. Every heartbeat has all tasks and how far the stores
// are, also if nothing has changed: so nothing depends on which of them arrived, or on what a new coordinator remembers. Source: KIP-1071; StreamsGroupHeartbeatRequestManager.
type beats struct {
	standing
	topology      *streams.Topology
	join          *kmsg.StreamsGroupHeartbeatRequest // what is said once
	endpointEpoch int32
}

func newBeats(t *streams.Topology, l layout, c Config, process string, as standing) *beats {
	join := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	join.Topology, join.ProcessID, join.ClientTags = described(t, l, max(c.ReplicationFactor, 0)), &process, []kmsg.StreamsGroupHeartbeatRequestClientTag{}
	if host, port, err := splitEndpoint(c.Endpoint); err == nil {
		join.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: host, Port: port}
	}
	return &beats{standing: as, topology: t, join: join, endpointEpoch: -1}
}

func splitEndpoint(endpoint string) (string, uint16, error) {
	host, port, err := net.SplitHostPort(endpoint)
	if n, wrong := strconv.ParseUint(port, 10, 16); err == nil && wrong == nil && host != "" {
		return host, uint16(n), nil
	}
	return "", 0, fmt.Errorf("invalid Config.Endpoint %q: use the host:port where other instances can reach this instance's Handler", endpoint)
}

// described is a topology for the group. Repartition topics have the partitions of the layout, so that the brokers need not come to the same by their own rule.
func described(t *streams.Topology, l layout, replicas int16) *kmsg.StreamsGroupHeartbeatRequestTopology {
	out, all := &kmsg.StreamsGroupHeartbeatRequestTopology{}, owned(t, l)
	info := func(topic string, partitions int32) kmsg.TopicInfo {
		i := kmsg.TopicInfo{Topic: topic, NumPartitions: partitions, ReplicationFactor: replicas}
		for _, key := range slices.Sorted(maps.Keys(all[topic].configs)) {
			i.Configs = append(i.Configs, kmsg.TopicInfoConfig{Key: key, Value: *all[topic].configs[key]})
		}
		return i
	}
	for _, p := range t.Parts {
		s := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: taskID{part: p.Number}.Subtopology()}
		for _, topic := range p.Sources {
			if slices.Contains(p.Internal, topic) {
				s.RepartitionSourceTopics = append(s.RepartitionSourceTopics, info(topic, l[topic]))
			} else {
				s.SourceTopics = append(s.SourceTopics, topic)
			}
		}
		for _, topic := range p.Sinks {
			if _, internal := all[topic]; internal {
				s.RepartitionSinkTopics = append(s.RepartitionSinkTopics, topic)
			}
		}
		for _, topic := range changelogs(p) {
			s.StateChangelogTopics = append(s.StateChangelogTopics, info(topic, 0))
		}
		for _, joined := range p.Joined {
			var g kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
			for _, topic := range joined {
				if i := slices.Index(p.Internal, topic); i >= 0 {
					g.RepartitionSourceTopics = append(g.RepartitionSourceTopics, int16(i))
				} else {
					g.SourceTopics = append(g.SourceTopics, int16(slices.Index(s.SourceTopics, topic)))
				}
			}
			s.CopartitionGroups = append(s.CopartitionGroups, g)
		}
		out.Subtopologies = append(out.Subtopologies, s)
	}
	return out
}

// request is the next heartbeat.
func (b *beats) request(claims assignment, stores map[taskID]sticky.Progress) *kmsg.StreamsGroupHeartbeatRequest {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	if b.epoch == joinEpoch {
		*r = *b.join
	}
	r.Group, r.MemberID, r.MemberEpoch, r.InstanceID, r.EndpointInformationEpoch = b.topology.Name, b.id, b.epoch, b.instance, b.endpointEpoch
	r.UserEndpoint = b.join.UserEndpoint             // Kafka forgets it otherwise
	rows := [sticky.Roles][]kmsg.TaskIDs{{}, {}, {}} // null would say nothing
	for _, id := range slices.SortedFunc(maps.Keys(claims), taskID.compare) {
		of := &rows[claims[id]]
		if n := len(*of); n == 0 || (*of)[n-1].SubtopologyID != id.Subtopology() {
			*of = append(*of, kmsg.TaskIDs{SubtopologyID: id.Subtopology()})
		}
		row := &(*of)[len(*of)-1]
		row.Partitions = append(row.Partitions, id.partition)
	}
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = rows[sticky.Active], rows[sticky.Standby], rows[sticky.Warmup]
	r.TaskOffsets, r.TaskEndOffsets = []kmsg.TaskOffset{}, []kmsg.TaskOffset{}
	for _, id := range slices.SortedFunc(maps.Keys(stores), taskID.compare) {
		p := stores[id]
		if r.TaskOffsets = append(r.TaskOffsets, kmsg.TaskOffset{SubtopologyID: id.Subtopology(), Partition: id.partition, Offset: p.Offset}); p.End != sticky.Unknown {
			r.TaskEndOffsets = append(r.TaskEndOffsets, kmsg.TaskOffset{SubtopologyID: id.Subtopology(), Partition: id.partition, Offset: p.End})
		}
	}
	return r
}

// farewell is the last heartbeat. A static member keeps its tasks until it is back, or its session ends.
func farewell(group string, as standing) *kmsg.StreamsGroupHeartbeatRequest {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	if r.Group, r.MemberID, r.InstanceID, r.MemberEpoch = group, as.id, as.instance, leaveEpoch; as.instance != nil {
		r.MemberEpoch = staticLeaveEpoch
	}
	return r
}

// news is what an answer means. Tasks and endpoints are nil if they are what they were.
type news struct {
	tasks     assignment
	endpoints map[taskID]string
	trouble   string
	interval  time.Duration
	describe  bool // the group wants to know the steps of the topology
}

// hear takes an answer without an error.
func (b *beats) hear(r *kmsg.StreamsGroupHeartbeatResponse) (news, error) {
	b.epoch, b.endpointEpoch = r.MemberEpoch, r.EndpointInformationEpoch
	n := news{interval: time.Duration(r.HeartbeatIntervalMillis) * time.Millisecond, describe: r.TopologyDescriptionRequired}
	for _, s := range r.Status {
		if s.StatusCode != assignmentDelayed {
			n.trouble = strings.TrimSpace(n.trouble + " " + s.StatusDetail)
		}
	}
	if r.ActiveTasks != nil {
		n.tasks = assignment{}
	}
	for role, rows := range [sticky.Roles][]kmsg.TaskIDs{r.ActiveTasks, r.StandbyTasks, r.WarmupTasks} {
		for _, row := range rows {
			part, err := strconv.Atoi(row.SubtopologyID)
			if err != nil || n.tasks == nil {
				return n, fmt.Errorf("the group assigned invalid tasks for subtopology %q", row.SubtopologyID)
			}
			for _, p := range row.Partitions {
				n.tasks[taskID{part, p}] = sticky.Role(role)
			}
		}
	}
	if r.PartitionsByUserEndpoint != nil {
		n.endpoints = map[taskID]string{}
	}
	for _, e := range r.PartitionsByUserEndpoint {
		for _, read := range e.ActivePartitions {
			part := slices.IndexFunc(b.topology.Parts, func(p *streams.Part) bool { return slices.Contains(p.Sources, read.Topic) })
			for _, p := range read.Partitions {
				n.endpoints[taskID{part, p}] = net.JoinHostPort(e.UserEndpoint.Host, strconv.Itoa(int(e.UserEndpoint.Port)))
			}
		}
	}
	return n, nil
}
