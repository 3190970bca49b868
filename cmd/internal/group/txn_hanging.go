package group

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// transactionMaxTimeout is Kafka's default of transaction.max.timeout.ms: no transaction may be open for longer.
const transactionMaxTimeout = 15 * time.Minute

func openRowsTable(rows admin.OpenTransactions) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "START", "PRODUCER", "EPOCH", "LAST WRITE", "TRANSACTIONAL ID", "STATE", ""}}
	for _, r := range rows {
		note := shell.Outcome(r.Done, r.Error, r.DryRun)
		out = append(out, []string{
			r.Topic, display.Decimal(r.Partition), display.Decimal(r.Start), display.Decimal(r.ProducerID), display.Decimal(r.ProducerEpoch), display.Ago(r.Age), display.OrDash(r.ID), r.State, note,
		})
	}
	return out
}

func txnHanging(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "hanging", Short: "Find hanging transactions", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Find transactions that are open on a partition but unknown to their coordinator. They never end, and\n" +
			"block read_committed consumers. All partitions are checked, or those of some topics or of one\n" +
			"broker.\n\n" +
			"The exit code is 4 if there are any; 'troupe txn abort' ends them.",
	}
	f := cmd.Flags()
	topics := f.StringArrayP("topic", "t", nil, shell.TopicPartHelp)
	broker := f.Int32("broker", -1, "only partitions that the broker with this `ID` leads")
	older := f.Duration("older-than", transactionMaxTimeout, "only producers that have not written for this long: transaction.max.timeout.ms of the brokers")
	all := f.Bool("all", false, "show all open transactions")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	return shell.PrintsTable(a, cmd, openRowsTable, func(ctx context.Context, _ []string) (admin.OpenTransactions, error) {
		selected, err := admin.ParseSelections(*topics)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.OpenTransactions, error) {
			rows, err := c.OpenTransactions(ctx, selected, *broker, a.Now())
			hang := admin.OpenTransactions{}
			n := 0
			for _, r := range rows {
				old := r.Age == nil || *r.Age >= older.Seconds()
				if r.State == admin.TransactionHanging && old {
					n++
				}
				if *all || r.State == admin.TransactionHanging && old {
					hang = append(hang, r)
				}
			}
			if n > 0 {
				err = errors.Join(err, &problem.Error{What: display.Count(n, "hanging transaction"), Next: "troupe txn abort TOPIC:PARTITION", Kind: problem.Unhealthy})
			}
			return hang, err
		})
	})
}

func txnAbort(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "abort TOPIC:PARTITION...", Short: "Abort hanging transactions",
		Long: "Abort hanging transactions by writing an abort marker. read_committed consumers then skip their\n" +
			"records and continue.\n\n" +
			"A transaction that its coordinator knows is not aborted: its producer or its timeout ends it.\n" +
			"--force aborts it anyway, on this partition only, which breaks its atomicity.",
		Example: "  troupe txn hanging\n  troupe txn abort orders:3 --dry-run",
		Args:    shell.ArgCount(1, -1, "at least one TOPIC:PARTITION"), ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	producer := f.Int64("producer", -1, "only the transaction of the producer with this `ID`")
	start := f.Int64("start-offset", -1, "only the transaction that begins at this `OFFSET`")
	force := f.Bool("force", false, "also abort transactions that are not hanging")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show what would be aborted")
	return shell.PrintsTable(a, cmd, openRowsTable, func(ctx context.Context, args []string) (admin.OpenTransactions, error) {
		selected, err := admin.ParseSelections(args)
		if err != nil {
			return nil, err
		}
		for i, s := range selected {
			if len(s.Partitions) == 0 {
				return nil, problem.Usage(args[i]+":0", "%q names no partition", args[i])
			}
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rows, err := c.PlanAbort(ctx, selected, admin.AbortOptions{Producer: *producer, Start: *start, Force: *force})
		if err != nil {
			return rows, err
		}
		return abortOpen(a, ctx, c, rows, *yes, *dry)
	})
}

func abortOpen(a *shell.App, ctx context.Context, c *admin.Client, rows admin.OpenTransactions, yes, dry bool) (admin.OpenTransactions, error) {
	var plan []string
	for _, r := range rows {
		plan = append(plan, r.String())
	}
	if dry {
		for i := range rows {
			rows[i].Done, rows[i].DryRun = "aborted", true
		}
		return rows, nil
	}
	if err := a.Confirm(yes, "abort the transaction on "+strings.Join(plan, ", ")); err != nil {
		return nil, err
	}
	return c.Abort(ctx, rows)
}
