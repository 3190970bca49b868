package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	quorumAdvice = "start the voters that 'troupe cluster quorum' lists; " +
		"if a majority is lost for good: troupe cluster recover --help"
	leaderAdvice = "start the nodes of all replicas (troupe topic describe TOPIC); if they are lost, or their logs " +
		"diverge, 'troupe topic elect --unclean --dry-run' shows what an election would lose"
)

// advise adds a warning that does not count for the verdict: a risk, or the cause of another finding.
func (h *health) advise(check, detail, next string) {
	h.advice = append(h.advice, finding{Where: h.where, Check: check, Status: statusWarn, Detail: detail, Next: next})
}

func (q clusterQuorum) voterIDs() (out []int32) {
	for _, m := range q.Members {
		if m.Role != "observer" {
			out = append(out, m.Node)
		}
	}
	return out
}

// redundancy warns of replicas on removed nodes and of single points of failure.
func (h *health) redundancy(s survey, l layout) {
	removed := s.removedNodes(l)
	var degraded, lost []topicPartition
	var single []string
	for at, p := range l.parts {
		if left := len(lessNodes(p.replicas, removed)); left == 0 {
			lost = append(lost, at)
		} else if left < len(p.replicas) {
			degraded = append(degraded, at)
		}
		if len(p.target) == 1 {
			single = append(single, at.topic)
		}
	}
	if len(degraded) > 0 {
		h.advise("removed nodes", "node "+nodeList(removed)+" is still assigned "+partitionNames(degraded),
			replaceAdvice)
	}
	if len(lost) > 0 {
		h.advise("removed nodes", "no replica is left of "+partitionNames(lost),
			"start node "+nodeList(removed)+" with its data; or give up the records: run 'troupe topic reassign "+
				"TOPIC -p PARTITION --replicas ID' and, while it waits, 'troupe topic elect TOPIC --unclean'")
	}
	if len(s.nodes) < 2 {
		return
	}
	slices.Sort(single)
	if single = slices.Compact(single); len(single) > 0 {
		const most = 5
		detail := "replication factor 1 in " + count(len(single), "topic") + ": "
		if len(single) > most {
			single = append(single[:most], "...")
		}
		h.advise("redundancy", detail+strings.Join(single, ", "),
			fmt.Sprintf("troupe topic reassign TOPIC --replication %d", min(3, len(s.nodes))))
	}
	if voters := s.quorum.voterIDs(); len(voters) == 1 {
		h.advise("redundancy", fmt.Sprintf("node %d is the only voter: there is no failover without it", voters[0]),
			"run at least three nodes; 'troupe cluster quorum' shows the voters")
	}
}

// offlineReplicas reports the offline logs of running nodes, and takes them out of the layout's leaders and ISRs.
// Only a broker's own Metadata response lists them.
func (h *health) offlineReplicas(ctx context.Context, c *client, nodes clusterNodes, gone []int32, l layout) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	offline := make([][]topicPartition, len(nodes))
	var wait sync.WaitGroup
	for i, n := range nodes {
		if !slices.Contains(gone, n.ID) {
			wait.Go(func() { offline[i] = offlineOn(ctx, c, n.ID) })
		}
	}
	wait.Wait()
	for i, n := range nodes {
		for _, at := range offline[i] {
			if p, ok := l.parts[at]; ok {
				l.parts[at] = p.without([]int32{n.ID})
			}
		}
		if len(offline[i]) > 0 {
			h.advise("offline logs", fmt.Sprintf("on node %d, %s", n.ID, partitionNames(offline[i])),
				"the node's log names the cause and the fix; 'troupe cluster verify TOPIC' checks the other replicas")
		}
	}
}

func offlineOn(ctx context.Context, c *client, node int32) (out []topicPartition) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Broker(int(node)))
	if err != nil {
		return nil // health.nodes reports unreachable nodes
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.OfflineReplicas, node) {
				out = append(out, topicPartition{value(t.Topic), p.Partition})
			}
		}
	}
	return out
}
