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
	state := "epoch " + display.Decimal(q.Epoch) + ", committed up to offset " + display.Decimal(q.HighWatermark)
	if q.Leader < 0 {
		state = "no leader: metadata cannot change until a majority of the voters is running; " +
			"if they are lost for good: troupe cluster recover --help"
	}
	return append(out, nil, []string{state})
}

func clusterQuorum(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "quorum", Short: "Show the metadata quorum: leader, voters, observers and lag", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Show the Raft quorum that replicates the metadata: its leader, voters and observers. Metadata\n" +
			"changes, leader elections among them, need a majority of the voters.",
	}
	return shell.PrintsTable(a, cmd, clusterQuorumTable, func(ctx context.Context, _ []string) (admin.Quorum, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Quorum, error) {
			return c.DescribeQuorum(ctx)
		})
	})
}
