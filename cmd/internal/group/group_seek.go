package group

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const seekHelp = `Reset the committed offsets of a group. WHERE is one of:

  earliest, latest  the start or the end of each partition (also start, end)
  N                 an exact offset
  +N, -N            N offsets after or before the committed offset
  TIME              the first record at or after that time: 2026-05-01,
                    2026-05-01T10:00:00Z, -1h30m or -2d (relative to now),
                    @1777629600 (Unix seconds or milliseconds)

An offset outside the log is clamped to its start or end. The group must have no
members, since they would overwrite the new offsets. The previous offsets are
printed; 'troupe group export' saves them to a file.

--like OTHER copies the committed offsets of another group.`

func groupSeek(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "seek GROUP --to WHERE|--like OTHER", Short: "Reset the committed offsets of a group that has no members",
		Long: seekHelp,
		Example: "  troupe group seek billing --to -1h --dry-run\n  troupe group seek billing --to earliest --topic orders\n" +
			"  troupe group seek billing --to +1 --topic orders:3   # skip a record that cannot be processed\n" +
			"  troupe group seek billing-new --like billing",
		Args: shell.ArgCount(1, 1, "the name of one group"), ValidArgsFunction: a.CompleteGroups,
	}
	f := cmd.Flags()
	to := f.String("to", "", "`WHERE` to resume (see above)")
	like := f.String("like", "", "copy the committed offsets of this `GROUP`")
	f.StringVar(like, "to-group", "", "rpk's name for --like")
	f.Lookup("to-group").Hidden = true
	_ = cmd.RegisterFlagCompletionFunc("like", a.CompleteGroups)
	topics := f.StringArrayP("topic", "t", nil, shell.TopicPartHelp)
	dry := f.Bool("dry-run", false, "only show the new offsets")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	return shell.PrintsTable(a, cmd, moveRowsTable, func(ctx context.Context, names []string) (admin.OffsetChanges, error) {
		target, err := oneTarget(names[0], *to, *like, a.Now())
		if err != nil {
			return nil, err
		}
		selected, err := admin.ParseSelections(*topics)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.OffsetChanges, error) {
			if *like != "" {
				target = admin.LikeGroup(*like)
			}
			plan, bad := c.PlanSeek(ctx, names[0], target, selected)
			if plan == nil {
				return nil, bad
			}
			rows, err := moveGroup(a, ctx, c, plan, *dry)
			return rows, errors.Join(bad, err)
		})
	})
}

// oneTarget is the place of --to, or none yet with --like.
func oneTarget(group, to, like string, now time.Time) (admin.SeekTarget, error) {
	switch {
	case to != "" && like != "":
		return admin.SeekTarget{}, problem.Usage("use only one of them", "--to and --like exclude each other")
	case like != "":
		return admin.SeekTarget{}, nil
	case to == "":
		return admin.SeekTarget{}, problem.Usage("troupe group seek "+group+" --to earliest --dry-run", "seek needs --to or --like")
	}
	return admin.ParseSeekTarget(to, now)
}

// moveGroup commits planned moves, or only says whether they would be refused. It returns the rows unless nothing was moved, and
// the errors of single rows as well.
func moveGroup(a *shell.App, ctx context.Context, c *admin.Client, plan *admin.SeekPlan, dry bool) (admin.OffsetChanges, error) {
	if dry {
		return plan.Offsets, plan.Err()
	}
	rows, err := c.Seek(ctx, plan)
	if rows != nil && !a.Quiet {
		a.Say("%s: %s", plan.Group.Group, rows.Summary())
	}
	return rows, err
}
