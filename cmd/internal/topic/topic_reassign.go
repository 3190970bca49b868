package topic

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/cluster"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const reassignHelp = `Reassign replicas while clients keep running, like kafka-reassign-partitions (KIP-455):

  --replicas 3,1,2   exactly these nodes, the preferred leader first
  --nodes 1,2,3      spread over only these nodes, with few moves
  --replication 3    change the replication factor
  --cancel           cancel reassignments in progress

Without any of these flags, list the reassignments in progress.`

func topicReassign(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reassign [TOPIC...]", Short: "Reassign replicas, or change the replication factor", Long: reassignHelp,
		Example:           "  troupe topic reassign orders --replication 3 --dry-run\n  troupe topic reassign orders -p 0 --replicas 3,1,2\n  troupe topic reassign   # what moves now",
		ValidArgsFunction: a.CompleteTopics,
	}
	flags, f := admin.ReassignOptions{}, cmd.Flags()
	f.Int32SliceVarP(&flags.Partitions, "partitions", "p", nil, "only these partitions")
	f.Int32SliceVar(&flags.Replicas, "replicas", nil, "put the replicas on exactly these nodes, by `ID,...`")
	f.Int32SliceVar(&flags.Nodes, "nodes", nil, "use only these nodes, by `ID,...`")
	f.IntVar(&flags.Replication, "replication", 0, "change the replication factor to `N`")
	f.BoolVar(&flags.Cancel, "cancel", false, "cancel reassignments in progress")
	cmd.MarkFlagsMutuallyExclusive("replicas", "nodes", "cancel")
	cmd.MarkFlagsMutuallyExclusive("replicas", "replication", "cancel")
	how := cluster.MoveFlags(f)
	return shell.PrintsTable(a, cmd, cluster.MovesTable, func(ctx context.Context, topics []string) (admin.Moves, error) {
		changes := len(flags.Replicas)+len(flags.Nodes)+flags.Replication > 0
		if changes && len(topics) == 0 {
			return nil, problem.Usage("troupe topic reassign TOPIC ...", "topic reassign needs at least one topic")
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		planned, err := c.PlanReassign(ctx, topics, flags)
		switch {
		case err != nil || how.Dry || !changes && !flags.Cancel:
			return planned, c.Explain(err)
		case flags.Cancel:
			return c.CancelMoves(ctx, planned)
		}
		return c.Reassign(ctx, planned, how.MoveLimits)
	})
}
