package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ClusterMap is where the replicas of the topics that the principal may describe are.
type ClusterMap struct {
	Info       ClusterInfo   `json:"info"`
	Nodes      Nodes         `json:"nodes" nullable:"false"`
	Missing    []MissingNode `json:"missing_nodes,omitempty" doc:"fenced or unreachable"`
	Restricted bool          `json:"restricted" doc:"the principal lacks DESCRIBE on the cluster: no load or moves"`
	Moving     int           `json:"partitions_moving"`
	Topics     []TopicMap    `json:"-"`
}

// TopicMap is where the replicas of a topic are.
type TopicMap struct {
	Name       string                  `json:"name"`
	Unsettled  bool                    `json:"unsettled" doc:"a partition is offline, under-replicated or moving"`
	Counts     map[int32]ReplicaCounts `json:"counts" doc:"by node"`
	Partitions []PartitionMap          `json:"partitions,omitempty"`
}

// ReplicaCounts counts replicas by role.
type ReplicaCounts struct {
	Leaders   int `json:"leaders"`
	Followers int `json:"followers" doc:"in the ISR"`
	OutOfSync int `json:"out_of_sync"`
}

// PartitionMap is where the replicas of a partition are.
type PartitionMap struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader" doc:"-1 if there is none"`
	Replicas  []int32 `json:"replicas" nullable:"false"`
	ISR       []int32 `json:"isr"`
	Adding    []int32 `json:"adding,omitempty" doc:"replicas that a reassignment is creating"`
}

// MapCluster is made for polling: it names the brokers that do not respond instead of waiting for them.
// Info.Controller is -1 if the brokers do not report their load, because Apache Kafka names a random broker.
func (c *Client) MapCluster(ctx context.Context) (ClusterMap, error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil {
		return ClusterMap{}, list.err
	}
	live, missing := c.probeBrokers(ctx, list, kmsg.Tags{})
	var source kmsg.Requestor = c
	if len(live) > 0 { // always the same broker, so that the map does not step back in time
		source = c.Broker(int(slices.Sorted(maps.Keys(live))[0]))
	}
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, source)
	if err != nil {
		if metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, c); err != nil {
			return ClusterMap{}, err
		}
	}
	s := Cluster{Info: ClusterInfo{ClusterID: list.ClusterID, Controller: -1}}
	s.Info.Nodes, s.Info.Topics = len(list.Brokers), len(metadata.Topics)
	if list.load != nil && live[metadata.ControllerID] != nil {
		s.Info.Controller = metadata.ControllerID
	}
	var gone []int32
	for _, n := range missing {
		gone = append(gone, n.ID)
	}
	if len(live) > 0 {
		withoutBrokers(metadata.Topics, gone)
	}
	if list.load != nil && len(list.Brokers) > 1 { // without a quorum, Metadata names any live broker as the controller
		s.Info.Stale = len(live) == 0 || !list.load.Denied && quorumLost(ctx, source)
	}
	if s.Info.Stale {
		s.Info.Controller = -1
	}
	s.setNodes(list, gone, metadata.Topics)
	out := ClusterMap{Info: s.Info, Nodes: append(Nodes{}, s.Nodes...), Missing: missing}
	out.Restricted = list.load != nil && list.load.Denied ||
		list.load == nil && !c.MayOnCluster(ctx, protocol.ACLDescribe)
	var adding map[TopicPartition][]int32
	if s.Info.Behind > 0 && !out.Restricted && live[metadata.ControllerID] != nil { // a new replica is not in the ISR
		adding = c.addingReplicas(ctx, metadata.ControllerID)
	}
	out.Moving = len(adding)
	for _, t := range metadata.Topics {
		out.Topics = append(out.Topics, mapTopic(t, adding))
	}
	return out, nil
}

// quorumLost reports whether a broker knows of no active controller. It is false if the principal may not ask.
func quorumLost(ctx context.Context, broker kmsg.Requestor) bool {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	resp, err := newQuorumRequest().RequestWith(ctx, broker)
	if err != nil {
		return true
	}
	return noController(quorumOf(resp))
}

func (c *Client) addingReplicas(ctx context.Context, controller int32) map[TopicPartition][]int32 {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.TimeoutMillis = int32(probeWait.Milliseconds() / 2)
	moves, err := req.RequestWith(ctx, c.Broker(int(controller)))
	if err == nil {
		err = kerr.ErrorForCode(moves.ErrorCode)
	}
	if err != nil {
		c.warn("cannot list the replica moves: %v", problem.Explain(err))
		return nil
	}
	adding := map[TopicPartition][]int32{}
	for _, t := range moves.Topics {
		for _, p := range t.Partitions {
			adding[TopicPartition{t.Topic, p.Partition}] = p.AddingReplicas
		}
	}
	return adding
}

func mapTopic(t kmsg.MetadataResponseTopic, adding map[TopicPartition][]int32) TopicMap {
	out := TopicMap{Name: display.OrEmpty(t.Topic), Counts: map[int32]ReplicaCounts{}}
	for _, p := range t.Partitions {
		added := adding[TopicPartition{out.Name, p.Partition}]
		out.Partitions = append(out.Partitions, PartitionMap{p.Partition, p.Leader, p.Replicas, p.ISR, added})
		out.Unsettled = out.Unsettled || p.Leader < 0 || len(p.ISR) < len(p.Replicas)
		for _, id := range p.Replicas {
			n := out.Counts[id]
			switch {
			case id == p.Leader:
				n.Leaders++
			case slices.Contains(p.ISR, id):
				n.Followers++
			default:
				n.OutOfSync++
			}
			out.Counts[id] = n
		}
	}
	slices.SortFunc(out.Partitions, func(a, b PartitionMap) int { return int(a.Partition - b.Partition) })
	return out
}
