package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func (a *app) groupAlter() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter GROUP...", Short: "Change settings of groups", Args: argCount(1, -1, "the name of at least one group"),
		Long: "Change settings of groups (KIP-848). A group that does not exist may have settings: they hold once it does.\n" +
			"Classic groups do not heed them.",
		Example:           "  troupe group alter billing --set consumer.session.timeout.ms=60000",
		ValidArgsFunction: a.completeGroups,
	}
	set, unset := alterFlags(cmd, groupKeys)
	dry := cmd.Flags().Bool("dry-run", false, dryAlterHelp)
	return printsTable(a, cmd, changeRowsTable, func(ctx context.Context, groups []string) (admin.Changes, error) {
		configs, err := alterations(*set, *unset)
		if err != nil {
			return nil, err
		}
		if len(configs) == 0 {
			return nil, problem.Usage("--set KEY=VALUE or --unset KEY", "nothing to alter")
		}
		return withClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Changes, error) {
			return c.AlterGroups(ctx, groups, configs, *dry)
		})
	})
}
