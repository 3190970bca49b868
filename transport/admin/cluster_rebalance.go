package admin

import (
	"context"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

// PlanRebalance returns the moves that balance replicas and leaders. If the plan is not nil it can be applied, and an
// error names the partitions that it leaves out.
func (c *Client) PlanRebalance(ctx context.Context) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	s, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	s.Nodes.ask(ctx, c)
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	target, removed := l.placement(), s.RemovedNodes(l)
	placement.Vacate(target, convertNodes[protocol.NodeID](removed), s.Nodes.candidates())
	placement.Spread(target, s.Nodes.candidates())
	return l.movesTo(ctx, c, target).feasible(l, removed)
}
