package cli

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// clusterInfo is a cluster at a glance.
type clusterInfo struct {
	ClusterID  string `json:"cluster_id"`
	Controller int32  `json:"controller" doc:"node id of who leads the metadata; -1 if nobody does"`
	Nodes      int    `json:"nodes"`
	Fenced     int    `json:"nodes_fenced" doc:"registered, and not there"`
	Topics     int    `json:"topics" doc:"internal ones too"`
	Partitions int    `json:"partitions"`
	Leaderless int    `json:"partitions_without_leader" doc:"nobody can read or write them"`
	Behind     int    `json:"partitions_under_replicated" doc:"a replica is missing or behind"`
}

func (i clusterInfo) table() [][]string {
	return [][]string{
		{"CLUSTER", "CONTROLLER", "NODES", "FENCED", "TOPICS", "PARTITIONS", "LEADERLESS", "UNDER-REPLICATED"},
		{i.ClusterID, decimal(i.Controller), decimal(i.Nodes), decimal(i.Fenced), decimal(i.Topics), decimal(i.Partitions), decimal(i.Leaderless), decimal(i.Behind)},
	}
}

// clusterNode is one broker of a cluster.
type clusterNode struct {
	ID         int32  `json:"id"`
	Address    string `json:"address" doc:"host:port that clients are told"`
	Rack       string `json:"rack,omitempty"`
	State      string `json:"state" doc:"ready, or fenced: not there, and nobody is sent to it"`
	Controller bool   `json:"controller,omitempty" doc:"leads the metadata"`
	Leads      int    `json:"partitions_led"`
	Replicas   int    `json:"replicas"`
	Cordoned   bool   `json:"cordoned,omitempty" doc:"gets no new replicas, as 'troupe cluster drain' says"`
	Joining    bool   `json:"joining,omitempty" doc:"is being given its share of the replicas of others"`

	only int // partitions that have no other replica
}

// States of a node.
const (
	nodeReady  = "ready"
	nodeFenced = "fenced"
)

type clusterNodes []clusterNode

func (nodes clusterNodes) table() [][]string {
	out := [][]string{{"ID", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", ""}}
	for _, n := range nodes {
		var notes []string
		for _, one := range []struct {
			is   bool
			text string
		}{{n.Controller, "controller"}, {n.Cordoned, "cordoned"}, {n.Joining, "gets its share of the replicas"}} {
			if one.is {
				notes = append(notes, one.text)
			}
		}
		out = append(out, []string{decimal(n.ID), n.Address, orDash(n.Rack), n.State, decimal(n.Leads), decimal(n.Replicas), strings.Join(notes, ", ")})
	}
	return out
}

func (a *app) clusterInfo() *cobra.Command {
	cmd := &cobra.Command{Use: "info", Short: "Show who leads the cluster and how much there is in it", Args: argCount(0, 0, "no arguments")}
	return prints(a, cmd, func(ctx context.Context, _ []string) (clusterInfo, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (clusterInfo, error) {
			s, err := surveyCluster(ctx, c)
			return s.info, err
		})
	})
}

func (a *app) clusterNodes() *cobra.Command {
	cmd := &cobra.Command{
		Use: "nodes", Aliases: []string{"brokers"}, Short: "List the nodes, also those that are not there", Args: argCount(0, 0, "no arguments"),
		Long: "List the nodes of the cluster. A fenced one is registered, and the controller does not hear of it: it is down, cut off, or just starting.\n" +
			"'troupe cluster remove-node' forgets one that does not come back. Apache Kafka lists fenced brokers since version 4.0.",
	}
	return prints(a, cmd, func(ctx context.Context, _ []string) (clusterNodes, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (clusterNodes, error) {
			return listNodes(ctx, c)
		})
	})
}

// listNodes returns the registered brokers, fenced ones included.
func listNodes(ctx context.Context, c *client) (clusterNodes, error) {
	s, err := surveyCluster(ctx, c)
	s.nodes.ask(ctx, c)
	return s.nodes, err
}

// ask asks the nodes that are there whether they get replicas. Who may not see settings, or knows none of these, does not tell.
func (nodes clusterNodes) ask(ctx context.Context, c *client) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, n := range nodes {
		if n.State == nodeReady {
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName, r.ConfigNames = kmsg.ConfigResourceTypeBroker, decimal(n.ID), []string{cordonSetting, "replica.rebalance.pending"}
			req.Resources = append(req.Resources, r)
		}
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return
	}
	for _, r := range resp.Resources {
		i := slices.IndexFunc(nodes, func(n clusterNode) bool { return decimal(n.ID) == r.ResourceName })
		for _, one := range r.Configs {
			if text := value(one.Value); i >= 0 && one.Name == cordonSetting {
				nodes[i].Cordoned = text == "*"
			} else if i >= 0 {
				nodes[i].Joining = text == "true"
			}
		}
	}
}

// survey is what the brokers tell of the cluster as a whole.
type survey struct {
	info  clusterInfo
	nodes clusterNodes
	whole bool // the nodes are all there are: fenced ones are told too

	quorum    clusterQuorum
	quorumErr error // why that is not known
}

func surveyCluster(ctx context.Context, c *client) (s survey, err error) {
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	described, err := ask.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(described.ErrorCode)
	}
	if err != nil {
		return s, err
	}
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics = nil
	got, err := metadata.RequestWith(ctx, c)
	if err != nil {
		return s, err
	}
	s.whole = described.Version >= 2
	s.info = clusterInfo{ClusterID: described.ClusterID, Controller: described.ControllerID, Nodes: len(described.Brokers), Topics: len(got.Topics)}
	// Brokers of Apache Kafka name any one of them as the controller; the quorum knows better, for those who may ask.
	if s.quorum, s.quorumErr = askQuorum(ctx, c, described); s.quorumErr == nil {
		s.info.Controller = s.quorum.Leader
	}
	at := map[int32]*clusterNode{}
	for _, b := range described.Brokers {
		n := clusterNode{ID: b.NodeID, Address: net.JoinHostPort(b.Host, decimal(b.Port)), State: nodeReady, Controller: b.NodeID == s.info.Controller}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		if b.IsFenced {
			n.State = nodeFenced
			s.info.Fenced++
		}
		s.nodes = append(s.nodes, n)
	}
	for i := range s.nodes {
		at[s.nodes[i].ID] = &s.nodes[i]
	}
	s.count(got.Topics, at)
	return s, nil
}

// count counts the partitions, and what the nodes have of them.
func (s *survey) count(topics []kmsg.MetadataResponseTopic, at map[int32]*clusterNode) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			s.info.Partitions++
			if p.Leader < 0 {
				s.info.Leaderless++
			}
			if len(p.ISR) < len(p.Replicas) {
				s.info.Behind++
			}
			if n := at[p.Leader]; n != nil {
				n.Leads++
			}
			for _, id := range p.Replicas {
				if n := at[id]; n != nil {
					n.Replicas++
					if len(p.Replicas) == 1 {
						n.only++
					}
				}
			}
		}
	}
}

// askQuorum asks brokers that are there, one after the other, until one answers: the client library would wait for a controller, and while there is none
// the answer is wanted most.
func askQuorum(ctx context.Context, c *client, cluster *kmsg.DescribeClusterResponse) (clusterQuorum, error) {
	lost := errors.New("no broker of the cluster answers")
	for _, b := range cluster.Brokers {
		if b.IsFenced {
			continue
		}
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		resp, err := req.RequestWith(ctx, c.Broker(int(b.NodeID)))
		if err != nil {
			lost = err
			continue
		}
		return quorumOf(resp)
	}
	return clusterQuorum{}, lost
}
