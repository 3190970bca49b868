package group

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func groupDelete(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete GROUP...", Aliases: []string{"rm"}, Short: "Delete groups with their offsets, or the offsets of some topics",
		Long: "Delete empty groups and their committed offsets. With --topic, delete only one group's offsets for\n" +
			"that topic; no member may be subscribed to it.",
		Args: shell.ArgCount(1, -1, "the name of at least one group"), ValidArgsFunction: a.CompleteGroups,
	}
	f := cmd.Flags()
	topics := f.StringArrayP("topic", "t", nil, shell.TopicPartHelp)
	regex := f.BoolP("regex", "r", false, "the names are regular expressions, each matching whole names")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show what would be deleted")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, names []string) (admin.Changes, error) {
		selected, err := admin.ParseSelections(*topics)
		if err != nil {
			return nil, err
		}
		if len(selected) > 0 && (len(names) > 1 || *regex) {
			return nil, problem.Usage("one group at a time with --topic", "--topic takes only one group")
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		if len(selected) > 0 {
			rows, err := deleteOffsets(a, ctx, c, names[0], selected, *yes, *dry)
			return rows, c.Explain(err)
		}
		rows, err := deleteGroups(a, ctx, c, names, *regex, *yes, *dry)
		return rows, c.Explain(err)
	})
}

func deleteGroups(a *shell.App, ctx context.Context, c *admin.Client, names []string, regex, yes, dry bool) (admin.Changes, error) {
	names, err := c.PlanDeleteGroups(ctx, names, regex)
	if err != nil {
		return nil, err
	}
	if dry {
		var rows admin.Changes
		for _, name := range names {
			rows = append(rows, admin.Change{Name: name, Done: "deleted", DryRun: true})
		}
		return rows, nil
	}
	if err := a.Confirm(yes, "delete "+display.Count(len(names), "group")+" ("+strings.Join(names, ", ")+") with all their offsets"); err != nil {
		return nil, err
	}
	return c.DeleteGroups(ctx, names)
}

// deleteOffsets deletes what a group has committed for the chosen partitions.
func deleteOffsets(a *shell.App, ctx context.Context, c *admin.Client, group string, selected []admin.Selection, yes, dry bool) (admin.Changes, error) {
	doomed, err := c.PlanDeleteOffsets(ctx, group, selected)
	if err != nil {
		return nil, err
	}
	if !dry {
		if err := a.Confirm(yes, fmt.Sprintf("delete the offsets of group %s for %s", group, admin.FormatPartitions(admin.SortedPartitions(doomed)))); err != nil {
			return nil, err
		}
	}
	return c.DeleteOffsets(ctx, group, doomed, dry)
}
