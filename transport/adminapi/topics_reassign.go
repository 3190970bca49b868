package adminapi

import (
	"context"
	"net/http"
	"slices"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type reassignment struct {
	Nodes       []int32     `json:"nodes,omitempty" doc:"Spread the replicas over these nodes, and pin them there."`
	Replication int         `json:"replication,omitempty" minimum:"1" doc:"Default: unchanged."`
	Moves       admin.Moves `json:"moves,omitempty" doc:"Those of a dry run: refuse if the plan is different now."`
}

func reassignTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
	Body reassignment
}) (out rebalancePlan, err error) {
	b := in.Body
	if len(b.Nodes)+b.Replication == 0 {
		return out, problem.Usage(`{"replication":3}`, "a reassignment needs nodes or a replication factor")
	}
	options := admin.ReassignOptions{Nodes: b.Nodes, Replication: b.Replication}
	moves, err := c.PlanReassign(ctx, []string{in.Name}, options)
	if err != nil {
		return out, err
	}
	same := func(a, b admin.Move) bool { return a.Partition == b.Partition && slices.Equal(a.Target, b.Target) }
	if b.Moves != nil && !slices.EqualFunc(moves, b.Moves, same) {
		return out, refuse(http.StatusConflict, "the plan is out of date", "plan again")
	}
	if !in.DryRun {
		moves, err = c.Reassign(ctx, moves, admin.MoveLimits{AtOnce: admin.MovesAtOnce})
	}
	return rebalancePlan{append(admin.Moves{}, moves...), c.missing()}, err
}
