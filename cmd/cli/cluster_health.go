package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Bounds of what counts as healthy.
const (
	voterSilence = 10.0 // seconds
	volumeFull   = 20   // a volume with less than one in so many bytes free is nearly full
)

const healthLook = time.Second

func (a *app) clusterHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use: "health", Short: "Say whether every node, partition and replica is well", Args: argCount(0, 0, "no arguments"),
		Long: "Look at the cluster as a whole: nodes, who agrees on the metadata, leaders, replicas in sync, what moves, room on the disks. The exit code is 4 unless all\n" +
			"is well. With --wait it waits for that: before the next node is restarted, for one. " +
			"'troupe doctor' shows the way of a client to each node." +
			"\n\nWarnings about redundancy (replication factor 1, a single voter) do not change the exit code.",
		Example: "  troupe cluster health\n  troupe cluster health --wait 5m && ssh b systemctl restart troupe",
	}
	wait := cmd.Flags().Duration("wait", 0, "wait so long for all to be well")
	return prints(a, cmd, func(ctx context.Context, _ []string) (findings, error) {
		for began := time.Now(); ; {
			h, err := withClient(a, ctx, examineCluster)
			found, ill := slices.Concat(h.findings, h.advice), h.Faults()
			if err == nil && ill == 0 {
				return found, nil
			}
			if code := exitCode(ctx, err); time.Since(began) >= *wait || code == exitUsage || code == exitAuth {
				if err != nil {
					return found, err
				}
				return found, &problem{what: "the cluster is not well: " + count(ill, "finding"), kind: kindUnhealthy}
			}
			select {
			case <-ctx.Done():
				return found, ctx.Err()
			case <-time.After(min(healthLook, *wait)):
			}
		}
	})
}

// examineCluster looks at the cluster as a whole.
func examineCluster(ctx context.Context, c *client) (h health, _ error) {
	s, err := surveyCluster(ctx, c)
	if err != nil {
		return health{}, err
	}
	h.where = "cluster " + s.info.ClusterID
	gone := h.nodes(ctx, c, s.nodes)
	h.quorum(s.quorum, s.quorumErr)
	moves := kmsg.NewPtrListPartitionReassignmentsResponse()
	if controller := s.info.Controller; controller >= 0 && !slices.Contains(gone, controller) { // else nothing moves
		if moves, err = readMoves(ctx, c); err != nil {
			return health{}, err
		}
	}
	l, err := readPlaces(ctx, c, nil, moves)
	if err != nil {
		return health{}, err
	}
	h.redundancy(s, l)
	l.without(gone)
	h.offlineReplicas(ctx, c, s.nodes, gone, l)
	h.partitions(ctx, c, l)
	h.disks(ctx, c)
	return h, nil
}

// health collects findings about a cluster.
type health struct {
	where    string
	findings findings
	advice   findings // see advise
}

func (h *health) note(check, status, detail, next string) {
	h.findings = append(h.findings, finding{Where: h.where, Check: check, Status: status, Detail: detail, Next: next})
}

// Faults counts the findings that are not ok. The cluster is healthy if there are none.
func (h *health) Faults() int {
	return len(h.findings) - h.findings.count(statusOK)
}

// nodes looks whether the nodes are there that the metadata says are, and returns the others: while most of the voters are away nobody is fenced.
func (h *health) nodes(ctx context.Context, c *client, nodes clusterNodes) (gone []int32) {
	answers := make([]chan error, len(nodes))
	for i, n := range nodes {
		if answers[i] = make(chan error, 1); n.State == nodeFenced {
			answers[i] <- nil
			continue
		}
		go func() { answers[i] <- c.Reachable(ctx, n.Address) }()
	}
	well := true
	for i, n := range nodes {
		err := <-answers[i]
		if err != nil {
			_, why, _ := explainConnection(err)
			h.note("node "+decimal(n.ID), statusFail, fmt.Sprintf("does not answer at %s: %s", n.Address, cmp.Or(why, err.Error())),
				"start it, or look at its log; if it runs, 'troupe doctor' shows the way to it")
		} else if n.State == nodeFenced {
			h.findings = append(h.findings, fencedNode(h.where, n.ID, n.Address))
		} else {
			continue
		}
		well, gone = false, append(gone, n.ID)
	}
	if well {
		h.note("nodes", statusOK, decimal(len(nodes))+", all there", "")
	}
	return gone
}

// fencedNode is the finding about a node that is registered and not there.
func fencedNode(where string, id int32, addr string) finding {
	return finding{
		Where: where, Check: "node " + decimal(id), Status: statusFail, Detail: "is fenced: the controller does not hear of it at " + addr,
		Next: fmt.Sprintf("start it, or look at its log; troupe cluster decommission %d does without it", id),
	}
}

// quorum looks at who agrees on the metadata. Who may not ask hears nothing of it.
func (h *health) quorum(q clusterQuorum, err error) {
	const check = "metadata"
	if err != nil {
		if !errors.Is(err, kerr.ClusterAuthorizationFailed) && !errors.Is(err, kerr.UnsupportedVersion) {
			h.note(check, statusFail, "nobody says who leads it: "+explain(err).Error(), quorumAdvice)
		}
		return
	}
	voters, silent := 0, []int32{}
	for _, m := range q.Members {
		if m.Role == "observer" {
			continue
		}
		voters++
		if m.Node != q.Leader && (m.Heard == nil || *m.Heard > voterSilence) {
			silent = append(silent, m.Node)
		}
	}
	switch {
	case q.Leader < 0:
		h.note(check, statusFail, "nobody leads it: nothing can change until most of the voters are there",
			quorumAdvice)
	case len(silent) > 0:
		h.note(check, statusWarn, fmt.Sprintf("node %d leads it and does not hear of voter %s, of %d", q.Leader, nodeList(silent), voters), "troupe cluster quorum")
	default:
		h.note(check, statusOK, fmt.Sprintf("node %d leads it, %s", q.Leader, count(voters, "voter")), "")
	}
}

// partitions looks at who leads, who is in sync and what moves.
func (h *health) partitions(ctx context.Context, c *client, l layout) {
	var leaderless, behind, moving, away []topicPartition
	for at, p := range l.parts {
		switch {
		case p.leader < 0:
			leaderless = append(leaderless, at)
		case len(p.isr) < len(lessNodes(p.replicas, p.adding)):
			behind = append(behind, at)
		}
		if p.moving {
			moving = append(moving, at)
		} else if p.leader >= 0 && p.leader != p.replicas[0] {
			away = append(away, at)
		}
	}
	h.some(leaderless, "leaders", statusFail, "every partition has one", "nobody can read or write", leaderAdvice)
	aside := ""
	if len(leaderless) > 0 {
		aside = ", except for leaderless partitions"
	}
	h.some(refusing(ctx, c, l, behind), "writes", statusFail, "every partition takes acks=all"+aside,
		"fewer in sync than min.insync.replicas: refused with acks=all are", "start the nodes that have them")
	h.some(behind, "replicas", statusWarn, "all in sync"+aside,
		"a replica is missing or behind:", "it catches up by itself if its node is there")
	if len(moving) > 0 {
		h.note("moving", statusOK, partitionNames(moving), "")
	}
	if len(away) > 0 {
		h.note("preferred leaders", statusOK, fmt.Sprintf("%s led by another one; that ends by itself, or by troupe topic elect", are(len(away), "partition")), "")
	}
}

// some notes partitions that something is wrong with, or that there are none.
func (h *health) some(parts []topicPartition, check, status, well, ill, next string) {
	if len(parts) == 0 {
		h.note(check, statusOK, well, "")
		return
	}
	h.note(check, status, ill+" "+partitionNames(parts), next)
}

// partitionNames are some names, and how many more there are.
func partitionNames(parts []topicPartition) string {
	const most = 5
	slices.SortFunc(parts, func(a, b topicPartition) int { return comparePart(a.topic, a.partition, b.topic, b.partition) })
	text := count(len(parts), "partition")
	for i, p := range parts {
		if i == most {
			return text + ", ..."
		}
		text += map[bool]string{true: ": ", false: ", "}[i == 0] + p.topic + ":" + decimal(p.partition)
	}
	return text
}

// refusing are those of the partitions that have fewer replicas in sync than their topic wants for a write with acks=all.
func refusing(ctx context.Context, c *client, l layout, behind []topicPartition) (out []topicPartition) {
	if len(behind) == 0 {
		return nil
	}
	var topics []string
	for _, at := range behind {
		if !slices.Contains(topics, at.topic) {
			topics = append(topics, at.topic)
		}
	}
	configs, err := c.admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil
	}
	least := map[string]int{}
	for _, t := range configs {
		for _, one := range t.Configs {
			if one.Key == "min.insync.replicas" {
				least[t.Name], _ = strconv.Atoi(value(one.Value))
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(behind), func(at topicPartition) bool { return len(l.parts[at].isr) >= least[at.topic] })
}

// disks looks at the log directories. Who may not ask hears nothing of them.
func (h *health) disks(ctx context.Context, c *client) {
	described, _ := c.admin.DescribeAllLogDirs(ctx, nil)
	well := true
	for _, d := range described.Sorted() {
		where := fmt.Sprintf("%s of node %d ", d.Dir, d.Broker)
		switch {
		case d.Err != nil:
			h.note("disks", statusFail, where+"has failed: "+d.Err.Error(), "look at the node's log")
		case d.TotalBytes > 0 && d.UsableBytes >= 0 && d.UsableBytes < d.TotalBytes/volumeFull:
			h.note("disks", statusWarn, fmt.Sprintf("%shas %s free of %s", where, bytesText(d.UsableBytes), bytesText(d.TotalBytes)), "troupe cluster logdirs shows what takes the room")
		default:
			continue
		}
		well = false
	}
	if well && len(described) > 0 {
		h.note("disks", statusOK, count(len(described), "node")+", all with room", "")
	}
}
