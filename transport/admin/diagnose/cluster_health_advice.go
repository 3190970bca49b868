package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// maintenance names the nodes in maintenance.
func (h *Report) maintenance(nodes admin.Nodes) {
	for _, n := range nodes {
		if n.Maintenance {
			f := condition.NodeInMaintenance.OnNode(n.ID,
				fmt.Sprintf("node %d is in maintenance: its replicas are not rebuilt", n.ID))
			h.report(f.WithNext(fmt.Sprintf("troupe cluster maintenance %d --end", n.ID)))
		}
	}
}

// redundancy warns of replicas on removed nodes and of single points of failure.
func (h *Report) redundancy(s admin.Cluster, l admin.Layout) {
	removed := s.RemovedNodes(l)
	var degraded, lost []admin.TopicPartition
	var single []string
	for at, p := range l.Parts {
		if left := len(admin.WithoutNodes(p.Replicas, removed)); left == 0 {
			lost = append(lost, at)
		} else if left < len(p.Replicas) {
			degraded = append(degraded, at)
		}
		if len(p.Target) == 1 {
			single = append(single, at.Topic)
		}
	}
	if len(degraded) > 0 {
		h.report(onPartitions(condition.ReplicaOnRemovedNode, degraded,
			"node "+display.List(removed)+" is still assigned "+admin.PartitionNames(degraded),
		).WithNext(admin.ReplaceAdvice))
	}
	if len(lost) > 0 {
		f := onPartitions(condition.ReplicaOnRemovedNode, lost, "no replica is left of "+admin.PartitionNames(lost))
		h.report(f.WithNext(
			"start node " + display.List(removed) + " with its data; or accept the data loss: " +
				"run 'troupe topic reassign TOPIC -p PARTITION --replicas ID' and, while it waits, " +
				"'troupe topic elect TOPIC --unclean'"))
	}
	if len(s.Nodes) < 2 {
		return
	}
	if len(single) > 0 {
		h.lowRedundancy("replication factor 1 in "+topicNames(single),
			fmt.Sprintf("troupe topic reassign --replication %d", min(3, len(s.Nodes))), single...)
	}
	if voters := s.Quorum.VoterIDs(); len(voters) == 1 {
		h.lowRedundancy(fmt.Sprintf("node %d is the only voter: there is no failover without it", voters[0]),
			"run at least three nodes; 'troupe cluster quorum' shows the voters")
	}
}

func (h *Report) lowRedundancy(detail, next string, topics ...string) {
	h.report(condition.RedundancyLow.On("", detail).WithNext(next).Affecting(condition.Topic, distinct(topics)...))
}

// configuredRedundancy warns if there are fewer nodes or replicas than the settings ask for.
func (h *Report) configuredRedundancy(ctx context.Context, c *admin.Client, s admin.Cluster, l admin.Layout) {
	nodes := len(s.Nodes)
	factor, err := c.DefaultReplicationFactor(ctx)
	if factor > nodes {
		h.lowRedundancy(fmt.Sprintf("default.replication.factor is %d, but the cluster has %s",
			factor, display.Count(nodes, "node")), "add nodes, or lower the setting")
	}
	var topics, short []string
	for at := range l.Parts {
		if at.Partition == 0 && !protocol.IsInternal(at.Topic) { // internal topics have their own defaults
			topics = append(topics, at.Topic)
		}
	}
	var least map[string]int
	if err == nil && len(topics) > 0 {
		least, err = c.MinISRs(ctx, topics...)
	}
	for at, p := range l.Parts {
		if len(p.Target) < least[at.Topic] {
			short = append(short, at.Topic)
		}
	}
	if len(short) > 0 {
		h.lowRedundancy("fewer replicas than min.insync.replicas in "+topicNames(short),
			"acks=all cannot wait for that many copies; add nodes, or: troupe topic reassign TOPIC --replication N",
			short...)
	}
	if err != nil {
		h.skip("redundancy", "settings not checked: "+problem.Explain(err).Error(), "")
	} else if nodes > 1 {
		h.restarts(s.Nodes, admin.Availability{Layout: l, MinISR: least, Voters: s.Quorum.VoterIDs()})
	}
}

// restarts says which nodes cannot be stopped now without stopping writes.
func (h *Report) restarts(nodes admin.Nodes, a admin.Availability) {
	for _, n := range nodes {
		if n.Maintenance || n.State != admin.NodeReady {
			a.Absent = append(a.Absent, n.ID)
		}
	}
	var unsafe []condition.Found
	for _, n := range nodes {
		if risk := a.Without(n.ID); n.State == admin.NodeReady && !risk.Safe() {
			f := condition.StopUnsafe.OnNode(n.ID, fmt.Sprintf("do not stop node %d: %v", n.ID, risk))
			unsafe = append(unsafe, f.WithNext(risk.Remedy()))
		}
	}
	if len(unsafe) == 0 {
		h.pass(condition.StopUnsafe.Check, "any one node can stop without stopping writes")
	}
	h.reportAbridged(unsafe)
}

// topicNames counts the distinct topics and names the first few.
func topicNames(topics []string) string {
	const most = 5
	topics = distinct(topics)
	count := display.Count(len(topics), "topic")
	if len(topics) > most {
		topics = append(topics[:most], "...")
	}
	return count + ": " + strings.Join(topics, ", ")
}

// offlineReplicas reports the offline logs of running nodes, and takes them out of the layout's leaders and ISRs.
// Only a broker's own Metadata response lists them.
func (h *Report) offlineReplicas(ctx context.Context, c *admin.Client, nodes admin.Nodes, gone []int32,
	l admin.Layout) {
	ctx, cancel := withShare(ctx, 0.5)
	defer cancel()
	offline := make([][]admin.TopicPartition, len(nodes))
	errs := make([]error, len(nodes))
	var wait sync.WaitGroup
	for i, n := range nodes {
		if !slices.Contains(gone, n.ID) {
			wait.Go(func() { offline[i], errs[i] = offlineOn(ctx, c, n.ID) })
		}
	}
	wait.Wait()
	for i, n := range nodes {
		for _, at := range offline[i] {
			if p, ok := l.Parts[at]; ok {
				l.Parts[at] = p.Without([]int32{n.ID})
			}
		}
		if errs[i] != nil {
			h.unknownOn(n.ID, "offline logs", fmt.Sprintf("cannot read the metadata of node %d", n.ID), errs[i])
		}
		if len(offline[i]) > 0 {
			h.report(onNodePartitions(condition.ReplicaOffline, n.ID, offline[i],
				fmt.Sprintf("on node %d, %s", n.ID, admin.PartitionNames(offline[i]))))
		}
	}
}

func offlineOn(ctx context.Context, c *admin.Client, node int32) (out []admin.TopicPartition, _ error) {
	got, err := c.Broker(int(node)).RetriableRequest(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	for _, t := range got.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.OfflineReplicas, node) {
				out = append(out, admin.TopicPartition{Topic: display.OrEmpty(t.Topic), Partition: p.Partition})
			}
		}
	}
	return out, nil
}
