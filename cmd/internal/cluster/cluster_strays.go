package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func strayTopicCells(s admin.StrayTopic) []string {
	parts := strings.Trim(fmt.Sprint(s.Parts[:min(len(s.Parts), admin.StrayNumbers)]), "[]")
	if more := len(s.Parts) - admin.StrayNumbers; more > 0 {
		parts += fmt.Sprintf(" and %d more", more)
	}
	return []string{display.Decimal(s.Broker), display.OrDash(s.Topic), s.ID, parts, display.Bytes(s.Bytes), s.Dir}
}

// strayHead are the headings of cells.
func strayHead() []string {
	return []string{"BROKER", "STRAY", "TOPIC ID", "PARTITIONS", "SIZE", "DIRECTORY"}
}

func deletedStraysTable(rows admin.StrayDeletions) [][]string {
	out := [][]string{append(strayHead(), "RESULT")}
	for _, r := range rows {
		out = append(out, append(strayTopicCells(r.StrayTopic), shell.Outcome(r.Done, r.Error, false)))
	}
	return out
}

func clusterDeleteStrays(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete-strays [TOPIC_ID...]", Short: "Delete data on disk that belongs to no topic of the cluster",
		Long: "Delete what log directories hold of topics that the cluster does not know, all or those with the ids named. 'troupe cluster logdirs' lists\n" +
			"them. They come from another cluster, with a disk or a copied directory, or from metadata that was lost: then they are the only copy.\n" +
			"Every broker deletes what it holds of these topics, one that is away when it is back.",
		Example: "  troupe cluster delete-strays --dry-run\n  troupe cluster delete-strays 8OU-d6eEQ7ufFz6WY74enQ",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask")
	dry := cmd.Flags().Bool("dry-run", false, "show what would be deleted and delete nothing")
	return shell.PrintsTable(a, cmd, deletedStraysTable, func(ctx context.Context, ids []string) (admin.StrayDeletions, error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rows, err := c.PlanDeleteStrays(ctx, ids)
		for i := range rows {
			rows[i].Done, rows[i].DryRun = display.WouldBe("deleted", *dry), *dry
		}
		if err != nil || len(rows) == 0 || *dry {
			return rows, c.Explain(err)
		}
		if err := a.Confirm(*yes, rows.Summary()); err != nil {
			return nil, err
		}
		return rows, c.Explain(c.DeleteStrays(ctx, rows))
	})
}
