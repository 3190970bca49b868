package topic

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func topicCreate(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create TOPIC...", Short: "Create topics", Args: shell.ArgCount(1, -1, "the name of at least one topic"),
		Example: "  troupe topic create orders --partitions 6\n  troupe topic create state -c cleanup.policy=compact --dry-run",
	}
	f := cmd.Flags()
	partitions := f.Int32P("partitions", "p", -1, "number of partitions; -1 is the broker's default")
	replication := f.Int16("replication", -1, "replication factor; -1 is the broker's default")
	set := f.StringArrayP("set", "c", nil, "setting of the topic, as `KEY=VALUE`; may be repeated")
	f.Var(f.Lookup("set").Value, "config", "--set, as kafka-topics calls it")
	shell.CompleteKeys(cmd, "set", "=", shell.TopicKeys)
	exists := f.Bool("if-not-exists", false, "succeed if the topic already exists")
	dry := f.Bool("dry-run", false, "only validate the request")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, topics []string) (admin.Changes, error) {
		configs, err := shell.Settings(*set)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Changes, error) {
			return c.CreateTopics(ctx, topics, admin.TopicOptions{
				Partitions: *partitions, Replication: *replication, Configs: configs, IfNotExists: *exists, DryRun: *dry,
			})
		})
	})
}

func topicAlter(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter TOPIC...", Short: "Change settings of topics, or add partitions", Args: shell.ArgCount(1, -1, "the name of at least one topic"),
		Example:           "  troupe topic alter orders --set retention.ms=30d\n  troupe topic alter orders --partitions 12",
		ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	partitions := f.Int32P("partitions", "p", 0, "new total number of partitions, larger than now")
	set, unset := shell.AlterFlags(cmd, shell.TopicKeys)
	f.Var(f.Lookup("set").Value, "config", "--set, as kafka-topics calls it")
	alter := shell.Alters(a, cmd)
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, topics []string) (admin.Changes, error) {
		configs, err := shell.Alterations(*set, *unset)
		if err != nil {
			return nil, err
		}
		if *partitions < 0 {
			return nil, problem.Usage("--partitions N, more than there are", "--partitions %d is not a valid number of partitions", *partitions)
		}
		if len(configs) == 0 && *partitions == 0 {
			return nil, problem.Usage("--set KEY=VALUE, --unset KEY or --partitions N", "nothing to alter")
		}
		return alter(ctx, func(ctx context.Context, c *admin.Client, dry bool) (admin.Changes, error) {
			return c.AlterTopics(ctx, topics, configs, *partitions, dry)
		})
	})
}

func topicDelete(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete TOPIC...", Aliases: []string{"rm"}, Short: "Delete topics and all their records",
		Args: shell.ArgCount(1, -1, "the name of at least one topic"), ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	regex := f.BoolP("regex", "r", false, "the names are regular expressions, each matching whole names")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show which topics would be deleted")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, args []string) (admin.Changes, error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		victims, err := c.PlanDeleteTopics(ctx, args, *regex)
		if err != nil {
			return nil, c.Explain(err)
		}
		if *dry {
			var rows admin.Changes
			for _, t := range victims {
				rows = append(rows, admin.Change{Name: t.Topic, Done: "deleted: " + display.Count(len(t.Partitions), "partition"), DryRun: true})
			}
			return rows, nil
		}
		if err := a.Confirm(*yes, "delete "+listTopics(victims)+" with all their records"); err != nil {
			return nil, err
		}
		bounded, cancel := c.WithTimeout(ctx)
		defer cancel()
		return c.DeleteTopics(bounded, victims)
	})
}

func listTopics(topics []kadm.TopicDetail) string {
	var parts []string
	for _, t := range topics {
		parts = append(parts, fmt.Sprintf("%s (%s)", t.Topic, display.Count(len(t.Partitions), "partition")))
	}
	return strings.Join(parts, ", ")
}
