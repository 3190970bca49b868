package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/placement"
)

func (a *app) clusterRebalance() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rebalance", Short: "Give every node its share of the replicas and leaders", Args: argCount(0, 0, "no arguments"),
		Long: "Move replicas until every node has its share of each topic and of all together, on as many racks as there are, and each leads its share. As little moves\n" +
			"as that takes, while clients read and write. " +
			"Nodes that are not there, or were drained, keep what they have.\n" +
			"The replicas of removed nodes move to the others.",
		Example: "  troupe cluster rebalance --dry-run\n  troupe cluster rebalance --at-once 5 --throttle 50000000",
	}
	how := moveFlags(cmd.Flags())
	return prints(a, cmd, func(ctx context.Context, _ []string) (moves, error) {
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := planRebalance(ctx, c)
		if planned != nil && err != nil { // the other partitions still move
			a.report(ctx, err)
			err = nil
		}
		if err != nil || how.dry {
			return planned, c.explain(err)
		}
		return carryOut(ctx, c, planned, how.moveLimits)
	})
}

// planRebalance returns the moves that balance replicas and leaders. If the plan is not nil it can be applied, and an
// error names the partitions that it leaves out.
func planRebalance(ctx context.Context, c *client) (moves, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	s, err := surveyCluster(ctx, c)
	if err != nil {
		return nil, err
	}
	s.nodes.ask(ctx, c)
	l, err := readLayout(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	target, removed := l.placement(), s.removedNodes(l)
	placement.Vacate(target, convertNodes[protocol.NodeID](removed), s.nodes.candidates())
	placement.Spread(target, s.nodes.candidates())
	return l.movesTo(ctx, c, target).feasible(l, removed)
}
