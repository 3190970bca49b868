package diagnose

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// check finds some conditions with requests of its own. It adds each with Report.report, a failed request with
// Report.unknownOn, and a passed check with Report.pass. What a broker detects by itself needs no check.
type check struct {
	name string // of its finding if it does not return in time
	run  func(ctx context.Context, s *survey, h *Report)
	// afterISRs delays a check until the first one has read the ISRs, or half of the time has passed.
	afterISRs bool
}

// checks are in the order of the output.
var checks = []check{
	{name: "leaders", run: checkPartitions},
	{name: "writes", run: func(ctx context.Context, s *survey, h *Report) { h.refusedWrites(ctx, s.client, s.gone) }},
	{name: "disks", run: func(ctx context.Context, s *survey, h *Report) {
		h.disks(ctx, s.client.Lane(diskLane), s.cluster.Nodes, s.gone)
	}},
	{name: "data loss", afterISRs: true, run: func(ctx context.Context, s *survey, h *Report) {
		h.dataLoss(ctx, s.client.Lane(diskLane), s.gone)
	}},
	{name: "coordinators", run: checkCoordinators},
	{name: "transactions", run: checkTransactions},
	{name: "tiered storage", run: func(ctx context.Context, s *survey, h *Report) { h.tiering(ctx, s.client, s.gone) }},
	{name: "backup", run: func(ctx context.Context, s *survey, h *Report) { h.backup(ctx, s.client, s.gone) }},
	{name: icebergCheck, run: func(ctx context.Context, s *survey, h *Report) { h.iceberg(ctx, s.client) }},
	{name: "mirrors", run: checkMirrors},
	{name: "network", run: checkLargePackets},
	{name: "checks", run: checkReported},
}

// check runs all checks concurrently, and returns shortly after the deadline of ctx at the latest.
func (s *survey) check(ctx context.Context) Report {
	if s.conflict != nil {
		return Report{Findings: Findings{s.conflict.conflict()}}
	}
	h := Report{where: "cluster " + s.cluster.Info.ClusterID}
	h.nodes(s)
	h.maintenance(s.cluster.Nodes)
	h.quorum(s.cluster.Quorum, s.cluster.QuorumErr, s.cluster.Info.Stale)
	empty := Report{where: h.where, nodesDown: h.Faults() > 0}

	running := make([]*pending[Report], len(checks))
	start := func(afterISRs bool) {
		for i, c := range checks {
			if c.afterISRs == afterISRs {
				running[i] = begin(ctx, func(ctx context.Context) (Report, error) {
					part := empty
					c.run(ctx, s, &part)
					return part, nil
				})
			}
		}
	}
	start(false)
	half, cancel := withShare(ctx, 0.5)
	defer cancel()
	select {
	case <-running[0].done:
	case <-half.Done():
	}
	start(true)

	parts := make([]Report, len(checks))
	for i, c := range checks {
		var err error
		parts[i], err = running[i].wait()
		if err != nil {
			parts[i] = empty
			parts[i].unknown(c.name, "no response from "+s.liveNodes(), err)
		}
	}
	h.merge(parts)
	if s.cluster.Info.Stale {
		h.distrustMetadata()
	}
	return h
}

// liveNodes names the nodes that a check can have waited for.
func (s *survey) liveNodes() string {
	var names []string
	for _, n := range s.cluster.Nodes {
		if !slices.Contains(s.gone, n.ID) {
			names = append(names, nodeName(n.ID))
		}
	}
	return strings.Join(abridge(names), " or ")
}

func nodeName(id int32) string { return condition.NodeSubject(id).String() }

// checkPartitions checks leaders, ISRs and the placement of replicas.
func checkPartitions(ctx context.Context, s *survey, h *Report) {
	l, err := s.layout(ctx, h)
	if err != nil {
		f := incomplete(condition.Subject{Kind: condition.Cluster}, "leaders", "cannot read the partitions", err)
		if len(s.running) > 0 {
			f = f.WithNext("run this again when the client addresses of all nodes are reachable")
		}
		h.report(f)
		return
	}
	h.redundancy(s.cluster, l)
	l.Without(s.down())
	h.offlineReplicas(ctx, s.client, s.cluster.Nodes, s.gone, l)
	h.partitions(ctx, s.avoidingDenials(), l)
	h.placement(ctx, s.client, s.cluster, s.down(), l)
	h.configuredRedundancy(ctx, s.avoidingDenials(), s.cluster, l)
}

// adviceMax bounds the advice of one condition, of which there can be one for each group or topic.
const adviceMax = 10

// checkReported adds what the brokers have detected by themselves.
func checkReported(_ context.Context, s *survey, h *Report) {
	const check, what = "checks", "the conditions of "
	if s.reportedErr != nil && !problem.IsUnsupported(s.reportedErr) {
		h.unknown(check, what+"the nodes", s.reportedErr)
	}
	for _, n := range s.reported.Missing {
		if !slices.Contains(s.gone, n.ID) {
			h.unknownOn(n.ID, check, what+nodeName(n.ID), errors.New(n.Error))
		}
	}
	h.reportAbridged(s.reported.Found)
}

// reportAbridged is report for a list. It only counts the advice beyond adviceMax, which `troupe why` still finds.
func (h *Report) reportAbridged(all []condition.Found) {
	counts := map[string]int{}
	var abridged []condition.Found
	for _, f := range all {
		counts[f.Condition]++
		if f.Severity != condition.Advice || counts[f.Condition] <= adviceMax {
			h.report(f)
			continue
		}
		h.found = append(h.found, f)
		if counts[f.Condition] == adviceMax+1 {
			abridged = append(abridged, f)
		}
	}
	for _, f := range abridged {
		h.skip(f.Check, "and "+display.Count(counts[f.Condition]-adviceMax, "more finding")+" of "+f.Condition, "")
	}
}
