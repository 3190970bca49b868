package group

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func groupViewsTable(views admin.GroupDescriptions) (out [][]string) {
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
			out = append(out, positionsTable(v.Offsets)...)
		}
	}
	return out
}

func groupDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe GROUP...", Short: "Show state, settings, members, offsets and lag of groups",
		Args: shell.ArgCount(1, -1, "the name of at least one group"), ValidArgsFunction: a.CompleteGroups,
	}
	all := cmd.Flags().Bool("configs", false, shell.AllConfigsHelp)
	return shell.PrintsTable(a, cmd, groupViewsTable, func(ctx context.Context, names []string) (admin.GroupDescriptions, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.GroupDescriptions, error) {
			return c.DescribeGroups(ctx, names, *all)
		})
	})
}

func groupMembers(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "members GROUP", Short: "List the members of a group and their assignments",
		Args: shell.ArgCount(1, 1, "the name of one group"), ValidArgsFunction: a.CompleteGroups,
	}
	return shell.PrintsTable(a, cmd, memberRowsTable, func(ctx context.Context, names []string) (admin.Members, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Members, error) {
			g, err := c.GroupInfo(ctx, names[0])
			return g.Members, err
		})
	})
}
