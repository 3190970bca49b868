package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const movePoll = 500 * time.Millisecond

func tieringMoveStatus(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "move-status", Short: "Show or wait for the move of tiered storage to another object store",
		Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "To move the store, restart the nodes one at a time with the new store in remote.storage.url and the\n" +
			"present one in remote.storage.previous.url. The cluster then switches to the new store, copies the\n" +
			"earlier objects and reads each one back.\n\n" +
			"The exit code is 0 only when tiered storage no longer needs the previous store.",
		Example: "  troupe cluster tiering move-status --wait 12h",
	}
	wait := cmd.Flags().Duration("wait", 0, "how long to wait for the end of the move")
	describe := func(ctx context.Context, c *admin.Client) (admin.TieringReport, error) {
		r, err := c.DescribeTiering(ctx)
		if err != nil {
			return r, err
		}
		return r, whyNotMoved(r)
	}
	return shell.PrintsTable(a, cmd, tieringTable, func(ctx context.Context, _ []string) (admin.TieringReport, error) {
		end := time.Now().Add(*wait)
		for {
			r, err := shell.WithClient(a, ctx, describe)
			noMove := r.Move == nil && r.Incomplete() == nil
			if err == nil || noMove || time.Until(end) <= 0 || !sleep.For(ctx, min(movePoll, time.Until(end))) {
				return r, err
			}
		}
	})
}

func whyNotMoved(r admin.TieringReport) error {
	blocked := slices.IndexFunc(r.Problems, func(p admin.TieringProblem) bool { return p.Kind == "move_blocked" })
	switch {
	case r.Move == nil && r.Incomplete() != nil:
		return r.Incomplete()
	case r.Move == nil:
		return &problem.Error{
			What: "the store is not being moved", Next: "set remote.storage.previous.url on every node",
			Kind: problem.NotFound,
		}
	case !r.Move.Done() && blocked >= 0:
		return &problem.Error{What: "the move is blocked", Why: r.Problems[blocked].Reason, Kind: problem.Unhealthy}
	case !r.Move.Done():
		return &problem.Error{What: "the previous store is still needed", Why: r.Move.String(), Kind: problem.Unhealthy}
	case len(r.Problems) > 0:
		return &problem.Error{
			What: "the store has moved, but has " + display.Count(len(r.Problems), "problem"),
			Next: "keep the previous store until they are solved", Kind: problem.Unhealthy,
		}
	}
	return nil
}

func moveRows(m *admin.TieringMove) [][]string {
	waits := "-"
	if len(m.WaitsFor) > 0 {
		waits = fmt.Sprint("nodes ", m.WaitsFor)
	}
	return [][]string{
		nil,
		{"MOVE", "REMAINING", "WAITS FOR", "FROM", "TO"},
		{m.State, display.Bytes(m.RemainingBytes), waits, display.OrDash(m.From), display.OrDash(m.To)},
	}
}
