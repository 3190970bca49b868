package health

import (
	"context"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// placement finds risks in where replicas are. Only the active controller reports those of the whole cluster.
func (s *Sources) placement(ctx context.Context) (out []condition.Found) {
	img := s.Cluster.Image()
	if s.LoadReports()[s.NodeID].Waiting {
		out = append(out, condition.MoveWaitsForSpace.OnNode(s.node(), ""))
	}
	if img.ControllerID != s.NodeID {
		return out
	}
	for _, n := range img.Nodes() {
		if img.InMaintenance(n.ID) {
			out = append(out, condition.NodeInMaintenance.OnNode(int32(n.ID), ""))
		}
	}
	nodes, quorum := len(img.Nodes()), s.Cluster.Quorum(ctx)
	singleVoter := nodes > 1 && quorum != nil && len(quorum.Voters) == 1
	if singleVoter || lacksReplicas(img, s.Host.Images.Broker().Values()) {
		out = append(out, condition.RedundancyLow.On("", ""))
	}
	return append(out, sharedRacks(img)...)
}

// lacksReplicas reports whether a partition of a cluster has no replica to spare, or one of a single broker has fewer
// than its topic's own min.insync.replicas.
func lacksReplicas(img *image.Image, defaults config.Values) bool {
	for t := range img.EachTopic {
		text, _ := config.Find(t.Config, "min.insync.replicas")
		least, _ := strconv.Atoi(text) // zero if the topic does not set it
		if len(img.Nodes()) > 1 {
			c, _ := config.InForce(defaults, t.Config) // checked
			least = int(c.MinInsyncReplicas) + 1
		} else if protocol.IsInternal(t.Name) {
			least = 0
		}
		for _, p := range t.EachPartition {
			if len(p.Replicas) < least {
				return true
			}
		}
	}
	return false
}

func sharedRacks(img *image.Image) (out []condition.Found) {
	available := map[string]bool{}
	for _, n := range img.LiveNodes() {
		if n.Rack != "" {
			available[n.Rack] = true
		}
	}
	if len(available) < 2 {
		return nil
	}
	for t := range img.EachTopic {
		for _, p := range t.EachPartition {
			if !p.Moving() && placement.SharesRack(racksOf(img, p.Replicas), available) {
				out = append(out, condition.RackShared.On(t.Name, ""))
				break
			}
		}
	}
	return out
}

func racksOf(img *image.Image, replicas []protocol.NodeID) (out []string) {
	for _, id := range replicas {
		if n, ok := img.Node(id); ok {
			out = append(out, n.Rack)
		}
	}
	return out
}
