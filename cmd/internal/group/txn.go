package group

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func Txn(a *shell.App) *cobra.Command {
	c := shell.Noun("txn", "Inspect transactions, and find and abort hanging ones", txnList(a), txnDescribe(a), txnHanging(a), txnAbort(a))
	c.Aliases = []string{"txns", "transaction", "transactions"}
	return c
}

func txnRowsTable(rows admin.Transactions) [][]string {
	out := [][]string{{"TRANSACTIONAL ID", "STATE", "PRODUCER", "COORDINATOR"}}
	for _, r := range rows {
		out = append(out, []string{r.ID, r.State, display.Decimal(r.ProducerID), display.Decimal(r.Coordinator)})
	}
	return out
}

// transactionStates are the words that a filter of transactions takes. Source: TransactionState.
var transactionStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"}

func txnList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List transactional ids and their states", ValidArgsFunction: a.CompleteTransactions,
		Long: "List all transactional ids, or those that an expression matches as a whole.",
	}
	states := cmd.Flags().StringSlice("state", nil, "only ids in this `STATE`, such as Ongoing or CompleteCommit; may be repeated")
	shell.CompleteWords(cmd, "state", "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence", "Dead")
	return shell.PrintsTable(a, cmd, txnRowsTable, func(ctx context.Context, args []string) (admin.Transactions, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		state, err := shell.OneOf("state", *states, transactionStates...)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Transactions, error) {
			rows, err := c.ListTransactions(ctx, state)
			return slices.DeleteFunc(rows, func(r admin.Transaction) bool { return !match(r.ID) }), err
		})
	})
}

func txnViewsTable(views admin.TransactionDescriptions) (out [][]string) {
	for i, v := range views {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out,
			[]string{"id", v.ID},
			[]string{"state", v.State},
			[]string{"producer", fmt.Sprintf("%d, epoch %d", v.ProducerID, v.ProducerEpoch)},
			[]string{"coordinator", display.Decimal(v.Coordinator)},
			[]string{"timeout", (time.Duration(v.TimeoutMillis) * time.Millisecond).String()},
		)
		if v.Started != nil {
			out = append(out, []string{"started", v.Started.Format(time.RFC3339) + ", " + display.Age(v.Age) + " ago"})
		}
		if len(v.Partitions) > 0 {
			out = append(out, []string{"partitions", admin.FormatPartitions(v.Partitions)})
		}
	}
	return out
}

func txnDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe TXID...", Short: "Show state, producer and partitions of transactional ids",
		Args: shell.ArgCount(1, -1, "at least one transactional id"), ValidArgsFunction: a.CompleteTransactions,
	}
	return shell.PrintsTable(a, cmd, txnViewsTable, func(ctx context.Context, ids []string) (admin.TransactionDescriptions, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.TransactionDescriptions, error) {
			return c.DescribeTransactions(ctx, ids)
		})
	})
}
