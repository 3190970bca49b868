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

func clusterTiering(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "tiering", Short: "Show the status and problems of tiered storage",
		Long: "Show each broker's object store, pending uploads and download cache, and all problems. PARTITIONS\n" +
			"and SIZE are those of the whole store. The exit code is 4 if there is a problem. The store's URL and\n" +
			"most reasons need DESCRIBE on the cluster.",
		Example: "  troupe cluster tiering\n  troupe cluster tiering -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return shell.OnlySubcommands(cmd, args)
			}
			return nil
		},
	}
	cmd.AddCommand(tieringClaim(a), tieringDiscard(a), tieringMoveStatus(a))
	return shell.PrintsTable(a, cmd, tieringTable, func(ctx context.Context, _ []string) (admin.TieringReport, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.TieringReport, error) {
			r, err := c.DescribeTiering(ctx)
			if n := len(r.Problems); n > 0 {
				err = &problem.Error{What: "tiered storage has " + display.Count(n, "problem"), Kind: problem.Unhealthy}
			}
			return r, cmp.Or(err, r.Incomplete())
		})
	})
}

func tieringTable(r admin.TieringReport) [][]string {
	out := [][]string{{"NODE", "STATE", "PARTITIONS", "SIZE", "PENDING", "LAG", "CACHE", "ERRORS", "STORE"}}
	for _, b := range r.Brokers {
		row := []string{display.Decimal(b.Node), tieringState(b)}
		if b.Configured {
			var failed int64
			for _, n := range b.Errors {
				failed += n
			}
			row = append(row, display.Decimal(b.Partitions), display.Bytes(b.Bytes), display.Bytes(b.PendingBytes),
				display.Age(&b.UploadLag), display.Bytes(b.CacheBytes), display.Decimal(failed),
				display.OrDash(b.Store))
		}
		out = append(out, row)
	}
	for _, n := range r.Missing {
		out = append(out, []string{display.Decimal(n.ID), "unknown"})
	}
	if r.Move != nil {
		out = append(out, moveRows(r.Move)...)
	}
	if len(r.Problems) > 0 {
		out = append(append(out, nil), tieringProblemRows(r.Problems)...)
	}
	return out
}

func tieringState(b admin.TieringBroker) string {
	switch {
	case !b.Configured:
		return "no store"
	case b.Writable:
		return "writable"
	}
	return "read-only"
}

// tieringProblemRows lists problems, which are sorted by kind, with the next step after the last of each kind.
func tieringProblemRows(problems []admin.TieringProblem) [][]string {
	out := [][]string{{"PROBLEM", "WHERE", "TASK", "REASON"}}
	for i, p := range problems {
		out = append(out, []string{p.Kind, p.Where(), p.Task, p.Reason})
		if i+1 == len(problems) || problems[i+1].Kind != p.Kind {
			out = append(out, []string{"", "", "", "next: " + p.Next})
		}
	}
	return out
}

// claimedStore is the outcome of a claim.
type claimedStore struct {
	Store  string `json:"store"`
	Node   int32  `json:"node" doc:"the broker that makes the claim"`
	Result string `json:"result"`
	Risk   string `json:"risk,omitempty" doc:"why the claim can lose records"`
}

// planClaim returns the broker that makes the claim, and what it can lose.
func planClaim(ctx context.Context, c *admin.Client) (s claimedStore, _ error) {
	b, err := c.PlanClaim(ctx)
	if err != nil {
		return s, err
	}
	s.Store, s.Node = b.Store, b.Node
	report, err := c.DescribeTiering(ctx)
	for _, p := range report.Problems {
		if p.Kind == "mismatch" && p.Node == b.Node {
			s.Risk = "the catalog is incomplete, so uploaded records that it no longer names are lost, " +
				"unless the backup has them; records that were deleted after the last restore point can come back"
		}
	}
	return s, err
}

func tieringClaim(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "claim", Short: "Make this cluster the owner of its object store",
		Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Only one cluster writes to an object store. A cluster that was restored from a backup or copied, or\n" +
			"that finds the store's catalog incomplete, only reads until you claim the store for it.\n\n" +
			"Any other cluster that uses the store then becomes read-only: it uploads and deletes nothing. Data\n" +
			"that is missing from the store comes back only from the backup, so check remote.storage.url\n" +
			"and restore the store first. It needs ALTER on the cluster.",
		Example: "  troupe cluster tiering claim --dry-run",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show which store would be claimed")
	table := func(s claimedStore) [][]string {
		rows := [][]string{{"STORE", "NODE", "RESULT"}, {display.OrDash(s.Store), display.Decimal(s.Node), s.Result}}
		if s.Risk != "" {
			rows = append(rows, []string{s.Risk})
		}
		return rows
	}
	return shell.PrintsTable(a, cmd, table, func(ctx context.Context, _ []string) (none claimedStore, _ error) {
		out, err := shell.WithClient(a, ctx, planClaim)
		if err != nil {
			return none, err
		}
		out.Result = display.WouldBe("claimed", *dry)
		if *dry {
			return out, nil
		}
		if err := a.Confirm(*yes, "claim "+cmp.Or(out.Store, "the object store")+" for this cluster. Any other "+
			"cluster that uses the store becomes read-only, and "+
			cmp.Or(out.Risk, "missing data stays missing")); err != nil {
			return none, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (claimedStore, error) {
			if err := c.ClaimStore(ctx, out.Node); err != nil {
				return none, err
			}
			return out, nil
		})
	})
}

// discardedRemote is the outcome of a discard for one range of records.
type discardedRemote struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Records   string `json:"records" doc:"which offsets, and why they were set aside"`
	Result    string `json:"result"`
}

func tieringDiscard(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "discard TOPIC", Short: "Delete a topic's set-aside records from the object store",
		Args: shell.ArgCount(1, 1, "the name of one topic"), ValidArgsFunction: a.CompleteTopics,
		Long: "When a leader reuses offsets that were already uploaded, for example after an unclean election, the\n" +
			"earlier records are set aside in the object store. This deletes them. They may have been acknowledged,\n" +
			"and may be the last copy. It needs ALTER on the cluster.",
		Example: "  troupe cluster tiering discard orders --dry-run",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show what would be deleted")
	table := func(rows []discardedRemote) [][]string {
		out := [][]string{{"TOPIC", "PARTITION", "RESULT", "RECORDS"}}
		for _, r := range rows {
			out = append(out, []string{r.Topic, display.Decimal(r.Partition), r.Result, r.Records})
		}
		return out
	}
	return shell.PrintsTable(a, cmd, table, func(ctx context.Context, args []string) (rows []discardedRemote, _ error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		found, err := c.RemoteSetAside(ctx, args[0])
		if err != nil {
			return nil, c.Explain(err)
		}
		plan := "delete set-aside records, which may have been acknowledged, from the object store"
		for _, p := range found {
			plan += "; " + p.String()
			rows = append(rows, discardedRemote{p.Topic, p.Partition, p.Reason, display.WouldBe("deleted", *dry)})
		}
		if *dry {
			return rows, nil
		}
		if err := a.Confirm(*yes, plan); err != nil {
			return nil, err
		}
		if err := c.DiscardRemote(ctx, found[0]); err != nil {
			return nil, c.Explain(err)
		}
		return rows, nil
	})
}
