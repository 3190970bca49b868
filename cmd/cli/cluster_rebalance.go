package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/transport/admin"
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
	return printsTable(a, cmd, movesTable, func(ctx context.Context, _ []string) (admin.Moves, error) {
		c, err := a.connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := c.PlanRebalance(ctx)
		if planned != nil && err != nil { // the other partitions still move
			a.report(ctx, err)
			err = nil
		}
		if err != nil || how.dry {
			return planned, c.Explain(err)
		}
		return c.Reassign(ctx, planned, how.MoveLimits)
	})
}
