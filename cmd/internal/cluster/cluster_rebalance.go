package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func clusterRebalance(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rebalance", Short: "Give every node its share of the replicas and leaders", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Move replicas until every node has its share of each topic and of all together, on as many racks as there are, and each leads its share. As little moves\n" +
			"as that takes, while clients read and write. " +
			"Nodes that are not there, or were drained, keep what they have.\n" +
			"The replicas of removed nodes move to the others.",
		Example: "  troupe cluster rebalance --dry-run\n  troupe cluster rebalance --at-once 5 --throttle 50000000",
	}
	how := MoveFlags(cmd.Flags())
	return shell.PrintsTable(a, cmd, MovesTable, func(ctx context.Context, _ []string) (admin.Moves, error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := c.PlanRebalance(ctx)
		if planned != nil && err != nil { // the other partitions still move
			a.Report(ctx, err)
			err = nil
		}
		if err != nil || how.Dry {
			return planned, c.Explain(err)
		}
		return c.Reassign(ctx, planned, how.MoveLimits)
	})
}
