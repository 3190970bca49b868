package diagnose

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// tieringGroup is the problems of one kind.
type tieringGroup struct {
	first admin.TieringProblem
	lines []string
}

// groupTiering groups problems, which are sorted by kind.
func groupTiering(problems []admin.TieringProblem) (out []tieringGroup) {
	for i, p := range problems {
		if i == 0 || p.Kind != problems[i-1].Kind {
			out = append(out, tieringGroup{first: p})
		}
		g := &out[len(out)-1]
		g.lines = append(g.lines, p.String())
	}
	return out
}

// condition is TieringFails unless all records can still be read. Exposed secrets must not stop a rolling restart.
func (g tieringGroup) condition() *condition.Condition {
	switch g.first.Kind {
	case "behind", "unowned", "unchecked", "move_blocked":
		return condition.TieringDegraded
	case "secret", "exposed":
		return condition.TieringExposesSecrets
	}
	return condition.TieringFails
}

// tiering reports the problems of tiered storage. A cluster without it gets no finding.
func (h *Report) tiering(ctx context.Context, c *admin.Client, gone []int32) {
	r, err := c.DescribeTiering(ctx, gone...)
	if err == nil {
		h.noteTiering(r)
	} else if !problem.IsUnsupported(err) {
		h.unknown("tiered storage", "cannot read the status", err)
	}
}

func (h *Report) noteTiering(r admin.TieringReport) {
	const check = "tiered storage"
	configured := r.Configured()
	for _, g := range groupTiering(r.Problems) {
		detail := g.first.Kind + ": " + strings.Join(abridge(g.lines), "; ")
		if len(g.lines) > copiesNamed {
			detail += " (see 'troupe cluster tiering')"
		}
		h.report(g.condition().OnNode(g.first.Node, detail).WithNext(g.first.Next))
	}
	if len(configured) > 0 || !h.unhealthy() { // otherwise the cluster is unhealthy already, and may have no store
		for _, n := range r.Missing {
			h.unknownOn(n.ID, check, fmt.Sprintf("the status of node %d", n.ID), errors.New(n.Error))
		}
	}
	if len(configured) == 0 || len(r.Problems)+len(r.Missing) > 0 {
		return
	}
	detail := "no problems reported by " + display.Count(len(configured), "node")
	if r.Move != nil {
		detail += "; " + r.Move.String()
	}
	h.pass(check, detail)
}

// tieringFacts is what the brokers report of one topic's tiered storage, or why that is unknown.
type tieringFacts struct {
	admin.TieringReport
	err error
}

// reasons explains the problems that concern a topic, which need not exist any more.
func (f tieringFacts) reasons(exists bool) (out Reasons) {
	for _, g := range groupTiering(f.Problems) {
		says := "is affected by a problem of tiered storage: " + g.first.Kind
		c := g.condition()
		out.report(c, statusOf(c.Severity), says, g.first.Next, abridge(g.lines)...).Since = g.first.Since
	}
	if len(f.Missing) > 0 {
		f.err = f.Incomplete()
	}
	if exists {
		out.unknown("whether tiered storage has a problem", f.err)
	}
	return out
}
