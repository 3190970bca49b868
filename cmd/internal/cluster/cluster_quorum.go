package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func clusterQuorumTable(q admin.Quorum) [][]string {
	out := [][]string{{"NODE", "ROLE", "LOG END", "BEHIND", "HEARD"}}
	for _, m := range q.Members {
		end, behind := "-", "-"
		if m.LogEnd >= 0 {
			end = display.Decimal(m.LogEnd)
		}
		if m.Behind != nil {
			behind = display.Decimal(*m.Behind)
		}
		out = append(out, []string{display.Decimal(m.Node), m.Role, end, behind, display.Ago(m.Heard)})
	}
	state := "epoch " + display.Decimal(q.Epoch) + ", agreed up to offset " + display.Decimal(q.HighWatermark)
	if q.Leader < 0 {
		state = "nobody leads: metadata cannot change until most of the voters are there; " +
			"if they are lost for good: troupe cluster recover --help"
	}
	return append(out, nil, []string{state})
}

func clusterQuorum(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "quorum", Short: "Show which nodes agree on the metadata, and how far each is", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Show the nodes that keep the metadata: topics, settings, who leads what. One of them leads, the voters agree with it, observers learn.\n" +
			"As long as most of the voters are there the metadata can change; reading and writing records goes on without.",
	}
	return shell.PrintsTable(a, cmd, clusterQuorumTable, func(ctx context.Context, _ []string) (admin.Quorum, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Quorum, error) {
			return c.DescribeQuorum(ctx)
		})
	})
}
