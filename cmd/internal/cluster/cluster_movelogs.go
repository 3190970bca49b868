package cluster

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func logMovesTable(all admin.LogMoves) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "SIZE", "FROM", "TO", "RESULT"}}
	for _, m := range all {
		out = append(out, []string{m.Topic, display.Decimal(m.Partition), display.Bytes(m.Bytes), m.From, m.To, cmp.Or(m.Error, m.Done)})
	}
	return out
}

func clusterMoveLogs(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "move-logs [TOPIC...]", Short: "Move replicas to another log directory of their broker",
		Long: "Move a broker's replicas of some topics, or all in one log directory, to another of its log\n" +
			"directories while clients keep running (KIP-113). 'troupe cluster logdirs' lists the directories.\n" +
			"The broker setting replica.alter.log.dirs.io.max.bytes.per.second limits the copy rate.",
		Example:           "  troupe cluster move-logs orders --broker 1 --to /disk2/troupe\n  troupe cluster move-logs --broker 1 --from /disk1/troupe --to /disk2/troupe --dry-run",
		ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	broker, from, to := f.Int32("broker", -1, "the broker, by node `ID`"), f.String("from", "", "only replicas in this `DIR`"), f.String("to", "", "the destination log `DIR`")
	dry := f.Bool("dry-run", false, "only show the planned moves")
	return shell.PrintsTable(a, cmd, logMovesTable, func(ctx context.Context, topics []string) (admin.LogMoves, error) {
		if *broker < 0 || *to == "" || len(topics) == 0 && *from == "" {
			return nil, problem.Usage("troupe cluster move-logs TOPIC --broker ID --to DIR", "move-logs needs --broker, --to, and topics or --from")
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := c.PlanLogMoves(ctx, *broker, topics, *from, *to)
		for i := 0; *dry && i < len(planned); i++ {
			planned[i].Done, planned[i].DryRun = display.WouldBe("moved", true), true
		}
		if err == nil && len(planned) == 0 {
			a.Say("nothing has to move")
		}
		if err != nil || *dry || len(planned) == 0 {
			return planned, c.Explain(err)
		}
		return planned, c.Explain(c.MoveLogs(ctx, *broker, planned))
	})
}
