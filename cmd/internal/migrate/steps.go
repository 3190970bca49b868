package migrate

import (
	"context"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/migrate"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func plan(a *shell.App) *cobra.Command {
	s := newStep(a, "plan", "List what would be copied, changed or left out",
		`List what would be copied, changed or left out, and which clients may need an upgrade.
Check permissions, name clashes and disk space. Nothing is changed on either cluster.`)
	s.selects()
	return prints(s, planTable, nil, func(ctx context.Context, m *migrate.Migration) (*migrate.Report, error) {
		return m.Plan(ctx)
	})
}

// copyMemory is the copy's soft memory limit. With the binary's pages, that is less than 256 MB.
const copyMemory = 170 << 20

func start(a *shell.App) *cobra.Command {
	s := newStep(a, "start", "Copy the old cluster, and keep following it",
		`Copy the old cluster, and follow it until SIGTERM or SIGINT. Nothing is written to the old cluster.
The options, including --accept, are stored for all later steps; a later start changes only those that it is given.`)
	s.selects()
	s.cmd.Flags().Int64Var(&s.given.Throttle, "throttle", 0, "copy at most this many `BYTES` a second; 0 is unlimited")
	again := s.cmd.Flags().Bool("copy-again", false, "copy topics again that were cut over and then deleted")
	once := s.cmd.Flags().Bool("once", false, "exit when all that the old cluster has now is copied")
	return prints(s, statusTable, nil, func(ctx context.Context, m *migrate.Migration) (*migrate.Status, error) {
		p := newProgress(a)
		defer p.clear()
		if os.Getenv("GOMEMLIMIT") == "" {
			defer debug.SetMemoryLimit(debug.SetMemoryLimit(copyMemory))
		}
		return m.Run(ctx, migrate.RunOptions{Once: *once, CopyAgain: *again, Report: func(status *migrate.Status) {
			p.news(status.Items)
			p.status(status)
		}})
	})
}

func status(a *shell.App) *cobra.Command {
	s := newStep(a, "status", "Show the progress, the time left, and what needs attention",
		`Show the progress, the time left, and what needs attention, such as writes to the old cluster after a cutover.
The exit code is 4 if something has failed, or if the target is behind and nothing is copying.`)
	s.sourceOptional = true
	wait := s.cmd.Flags().Bool("wait", false, "wait until all that the old cluster has now is copied")
	return prints(s, statusTable, nil, func(ctx context.Context, m *migrate.Migration) (*migrate.Status, error) {
		if !*wait {
			return m.Status(ctx)
		}
		p := newProgress(a)
		defer p.clear()
		return m.Wait(ctx, func(status *migrate.Status) {
			p.news(status.Items.In(link.Pending))
			p.status(status)
		})
	})
}

func verify(a *shell.App) *cobra.Command {
	s := newStep(a, "verify", "Compare the clusters, and name each difference",
		`Compare every batch, the live keys of compacted topics, group offsets, settings, ACLs, quotas and users,
and what each principal may do, also on topics and groups that do not exist yet.
Applications can keep running. A later cutover verifies only the records that are newer, so run this shortly before.`)
	return prints(s, verifyTable, nil, func(ctx context.Context, m *migrate.Migration) (*migrate.Report, error) {
		p := newProgress(a)
		defer p.clear()
		return m.Verify(ctx, p.verifying)
	})
}

// moves adds the flags of cutover and rollback, and returns their check.
func (s *step) moves(move *link.Move) func() error {
	f := s.cmd.Flags()
	f.StringSliceVar(&move.Topics, "topics", nil, "move only the topics with these `NAMES`, with all their groups")
	f.StringArrayVar(&move.Applications, "application", nil,
		"move only this `GROUP`, its Kafka Streams topics and those that its transactions write; may be repeated")
	f.DurationVar(&move.Wait, "wait", time.Minute, "how long to wait for applications to stop and the copy to catch up")
	f.DurationVar(&move.Still, "still", time.Second, "how long end offsets and group offsets must not change")
	f.BoolVar(&move.DryRun, "dry-run", false, "show what would move and what prevents it")
	return func() error {
		if f.Changed("topics") && len(move.Topics) == 0 ||
			slices.Contains(slices.Concat(move.Topics, move.Applications), "") {
			return problem.Usage("omit --topics and --application to move everything", "an empty name selects nothing")
		}
		if move.Wait < 0 || move.Still < 0 {
			return problem.Usage("", "--wait and --still cannot be negative")
		}
		return nil
	}
}

func cutover(a *shell.App) *cobra.Command {
	s := newStep(a, "cutover", "Make topics writable on the new cluster, if nothing is missing",
		`Make topics writable on the new cluster. Stop their applications first, and start them there after exit code 0.

The command waits until end offsets are still, no transaction is open and the groups have no members. It copies the
rest, verifies it, and reserves the old cluster's producer IDs. If anything is missing, no topic becomes writable.`)
	var move link.Move
	check := s.moves(&move)
	s.importsUsers()
	s.cmd.Flags().BoolVar(&s.sourceOptional, "failover", false,
		"the old cluster has failed: take the copies as they are, and abort open transactions")
	table := func(o *link.Outcome) [][]string { return outcomeTable(o, "cut over", "new", move.DryRun) }
	return prints(s, table, func() error {
		if s.sourceOptional && slices.ContainsFunc([]string{"wait", "still", "kafka-metadata"}, s.cmd.Flags().Changed) {
			return problem.Usage("", "--failover cannot be combined with --wait, --still or --kafka-metadata")
		}
		return check()
	}, func(ctx context.Context, m *migrate.Migration) (*link.Outcome, error) {
		p := newProgress(a)
		defer p.clear()
		move.Waiting, move.Verifying = p.waiting, p.verifying
		if s.sourceOptional {
			return m.Failover(ctx, move)
		}
		return m.Cutover(ctx, move)
	})
}

func rollback(a *shell.App) *cobra.Command {
	s := newStep(a, "rollback", "Copy what was written since the cutover back to the old cluster",
		`Copy the records and group offsets written since the cutover back to the old cluster, without duplicates.
Stop the applications first, and start them on the old cluster after exit code 0. Their topics become read-only on the
new cluster. --from is still the old cluster.`)
	var move link.Move
	check := s.moves(&move)
	table := func(o *link.Outcome) [][]string { return outcomeTable(o, "rolled back", "old", move.DryRun) }
	return prints(s, table, check, func(ctx context.Context, m *migrate.Migration) (*link.Outcome, error) {
		p := newProgress(a)
		defer p.clear()
		move.Waiting, move.Verifying = p.waiting, p.verifying
		return m.Rollback(ctx, move)
	})
}
