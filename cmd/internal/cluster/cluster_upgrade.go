package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func upgradeTable(u admin.Upgrade) [][]string {
	out := [][]string{{"ID", "BUILD", "STATE", "SUPPORTS"}}
	for _, n := range u.Nodes {
		out = append(out, []string{display.Decimal(n.ID), display.OrDash(n.Build), n.State, "up to " + display.Decimal(n.Level)})
	}
	return append(out, nil, []string{"LEVEL", "NEWEST", "RESULT"}, []string{display.Decimal(u.Level), display.Decimal(u.Newest), u.Result})
}

func clusterUpgrade(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "upgrade", Short: "Finalise the feature level after a rolling upgrade", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Show each node's version, and finalise the highest feature level (troupe.version) that all\n" +
			"registered nodes support, fenced ones included. Until then, every node can be rolled back.\n" +
			"Afterwards none can.\n\n" +
			"To upgrade, restart one node at a time with the new binary, and run\n" +
			"'troupe cluster health --wait 5m' in between.",
		Example: "  troupe cluster upgrade --dry-run\n  troupe cluster upgrade",
	}
	dry := cmd.Flags().Bool("dry-run", false, "only show the nodes and the level that would be finalised")
	return shell.PrintsTable(a, cmd, upgradeTable, func(ctx context.Context, _ []string) (admin.Upgrade, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Upgrade, error) {
			return c.UpgradeCluster(ctx, *dry)
		})
	})
}
