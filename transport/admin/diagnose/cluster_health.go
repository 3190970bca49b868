package diagnose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Bounds of what counts as healthy.
const (
	voterSilence = 10.0 // seconds
	volumeFull   = 20   // a volume with less than one in so many bytes free is nearly full
)

// Health checks the cluster and its services. It returns by the deadline of ctx, or within ResponseTime without one. A
// check that gets no response in that time is a finding.
func Health(ctx context.Context, c *admin.Client) (Report, error) {
	ctx, cancel := withDefaultDeadline(ctx)
	defer cancel()
	s, err := newSurvey(ctx, c)
	if err != nil {
		return Report{}, err
	}
	h := s.check(ctx)
	if h.denied != nil {
		return Report{}, h.denied
	}
	return h, nil
}

// nodes reports the nodes that are fenced or do not respond.
func (h *Report) nodes(s *survey) {
	for _, n := range s.cluster.Nodes {
		if err := s.unreachable[n.ID]; err != nil {
			_, why, _ := problem.ExplainConnection(err)
			why = cmp.Or(why, err.Error())
			if slices.Contains(s.running, n.ID) {
				h.running = append(h.running, display.Decimal(n.ID))
				h.report(s.runningUnreachable(n, why))
				continue
			}
			h.report(condition.NodeUnreachable.OnNode(n.ID, fmt.Sprintf("is unreachable at %s: %s", n.Address, why)))
		} else if slices.Contains(s.isolated, n.ID) {
			h.isolated = append(h.isolated, display.Decimal(n.ID))
			h.report(runningFenced(n))
		} else if n.State == admin.NodeFenced {
			h.report(fenced(n.ID, n.Address))
		}
	}
	if len(s.gone) == 0 {
		h.pass("nodes", display.Count(len(s.cluster.Nodes), "node")+", all reachable")
	}
}

func fenced(id int32, addr string) condition.Found {
	f := condition.NodeFenced.OnNode(id, "is fenced: the controller receives no heartbeats from it ("+addr+")")
	return f.WithNext(fmt.Sprintf("%s; if it will not return: troupe cluster remove-node %d", f.Next, id))
}

// fencedNode is the finding about a node that is registered and not there.
func fencedNode(where string, id int32, addr string) Finding {
	return newFinding(where, fenced(id, addr))
}

// quorum looks at who agrees on the metadata. A user or broker that lacks the request does not fail the check.
func (h *Report) quorum(q admin.Quorum, err error, stale bool) {
	const check = "metadata"
	if err != nil {
		if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.UnsupportedVersion) ||
			problem.IsUnsupported(err) {
			h.skip(check, "not checked: "+problem.Explain(err).Error(), "")
		} else {
			h.report(condition.NoController.On("", "cannot describe the metadata quorum: "+problem.Explain(err).Error()))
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
		h.report(condition.NoController.On("",
			"no active controller: metadata cannot change until a majority of voters is up"))
	case stale:
		h.report(condition.NoController.On("",
			"no active controller can be confirmed: no majority of the voters responds"))
	case len(silent) > 0:
		h.report(condition.VoterSilent.OnNode(silent[0], fmt.Sprintf(
			"node %d is the active controller; no contact with voter %s (%s)",
			q.Leader, display.List(silent), display.Count(voters, "voter"))))
	default:
		h.pass(check, fmt.Sprintf("node %d is the active controller, %s", q.Leader, display.Count(voters, "voter")))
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
	h.some(leaderless, condition.PartitionLeaderless, "every partition has a leader", "no leader for")
	aside := ""
	if len(leaderless) > 0 {
		aside = ", except for offline partitions"
	}
	rejecting, err := refusing(ctx, c, l, behind)
	if err != nil {
		h.unknown("writes", "cannot read min.insync.replicas", err)
	}
	if err == nil || len(rejecting) > 0 {
		h.some(rejecting, condition.BelowMinISR, "every partition accepts acks=all"+aside,
			"the ISR is below min.insync.replicas, so acks=all is rejected for")
	}
	h.some(behind, condition.UnderReplicated, "all replicas are in sync"+aside, "under-replicated:")
	if len(moving) > 0 {
		h.pass("moving", admin.PartitionNames(moving))
	}
	if len(away) > 0 {
		h.pass("preferred leaders", display.Are(len(away), "partition")+
			" not led by the preferred replica; leadership returns automatically, except during maintenance, "+
			"or with 'troupe topic elect'")
	}
}

// some notes partitions that something is wrong with, or that there are none.
func (h *Report) some(parts []admin.TopicPartition, c *condition.Condition, well, ill string) {
	if len(parts) == 0 {
		h.pass(c.Check, well)
		return
	}
	h.report(onPartitions(c, parts, ill+" "+admin.PartitionNames(parts)))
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
	least, err := c.MinISRs(ctx, topics...)
	accepts := func(at admin.TopicPartition) bool { return len(l.Parts[at].ISR) >= least[at.Topic] }
	return slices.DeleteFunc(slices.Clone(behind), accepts), err
}

// disks looks at the log directories of the nodes that are not gone.
func (h *Report) disks(ctx context.Context, c *admin.Client, nodes admin.Nodes, gone []int32) {
	described, well := h.describeLogDirs(ctx, c, nodes, gone)
	for _, d := range described.Sorted() {
		where := fmt.Sprintf("%s of node %d ", d.Dir, d.Broker)
		node := display.Decimal(d.Broker)
		switch {
		case d.Err != nil:
			h.report(condition.DiskOffline.On(d.Dir, where+"is offline: "+d.Err.Error()).Affecting(condition.Node, node))
		case d.TotalBytes > 0 && d.UsableBytes >= 0 && d.UsableBytes < d.TotalBytes/volumeFull:
			detail := fmt.Sprintf("%shas %s free of %s", where, display.Bytes(d.UsableBytes), display.Bytes(d.TotalBytes))
			h.report(condition.DiskNearlyFull.On(d.Dir, detail).Affecting(condition.Node, node))
		default:
			continue
		}
		well = false
	}
	if well && len(described) > 0 {
		h.pass("disks", display.Count(len(described), "node")+", all with enough free space")
	}
}
