package topic

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func electionsTable(all admin.Elections) [][]string {
	if len(all) == 0 {
		return [][]string{{"nothing to elect"}}
	}
	out := [][]string{{"TOPIC", "PARTITION", "LEADER", "REPLICAS", "ISR", "RESULT"}}
	for _, e := range all {
		out = append(out, []string{e.Topic, display.Decimal(e.Partition), display.Decimal(e.Leader), display.List(e.Replicas), display.List(e.ISR), shell.Outcome(e.Result, e.Error, false)})
	}
	return append(out, electionsCandidateRows(all)...)
}

func topicElect(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "elect [TOPIC...]", Short: "Run a preferred or unclean leader election",
		Long: "Move leadership back to the preferred (first) replica of each partition, of these topics or of all.\n" +
			"No data is copied or lost. Brokers also do this automatically (auto.leader.rebalance.enable).\n\n" +
			"With --unclean, a leaderless partition gets the live replica with the highest last leader epoch,\n" +
			"then the highest log end offset. That can cause data loss:\n" +
			"records that it lacks are lost. --dry-run lists each candidate and what it would lose.",
		Example: "  troupe topic elect --dry-run\n  troupe topic elect orders --unclean", ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	partitions := f.Int32SliceP("partitions", "p", nil, "only these partitions")
	unclean := f.Bool("unclean", false, "elect leaders for leaderless partitions, at the risk of data loss")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show the planned elections")
	return shell.PrintsTable(a, cmd, electionsTable, func(ctx context.Context, topics []string) (admin.Elections, error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := c.PlanElections(ctx, topics, *partitions, *unclean)
		if err != nil || *dry || len(planned) == 0 {
			for i := range planned {
				planned[i].Result, planned[i].DryRun = display.WouldBe(planned[i].Result, true), true
			}
			return planned, c.Explain(err)
		}
		if *unclean {
			plan := "run an unclean election for " + display.Count(len(planned), "partition") +
				"; records that the new leader lacks are lost (--dry-run shows them)"
			if err := a.Confirm(*yes, plan); err != nil {
				return nil, err
			}
		}
		return c.Elect(ctx, planned, *unclean)
	})
}
