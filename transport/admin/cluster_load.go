package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// NodeLoad is a node's latest load report.
type NodeLoad struct {
	Capacity int64           `json:"disk_bytes" doc:"of the log file systems, without reserved blocks; 0 if unknown"`
	Free     int64           `json:"disk_free_bytes"`
	Stored   int64           `json:"stored_bytes" doc:"size of all replicas"`
	BytesIn  int64           `json:"bytes_in_per_second" doc:"produced, without replication"`
	BytesOut int64           `json:"bytes_out_per_second" doc:"consumed, without replication"`
	Busiest  []PartitionLoad `json:"busiest" doc:"led partitions that the principal may describe, busiest first"`
}

// PartitionLoad is the client traffic of a partition's leader.
type PartitionLoad struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Rate      int64  `json:"bytes_per_second" doc:"in plus out"`
}

// LoadReports returns the gossiped load of the unfenced brokers, as one broker sees it. It needs DESCRIBE on the
// cluster. The map is empty if that broker is Apache Kafka.
func (c *Client) LoadReports(ctx context.Context) (map[protocol.NodeID]placement.Report, error) {
	out := map[protocol.NodeID]placement.Report{}
	_, load, err := c.describeBrokers(ctx)
	if load == nil {
		return out, err
	}
	if load.Denied {
		return out, kerr.ClusterAuthorizationFailed
	}
	maps.Copy(out, load.Reports)
	return out, nil
}

// describeBrokers lists the brokers, fenced ones included. The load is nil if the broker does not support it.
func (c *Client) describeBrokers(ctx context.Context) (*kmsg.DescribeClusterResponse, *tagged.Load, error) {
	return describeBrokersAt(ctx, c)
}

func describeBrokersAt(ctx context.Context, to kmsg.Requestor) (*kmsg.DescribeClusterResponse, *tagged.Load, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	tagged.LoadRequest.Set(&req.UnknownTags, struct{}{})
	resp, err := req.RequestWith(ctx, to)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, nil, err
	}
	load, err := tagged.LoadResponse.Get(&resp.UnknownTags)
	return resp, load, err
}

// setLoad adds load and maintenance to the nodes. It omits partitions that are not among topics.
func (nodes Nodes) setLoad(load *tagged.Load, topics []kmsg.MetadataResponseTopic) {
	if load == nil {
		return
	}
	names := busiestNames(load, topics)
	for i := range nodes {
		n := &nodes[i]
		n.Maintenance, n.Demoted = slices.Contains(load.Maintenance, n.ID), slices.Contains(load.Demoted, n.ID)
		r, ok := load.Reports[protocol.NodeID(n.ID)]
		if !ok || n.State == NodeUnreachable {
			continue
		}
		n.Load = &NodeLoad{r.Capacity, r.Free, r.Stored, r.BytesIn, r.BytesOut, []PartitionLoad{}}
		for _, m := range r.Busiest {
			if p := names[replicaKey{n.ID, m.Key}]; p != nil {
				n.Load.Busiest = append(n.Load.Busiest, PartitionLoad{p.Topic, p.Partition, m.Value})
			}
		}
	}
}

type replicaKey struct {
	node int32
	key  placement.Key
}

func busiestNames(load *tagged.Load, topics []kmsg.MetadataResponseTopic) map[replicaKey]*TopicPartition {
	names := map[replicaKey]*TopicPartition{}
	for id, r := range load.Reports {
		for _, m := range r.Busiest {
			names[replicaKey{int32(id), m.Key}] = nil
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			key := placement.KeyOf(protocol.TopicPartition{Topic: t.TopicID, Partition: p.Partition})
			for _, id := range p.Replicas {
				if _, wanted := names[replicaKey{id, key}]; wanted {
					names[replicaKey{id, key}] = &TopicPartition{display.OrEmpty(t.Topic), p.Partition}
				}
			}
		}
	}
	return names
}
