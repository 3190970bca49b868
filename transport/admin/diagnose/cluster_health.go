package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Bounds of what counts as healthy.
const (
	voterSilence = 10.0 // seconds
	volumeFull   = 20   // a volume with less than one in so many bytes free is nearly full
)

// Health looks at the cluster as a whole.
func Health(ctx context.Context, c *admin.Client) (h Report, _ error) {
	if ids := identify(ctx, c); len(ids) > 1 { // the other checks would mix the responses of the clusters
		return Report{Findings: Findings{ids.conflict()}}, nil
	}
	s, err := c.DescribeCluster(ctx)
	if err != nil {
		return Report{}, err
	}
	h.where = "cluster " + s.Info.ClusterID
	gone := h.nodes(ctx, c, s.Nodes)
	h.maintenance(s.Nodes)
	h.quorum(s.Quorum, s.QuorumErr, s.Info.Stale)
	moves := kmsg.NewPtrListPartitionReassignmentsResponse()
	controller := s.Info.Controller
	if controller >= 0 && !s.Info.Stale && !slices.Contains(gone, controller) { // else nothing moves
		if moves, err = c.ListReassignments(ctx); err != nil {
			return Report{}, err
		}
	}
	l, err := c.ReadLayout(ctx, nil, moves)
	if err != nil {
		return Report{}, err
	}
	h.redundancy(s, l)
	l.Without(gone)
	h.offlineReplicas(ctx, c, s.Nodes, gone, l)
	h.partitions(ctx, c, l)
	h.refusedWrites(ctx, c, gone)
	h.placement(ctx, c, s, gone, l)
	h.disks(ctx, c, s.Nodes, gone)
	h.dataLoss(ctx, c, gone)
	h.tiering(ctx, c, gone)
	h.backup(ctx, c, gone)
	h.iceberg(ctx, c)
	h.configuredRedundancy(ctx, c, len(s.Nodes), l)
	if s.Info.Stale {
		h.distrustMetadata()
	}
	return h, nil
}

// Report collects findings about a cluster.
type Report struct {
	where    string
	Findings Findings
	Advice   Findings // see advise
}

func (h *Report) note(check, status, detail, next string) {
	h.Findings = append(h.Findings, Finding{Where: h.where, Check: check, Status: status, Detail: detail, Next: next})
}

// Faults counts the findings that are not ok. The cluster is healthy if there are none.
func (h *Report) Faults() int {
	return len(h.Findings) - h.Findings.Count(StatusOK)
}

// nodes looks whether the nodes are there that the metadata says are, and returns the others: while most of the voters are away nobody is fenced.
func (h *Report) nodes(ctx context.Context, c *admin.Client, nodes admin.Nodes) (gone []int32) {
	answers := make([]chan error, len(nodes))
	for i, n := range nodes {
		if answers[i] = make(chan error, 1); n.State == admin.NodeFenced {
			answers[i] <- nil
			continue
		}
		go func() { answers[i] <- c.Reachable(ctx, n.Address) }()
	}
	well := true
	for i, n := range nodes {
		err := <-answers[i]
		if n.State == admin.NodeUnreachable {
			err = cmp.Or(err, problem.ErrUnresponsive)
		}
		if err != nil {
			_, why, _ := problem.ExplainConnection(err)
			h.note("node "+display.Decimal(n.ID), StatusFail,
				fmt.Sprintf("is unreachable at %s: %s", n.Address, cmp.Or(why, err.Error())),
				"start it, or check its log; if it is running, 'troupe doctor' checks the connection")
		} else if n.State == admin.NodeFenced {
			h.Findings = append(h.Findings, fencedNode(h.where, n.ID, n.Address))
		} else {
			continue
		}
		well, gone = false, append(gone, n.ID)
	}
	if well {
		h.note("nodes", StatusOK, display.Count(len(nodes), "node")+", all reachable", "")
	}
	return gone
}

// fencedNode is the finding about a node that is registered and not there.
func fencedNode(where string, id int32, addr string) Finding {
	return Finding{
		Where: where, Check: "node " + display.Decimal(id), Status: StatusFail,
		Detail: "is fenced: the controller receives no heartbeats from it (" + addr + ")",
		Next:   fmt.Sprintf("start it, or check its log; if it will not return: troupe cluster decommission %d", id),
	}
}

// quorum looks at who agrees on the metadata. A user or broker that lacks the request does not fail the check.
func (h *Report) quorum(q admin.Quorum, err error, stale bool) {
	const check = "metadata"
	if err != nil {
		if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.UnsupportedVersion) {
			h.advise(check, "not checked: "+problem.Explain(err).Error(), "")
		} else {
			h.note(check, StatusFail, "cannot describe the metadata quorum: "+problem.Explain(err).Error(), quorumAdvice)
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
		h.note(check, StatusFail, "no active controller: metadata cannot change until a majority of voters is up",
			quorumAdvice)
	case stale:
		h.note(check, StatusFail, "no active controller can be confirmed: no majority of the voters responds",
			quorumAdvice)
	case len(silent) > 0:
		h.note(check, StatusWarn, fmt.Sprintf("node %d is the active controller; no contact with voter %s (%s)",
			q.Leader, display.List(silent), display.Count(voters, "voter")), "troupe cluster quorum")
	default:
		h.note(check, StatusOK,
			fmt.Sprintf("node %d is the active controller, %s", q.Leader, display.Count(voters, "voter")), "")
	}
}

// partitions looks at who leads, who is in sync and what moves.
func (h *Report) partitions(ctx context.Context, c *admin.Client, l admin.Layout) {
	var leaderless, behind, moving, away []admin.TopicPartition
	for at, p := range l.Parts {
		switch {
		case p.Leader < 0:
			leaderless = append(leaderless, at)
		case len(p.ISR) < len(admin.WithoutNodes(p.Replicas, p.Adding)):
			behind = append(behind, at)
		}
		if p.Moving {
			moving = append(moving, at)
		} else if p.Leader >= 0 && p.Leader != p.Replicas[0] {
			away = append(away, at)
		}
	}
	h.some(leaderless, "leaders", StatusFail, "every partition has a leader", "no leader for", leaderAdvice)
	aside := ""
	if len(leaderless) > 0 {
		aside = ", except for offline partitions"
	}
	rejecting, err := refusing(ctx, c, l, behind)
	if err != nil {
		h.unknown("writes", "cannot read min.insync.replicas", err)
	}
	if err == nil || len(rejecting) > 0 {
		h.some(rejecting, "writes", StatusFail, "every partition accepts acks=all"+aside,
			"the ISR is below min.insync.replicas, so acks=all is rejected for", "start the nodes of their replicas")
	}
	h.some(behind, "replicas", StatusWarn, "all replicas are in sync"+aside,
		"under-replicated:", "a replica rejoins the ISR automatically if its node is running; "+
			"if an automatic repair is overdue, the controller's log says why")
	if len(moving) > 0 {
		h.note("moving", StatusOK, admin.PartitionNames(moving), "")
	}
	if len(away) > 0 {
		h.note("preferred leaders", StatusOK, display.Are(len(away), "partition")+
			" not led by the preferred replica; leadership returns automatically, except during maintenance, "+
			"or with 'troupe topic elect'", "")
	}
}

// some notes partitions that something is wrong with, or that there are none.
func (h *Report) some(parts []admin.TopicPartition, check, status, well, ill, next string) {
	if len(parts) == 0 {
		h.note(check, StatusOK, well, "")
		return
	}
	h.note(check, status, ill+" "+admin.PartitionNames(parts), next)
}

// refusing are those of the partitions that have fewer replicas in sync than their topic wants for a write with acks=all.
func refusing(ctx context.Context, c *admin.Client, l admin.Layout, behind []admin.TopicPartition,
) ([]admin.TopicPartition, error) {
	if len(behind) == 0 {
		return nil, nil
	}
	var topics []string
	for _, at := range behind {
		if !slices.Contains(topics, at.Topic) {
			topics = append(topics, at.Topic)
		}
	}
	least, err := minISRs(ctx, c, topics...)
	accepts := func(at admin.TopicPartition) bool { return len(l.Parts[at].ISR) >= least[at.Topic] }
	return slices.DeleteFunc(slices.Clone(behind), accepts), err
}

// disks looks at the log directories of the nodes that are not gone.
func (h *Report) disks(ctx context.Context, c *admin.Client, nodes admin.Nodes, gone []int32) {
	described, well := h.describeLogDirs(ctx, c, nodes, gone)
	for _, d := range described.Sorted() {
		where := fmt.Sprintf("%s of node %d ", d.Dir, d.Broker)
		switch {
		case d.Err != nil:
			h.note("disks", StatusFail, where+"is offline: "+d.Err.Error(), "check the node's log")
		case d.TotalBytes > 0 && d.UsableBytes >= 0 && d.UsableBytes < d.TotalBytes/volumeFull:
			h.note("disks", StatusWarn, fmt.Sprintf("%shas %s free of %s", where, display.Bytes(d.UsableBytes),
				display.Bytes(d.TotalBytes)),
				"'troupe cluster logdirs' shows the usage by topic; a disk without free inodes counts as full")
		default:
			continue
		}
		well = false
	}
	if well && len(described) > 0 {
		h.note("disks", StatusOK, display.Count(len(described), "node")+", all with enough free space", "")
	}
}
