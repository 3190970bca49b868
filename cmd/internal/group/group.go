package group

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func Command(a *shell.App) *cobra.Command {
	c := shell.Noun("group", "Inspect consumer groups and lag, change settings, reset offsets",
		groupList(a), groupDescribe(a), groupMembers(a), groupLag(a), groupAlter(a), groupSeek(a), groupDelete(a), groupExport(a), groupImport(a))
	c.Aliases = []string{"groups"}
	return c
}

func groupRowsTable(rows admin.Groups) [][]string {
	out := [][]string{{"GROUP", "TYPE", "STATE", "PROTOCOL", "COORDINATOR"}}
	for _, r := range rows {
		out = append(out, []string{r.Group, display.OrDash(r.Type), r.State, display.OrDash(r.Protocol), display.Decimal(r.Coordinator)})
	}
	return out
}

// Words that filters of groups take. Source: GroupState, GroupType.
var (
	groupStates = []string{"PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady", "Unknown"}
	groupTypes  = []string{"classic", "consumer", "share", "streams"}
)

func groupList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List groups", ValidArgsFunction: a.CompleteGroups,
		Long: "List all groups, or those whose whole name matches an expression.",
	}
	states := cmd.Flags().StringSlice("state", nil, "only groups in this `STATE`, such as Stable or Empty; may be repeated")
	shell.CompleteWords(cmd, "state", "Empty", "Stable", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "Dead")
	types := cmd.Flags().StringSlice("type", nil, "only groups of this `TYPE`: classic, consumer, share or streams; may be repeated")
	shell.CompleteWords(cmd, "type", "classic", "consumer", "share", "streams")
	return shell.PrintsTable(a, cmd, groupRowsTable, func(ctx context.Context, args []string) (admin.Groups, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		state, err := shell.OneOf("state", *states, groupStates...)
		if err != nil {
			return nil, err
		}
		kind, err := shell.OneOf("type", *types, groupTypes...)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Groups, error) {
			rows, err := c.ListGroups(ctx, state, kind)
			return slices.DeleteFunc(rows, func(r admin.Group) bool { return !match(r.Group) }), err
		})
	})
}

func memberRowsTable(rows admin.Members) [][]string {
	out := [][]string{{"MEMBER", "INSTANCE", "CLIENT", "HOST", "TYPE", "ASSIGNED", ""}}
	for _, m := range rows {
		note := ""
		if len(m.Standby) > 0 {
			note = "standby " + admin.FormatPartitions(m.Standby) + " "
		}
		if len(m.Target) > 0 {
			note += "-> " + admin.FormatPartitions(m.Target)
		}
		out = append(out, []string{m.Member, display.OrDash(m.Instance), display.OrDash(m.Client), m.Host, m.Type, display.OrDash(admin.FormatPartitions(m.Assigned)), note})
	}
	return out
}

func groupInfoTable(g admin.GroupInfo) [][]string {
	out := [][]string{
		{"group", g.Group},
		{"type", g.Type},
		{"state", g.State},
		{"assignor", display.OrDash(g.Assignor)},
		{"coordinator", fmt.Sprintf("%d (%s)", g.Coordinator, g.Address)},
		{"members", display.Decimal(len(g.Members))},
	}
	if g.Epoch != nil {
		out = append(out, []string{"epoch", display.Decimal(*g.Epoch)})
	}
	if g.Protocol != "" && g.Protocol != "consumer" {
		out = append(out, []string{"protocol", g.Protocol})
	}
	return out
}
