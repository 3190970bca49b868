package topic

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/cluster"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const reassignHelp = `Reassign replicas while clients keep running, like kafka-reassign-partitions (KIP-455):

  --replicas 3,1,2   exactly these nodes, the preferred leader first
  --nodes 1,2,3      spread over only these nodes, with few moves
  --replication 3    change the replication factor; without topics, raise it in all that have a lower one
  --file plan.json   as in Kafka's reassignment JSON; --file is optional before an existing *.json
  --cancel           cancel reassignments in progress
  --pin, --unpin     keep automatic balancing away from the partitions, or allow it again

Without any of these flags, list the reassignments in progress. --replicas, --nodes, --file and --cancel
also pin the partitions; --unpin --dry-run lists the pinned ones.`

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
	pin := f.Bool("pin", false, "exclude the partitions from automatic balancing")
	unpin := f.Bool("unpin", false, "let automatic balancing move the partitions again")
	cmd.MarkFlagsMutuallyExclusive("replicas", "nodes", "cancel", "pin", "unpin")
	cmd.MarkFlagsMutuallyExclusive("replicas", "replication", "cancel", "pin", "unpin")
	file := f.String("file", "", "apply Kafka's reassignment JSON in `FILE`; - is standard input")
	how := cluster.MoveFlags(f)
	return shell.PrintsTable(a, cmd, cluster.MovesTable, func(ctx context.Context, topics []string) (admin.Moves, error) {
		changes := len(flags.Replicas)+len(flags.Nodes)+flags.Replication > 0
		byTopic := changes || *pin || *unpin || len(flags.Partitions) > 0
		if *file == "" && !byTopic && len(topics) == 1 && isPlanFile(topics[0]) {
			*file, topics = topics[0], nil
		}
		if *file != "" && (byTopic || len(topics) > 0) {
			return nil, problem.Usage("troupe topic reassign --file FILE", "--file excludes topics and placement flags")
		} else if *file != "" {
			return reassignFile(ctx, a, *file, how.MoveLimits, flags.Cancel, how.Dry)
		}
		placed := len(flags.Replicas)+len(flags.Nodes) > 0 || changes && len(flags.Partitions) > 0
		if (placed || (*pin || *unpin) && !how.Dry) && len(topics) == 0 {
			return nil, problem.Usage("troupe topic reassign TOPIC ...", "topic reassign needs at least one topic")
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		if *pin || *unpin {
			return setPins(ctx, c, topics, flags.Partitions, *pin, how.Dry)
		}
		planned, err := c.PlanReassign(ctx, topics, flags)
		switch {
		case err != nil || how.Dry || !changes && !flags.Cancel:
			return planned, c.Explain(err)
		case flags.Cancel:
			return c.CancelMoves(ctx, planned)
		}
		moved, err := c.Reassign(ctx, planned, how.MoveLimits)
		if err == nil && len(flags.Replicas)+len(flags.Nodes) > 0 { // also the partitions that were in place
			if _, err = setPins(ctx, c, topics, flags.Partitions, true, false); errors.Is(err, admin.ErrNoPins) {
				err = nil
			}
		}
		return moved, err
	})
}

// pinsAtOnce is high because pinning copies nothing.
const pinsAtOnce = 1000

func setPins(
	ctx context.Context, c *admin.Client, topics []string, partitions []int32, pin, dry bool,
) (admin.Moves, error) {
	planned, err := c.PlanPins(ctx, topics, partitions, pin)
	if err != nil || dry {
		return planned, c.Explain(err)
	}
	return c.Reassign(ctx, planned, admin.MoveLimits{AtOnce: pinsAtOnce})
}
