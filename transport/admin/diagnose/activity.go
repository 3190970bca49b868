package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/internal/activity"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// observed is what the brokers have recorded of open connections.
type observed struct {
	// reported is false for Apache Kafka, and for principals without DESCRIBE on the cluster.
	reported bool
	// complete says that every node has reported all that matches, so what is absent has not happened.
	complete    bool
	connections []connection
}

type connection struct {
	activity.Seen
	node int32
}

// observe queries the nodes that are not gone.
func (s *survey) observe(ctx context.Context, q activity.Query) observed {
	out := observed{complete: len(s.gone) == 0}
	results := map[int32]*pending[*activity.Result]{}
	for _, n := range s.cluster.Nodes {
		if slices.Contains(s.gone, n.ID) {
			continue
		}
		results[n.ID] = begin(ctx, func(ctx context.Context) (*activity.Result, error) {
			req := kmsg.NewPtrDescribeClusterRequest()
			tagged.ActivityRequest.Set(&req.UnknownTags, q)
			resp, err := req.RequestWith(ctx, s.client.Broker(int(n.ID)))
			if err != nil {
				return nil, err
			}
			return tagged.ActivityResponse.Get(&resp.UnknownTags)
		})
	}
	for _, n := range s.cluster.Nodes {
		if results[n.ID] == nil {
			continue
		}
		result, _ := results[n.ID].wait() // the checks report a node that does not respond
		if result == nil {
			out.complete = false
			continue
		}
		out.reported, out.complete = true, out.complete && !result.Truncated
		for _, seen := range result.Connections {
			out.connections = append(out.connections, connection{seen, n.ID})
		}
	}
	return out
}

// consumption is what was observed of a group, by partition.
type consumption struct {
	reported, complete bool
	commits            map[admin.TopicPartition]activity.Position
	fetches            map[memberPartition]fetchPosition
	// connected is, by client.id and host, the age of the oldest connection.
	connected map[[2]string]time.Duration
}

// memberPartition names a member by what its Fetch requests show. Several members or groups can share that.
type memberPartition struct {
	client, host string
	admin.TopicPartition
}

type fetchPosition struct {
	activity.Position
	idle time.Duration // without a Fetch request
}

// consumptionOf keeps the newest commit and the most advanced fetch position of each partition.
func consumptionOf(o observed) consumption {
	out := consumption{
		reported: o.reported, complete: o.complete, commits: map[admin.TopicPartition]activity.Position{},
		fetches: map[memberPartition]fetchPosition{}, connected: map[[2]string]time.Duration{},
	}
	for _, c := range o.connections {
		who := [2]string{c.Client, c.Host}
		out.connected[who] = max(out.connected[who], c.Age, 1)
		for _, p := range c.Positions {
			at := admin.TopicPartition{Topic: p.Topic, Partition: p.Partition.Partition}
			if p.Group != "" {
				if old, ok := out.commits[at]; !ok || p.Still < old.Still {
					out.commits[at] = p
				}
				continue
			}
			key := memberPartition{c.Client, c.Host, at}
			old, ok := out.fetches[key]
			if !ok || p.Offset > old.Offset || p.Offset == old.Offset && c.FetchIdle < old.idle {
				out.fetches[key] = fetchPosition{p, c.FetchIdle}
			}
		}
	}
	return out
}

// observeGroup reads the commits of a group and the fetch positions of its members.
func (s *survey) observeGroup(ctx context.Context, g admin.GroupInfo, positions admin.Positions) consumption {
	q := activity.Query{Group: g.Group}
	for _, m := range g.Members {
		q.Clients = append(q.Clients, m.Client)
	}
	for _, p := range positions {
		q.Topics = append(q.Topics, p.Topic)
	}
	q.Clients, q.Topics = distinct(q.Clients), distinct(q.Topics)
	return consumptionOf(s.observe(ctx, q))
}
