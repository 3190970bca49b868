package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Availability is what decides whether a node can stop without stopping writes.
type Availability struct {
	Layout Layout
	// MinISR is min.insync.replicas by topic. A topic that it lacks needs one replica.
	MinISR map[string]int
	Voters []int32
	// Absent are the nodes that are down, or may be at any time because they are in maintenance.
	Absent []int32
}

// StopRisk is what would fail without a node. The zero value means that it is safe to stop.
type StopRisk struct {
	Offline    []TopicPartition `json:"offline,omitempty" doc:"would have no in-sync replica"`
	Unwritable []TopicPartition `json:"below_min_isr,omitempty" doc:"would reject acks=all"`
	NoQuorum   bool             `json:"no_quorum,omitempty" doc:"the other voters would be no majority"`

	needed int // the replication factor with which each of those partitions could spare a replica
}

// Without returns the risk of stopping a node.
func (a Availability) Without(node int32) (r StopRisk) {
	gone := append(slices.Clip(a.Absent), node)
	for at, p := range a.Layout.Parts {
		if !slices.Contains(p.ISR, node) {
			continue
		}
		switch left := len(WithoutNodes(p.ISR, gone)); {
		case left == 0:
			r.Offline = append(r.Offline, at)
		case left < min(a.MinISR[at.Topic], len(p.Replicas)-len(p.Adding)):
			r.Unwritable = append(r.Unwritable, at)
		default:
			continue
		}
		r.needed = max(r.needed, a.MinISR[at.Topic]+1)
	}
	order := func(x, y TopicPartition) int { return ComparePartitions(x.Topic, x.Partition, y.Topic, y.Partition) }
	slices.SortFunc(r.Offline, order)
	slices.SortFunc(r.Unwritable, order)
	r.NoQuorum = slices.Contains(a.Voters, node) && 2*len(WithoutNodes(a.Voters, gone)) <= len(a.Voters)
	return r
}

// Safe reports whether nothing would fail.
func (r StopRisk) Safe() bool { return len(r.Offline)+len(r.Unwritable) == 0 && !r.NoQuorum }

// String says what would fail.
func (r StopRisk) String() string {
	var parts []string
	if len(r.Offline) > 0 {
		parts = append(parts, fmt.Sprint("no in-sync replica would be left of ", PartitionNames(r.Offline)))
	}
	if len(r.Unwritable) > 0 {
		parts = append(parts, fmt.Sprint("min.insync.replicas would stop writes to ", PartitionNames(r.Unwritable)))
	}
	if r.NoQuorum {
		parts = append(parts, "the metadata quorum would have no majority")
	}
	return strings.Join(parts, "; ")
}

// Remedy says how to make the stop safe.
func (r StopRisk) Remedy() string {
	const wait = "wait until all other nodes are in service and in sync"
	if len(r.Offline)+len(r.Unwritable) == 0 {
		return wait + ", or run at least three nodes"
	}
	const more = ", or give the topics more replicas than min.insync.replicas: troupe topic reassign "
	if r.needed > 3 {
		return fmt.Sprint(wait, ", or lower min.insync.replicas", more, "TOPIC --replication ", r.needed)
	}
	return wait + more + "--replication 3"
}

// MinISRs returns min.insync.replicas by topic. With an error, it lacks some of the topics.
func (c *Client) MinISRs(ctx context.Context, topics ...string) (map[string]int, error) {
	permitted := c.Permitted(ctx, protocol.ACLDescribeConfigs, protocol.ACLTopic, topics...)
	if len(permitted) == 0 && len(topics) > 0 {
		return nil, kerr.TopicAuthorizationFailed
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range permitted {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			ConfigNames: []string{"min.insync.replicas"},
		})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(permitted) < len(topics) {
		err = kerr.TopicAuthorizationFailed
	}
	least := map[string]int{}
	for _, t := range resp.Resources {
		err = cmp.Or(err, kerr.ErrorForCode(t.ErrorCode))
		for _, one := range t.Configs {
			n, invalid := strconv.Atoi(display.OrEmpty(one.Value))
			if one.Name == "min.insync.replicas" && invalid == nil {
				least[t.ResourceName] = n
			}
		}
	}
	if err == nil && len(least) < len(topics) {
		err = errors.New("the response lacks the setting")
	}
	return least, err
}
