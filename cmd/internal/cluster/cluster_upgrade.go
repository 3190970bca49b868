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
		Use: "upgrade", Short: "Let the cluster use what a new release brings", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Show which release every node runs, and finalise the newest level (troupe.version) that all of them support, also those that are away. Before that a cluster\n" +
			"whose nodes run a new release does nothing that the one before does not know: each node can go back. Afterwards none can.\n\n" +
			"To upgrade a cluster restart one node after the other with the new release, and wait in between for 'troupe cluster health --wait 5m'.",
		Example: "  troupe cluster upgrade --dry-run\n  troupe cluster upgrade",
	}
	dry := cmd.Flags().Bool("dry-run", false, "show the nodes and what would be finalised, and finalise nothing")
	return shell.PrintsTable(a, cmd, upgradeTable, func(ctx context.Context, _ []string) (admin.Upgrade, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Upgrade, error) {
			return c.UpgradeCluster(ctx, *dry)
		})
	})
}
