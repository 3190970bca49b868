package group

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func Share(a *shell.App) *cobra.Command {
	c := shell.Noun("share", "Inspect share groups (queues) and reset their offsets", shareList(a), shareDescribe(a), shareOffsets(a))
	c.Long = "Inspect share groups (KIP-932): queues whose members share partitions and acknowledge each record\n" +
		"separately. 'troupe consume --share GROUP' joins one, 'troupe group alter' configures it, and\n" +
		"'troupe group delete' deletes it."
	c.Example = "  troupe group alter workers -c share.key.order.enable=true    # deliver the records of a key in order\n" +
		"  troupe group alter workers -c share.retry.backoff.ms=1000    # growing backoff before each redelivery\n" +
		"  troupe topic create dlq.jobs -c errors.deadletterqueue.group.enable=true\n" +
		"  troupe group alter workers -c errors.deadletterqueue.topic.name=dlq.jobs -c errors.deadletterqueue.copy.record.enable=true"
	return c
}

func shareList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List share groups", ValidArgsFunction: a.CompleteGroups,
		Long: "List all share groups, or those whose whole name matches an expression.",
	}
	return shell.PrintsTable(a, cmd, groupRowsTable, func(ctx context.Context, args []string) (admin.Groups, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Groups, error) {
			rows, err := c.ListGroups(ctx, nil, []string{"share"})
			return slices.DeleteFunc(rows, func(r admin.Group) bool { return !match(r.Group) }), err
		})
	})
}

type shareViews []admin.ShareDescription

func (views shareViews) Table() (out [][]string) {
	for i, v := range views {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, groupInfoTable(v.GroupInfo)...)
		out = append(out, shell.ConfigLines(v.Configs)...)
		if len(v.Members) > 0 {
			out = append(out, nil)
			out = append(out, memberRowsTable(v.Members)...)
		}
		if len(v.Offsets) > 0 {
			out = append(out, nil)
			out = append(out, sharePositionsTable(v.Offsets)...)
		}
	}
	return out
}

func sharePositionsTable(rows admin.SharePositions) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "START", "LAG"}}
	for _, r := range rows {
		out = append(out, []string{r.Topic, display.Decimal(r.Partition), display.Decimal(r.Start), shell.Maybe(r.Lag)})
	}
	return out
}

func shareDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe GROUP...", Short: "Show state, settings, members and lag of share groups",
		Args: shell.ArgCount(1, -1, "the name of at least one share group"), ValidArgsFunction: a.CompleteGroups,
	}
	all := cmd.Flags().Bool("configs", false, shell.AllConfigsHelp)
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (shareViews, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (shareViews, error) {
			var views shareViews
			var bad error
			for _, name := range names {
				v, err := c.DescribeShareGroup(ctx, name, *all)
				if bad = errors.Join(bad, err); err == nil {
					views = append(views, v)
				}
			}
			return views, bad
		})
	})
}

const shareOffsetsHelp = `Show the start offsets of a share group, or reset them with --to: earliest, latest,
an exact offset, or a time (2026-05-01T10:00:00Z, -1h30m).

Records from the new offset on are delivered again, even if they were acknowledged; earlier records
are skipped. Delivery counts are reset. The group must have no members. A missing group is created
for the topics in --topic.`

func shareOffsets(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "offsets GROUP [--to WHERE]", Short: "Show or reset the start offsets of a share group", Long: shareOffsetsHelp,
		Example: "  troupe share offsets jobs\n  troupe share offsets jobs --to earliest --dry-run\n  troupe share offsets jobs --to -1h --topic orders:3",
		Args:    shell.ArgCount(1, 1, "the name of one share group"), ValidArgsFunction: a.CompleteGroups,
	}
	f := cmd.Flags()
	to := f.String("to", "", "`WHERE` to begin (see above)")
	topics := f.StringArrayP("topic", "t", nil, shell.TopicPartHelp)
	dry := f.Bool("dry-run", false, "only show the new offsets")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	return shell.PrintsTable(a, cmd, moveRowsTable, func(ctx context.Context, names []string) (admin.OffsetChanges, error) {
		selected, err := admin.ParseSelections(*topics)
		if err != nil {
			return nil, err
		}
		var target *admin.SeekTarget
		if *to != "" {
			t, err := admin.ParseSeekTarget(*to, a.Now())
			if err != nil {
				return nil, err
			}
			target = &t
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.OffsetChanges, error) {
			rows, err := c.PlanShareSeek(ctx, names[0], selected, target)
			if err != nil || target == nil {
				return rows, err
			}
			if *dry {
				for i := range rows {
					rows[i].DryRun = true
				}
				return rows, rows.Err()
			}
			return c.ShareSeek(ctx, names[0], rows)
		})
	})
}
