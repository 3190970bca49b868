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
		Long: "Delete partition directories of topics that the cluster does not know: all, or those with the given\n" +
			"ids. 'troupe cluster logdirs' lists them. They come from another cluster's disk, or remain after a\n" +
			"loss of metadata; in that case they are the only copy, and deleting them is data loss. A broker that\n" +
			"is down deletes its part when it returns.",
		Example: "  troupe cluster delete-strays --dry-run\n  troupe cluster delete-strays 8OU-d6eEQ7ufFz6WY74enQ",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show what would be deleted")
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
