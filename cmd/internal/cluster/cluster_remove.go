package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func removedNodeTable(n *admin.NodeRemoval) [][]string {
	return [][]string{{"NODE", "PARTITIONS LOST", "RESULT"}, {display.Decimal(n.ID), display.Decimal(n.Only), display.WouldBe("removed", n.DryRun)}}
}

func clusterRemoveNode(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove-node ID", Short: "Forget a node that does not come back", Args: shell.ArgCount(1, 1, oneNode),
		Long: "Remove a node from the metadata of the cluster. It must be stopped: one that runs would register again. Its vote on the metadata goes to another.\n" +
			"Nobody can read the partitions whose only replica it has, and its data stays on its disk. " +
			"'troupe cluster decommission' gives others copies first.\n" +
			"Its other replicas are reassigned as soon as a node is free for them (auto.replica.rebalance.enable).",
		Example: "  troupe cluster remove-node 3 --dry-run\n  troupe cluster remove-node 3",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	dry := cmd.Flags().Bool("dry-run", false, "show what would be lost and remove nothing")
	return shell.PrintsTable(a, cmd, removedNodeTable, func(ctx context.Context, args []string) (none *admin.NodeRemoval, err error) { // a pointer: node 0 is something to print
		id, err := nodeID(args[0])
		if err != nil {
			return none, err
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return none, err
		}
		defer c.Close()
		row, err := c.PlanRemoveNode(ctx, id)
		if err != nil {
			return none, c.Explain(err)
		}
		if row.Hidden > 0 {
			a.Say("more partitions may be lost than are counted: this user may not describe %s", display.Count(row.Hidden, "topic"))
		}
		if row.DryRun = *dry; *dry {
			return &row, nil
		}
		if err := a.Confirm(*yes, row.Summary()); err != nil {
			return none, err
		}
		if err := c.RemoveNode(ctx, row.ID); err != nil {
			return none, c.Explain(err)
		}
		return &row, nil
	})
}
