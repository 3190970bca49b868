package group

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func groupAlter(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter GROUP...", Short: "Change settings of groups", Args: shell.ArgCount(1, -1, "the name of at least one group"),
		Long: "Change settings of groups (KIP-848). A group can be configured before it exists. Classic groups\n" +
			"ignore these settings.",
		Example:           "  troupe group alter billing --set consumer.session.timeout.ms=60000",
		ValidArgsFunction: a.CompleteGroups,
	}
	set, unset := shell.AlterFlags(cmd, shell.GroupKeys)
	alter := shell.Alters(a, cmd)
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, groups []string) (admin.Changes, error) {
		configs, err := shell.Alterations(*set, *unset)
		if err != nil {
			return nil, err
		}
		if len(configs) == 0 {
			return nil, problem.Usage("--set KEY=VALUE or --unset KEY", "nothing to alter")
		}
		return alter(ctx, func(ctx context.Context, c *admin.Client, dry bool) (admin.Changes, error) {
			return c.AlterGroups(ctx, groups, configs, dry)
		})
	})
}
