package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func changeRowsTable(rows admin.Changes) [][]string {
	out := [][]string{{"NAME", "RESULT"}}
	for _, r := range rows {
		out = append(out, []string{r.Name, outcome(r.Done, r.Error, r.DryRun)})
	}
	return out
}

// outcome is what a table says of one row. Why it failed is said on standard error, with what to do, and not twice.
func outcome(done, failure string, dry bool) string {
	if failure != "" {
		return "failed"
	}
	return display.WouldBe(done, dry)
}

func (a *app) topicCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create TOPIC...", Short: "Create topics", Args: argCount(1, -1, "the name of at least one topic"),
		Example: "  troupe topic create orders --partitions 6\n  troupe topic create state -c cleanup.policy=compact --dry-run",
	}
	f := cmd.Flags()
	partitions := f.Int32P("partitions", "p", -1, "number of partitions; -1 is the broker's default")
	replication := f.Int16("replication", -1, "replicas of each partition; -1 is the broker's default")
	set := f.StringArrayP("set", "c", nil, "setting of the topic, as `KEY=VALUE`; may be repeated")
	f.Var(f.Lookup("set").Value, "config", "--set, as kafka-topics calls it")
	completeKeys(cmd, "set", "=", topicKeys)
	exists := f.Bool("if-not-exists", false, "a topic that exists is no error")
	dry := f.Bool("dry-run", false, "let the broker check everything and create nothing")
	return printsTable(a, cmd, changeRowsTable, func(ctx context.Context, topics []string) (admin.Changes, error) {
		configs, err := settings(*set)
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Changes, error) {
			return c.CreateTopics(ctx, topics, admin.TopicOptions{
				Partitions: *partitions, Replication: *replication, Configs: configs, IfNotExists: *exists, DryRun: *dry,
			})
		})
	})
}

// settings parses KEY=VALUE flags.
func settings(flags []string) (map[string]*string, error) {
	out := map[string]*string{}
	for _, f := range flags {
		key, value, found := strings.Cut(f, "=")
		if !found || key == "" {
			return nil, problem.Usage("--set KEY=VALUE", "%q is not KEY=VALUE", f)
		}
		if err := oneSetting(key, value); err != nil {
			return nil, err
		}
		out[key] = &value
	}
	return out, nil
}

// alterations are the config changes a command line asks for, in a fixed order.
func alterations(set, unset []string) ([]kadm.AlterConfig, error) {
	values, err := settings(set)
	if err != nil {
		return nil, err
	}
	var out []kadm.AlterConfig
	for key, value := range values {
		out = append(out, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: value})
	}
	for _, key := range unset {
		out = append(out, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
	}
	slices.SortFunc(out, func(x, y kadm.AlterConfig) int { return strings.Compare(x.Name, y.Name) })
	return out, nil
}

const dryAlterHelp = "let the broker check everything and change nothing"

// alterFlags are --set and --unset of a command that changes settings; their keys are completed.
func alterFlags(cmd *cobra.Command, keys keysFor) (set, unset *[]string) {
	set = cmd.Flags().StringArrayP("set", "c", nil, "set `KEY=VALUE`; may be repeated")
	unset = cmd.Flags().StringArray("unset", nil, "go back to the default of `KEY`; may be repeated")
	cmd.Flags().Var(kafkaList{cmd.Flags().Lookup("set").Value.(pflag.SliceValue)}, "add-config", "several of --set, as kafka-configs takes them: `K=V,K=[V,V]`")
	cmd.Flags().Var(kafkaList{cmd.Flags().Lookup("unset").Value.(pflag.SliceValue)}, "delete-config", "several of --unset, as kafka-configs takes them: `K,K`")
	completeKeys(cmd, "set", "=", keys)
	completeKeys(cmd, "unset", "", keys)
	return set, unset
}

func (a *app) topicAlter() *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter TOPIC...", Short: "Change settings of topics, or add partitions", Args: argCount(1, -1, "the name of at least one topic"),
		Example:           "  troupe topic alter orders --set retention.ms=3600000\n  troupe topic alter orders --partitions 12",
		ValidArgsFunction: a.completeTopics,
	}
	f := cmd.Flags()
	partitions := f.Int32P("partitions", "p", 0, "new total number of partitions, larger than now")
	set, unset := alterFlags(cmd, topicKeys)
	f.Var(f.Lookup("set").Value, "config", "--set, as kafka-topics calls it")
	dry := f.Bool("dry-run", false, dryAlterHelp)
	return printsTable(a, cmd, changeRowsTable, func(ctx context.Context, topics []string) (admin.Changes, error) {
		configs, err := alterations(*set, *unset)
		if err != nil {
			return nil, err
		}
		if *partitions < 0 {
			return nil, problem.Usage("--partitions N, more than there are", "--partitions %d is no number of partitions", *partitions)
		}
		if len(configs) == 0 && *partitions == 0 {
			return nil, problem.Usage("--set KEY=VALUE, --unset KEY or --partitions N", "nothing to alter")
		}
		return withClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Changes, error) {
			return c.AlterTopics(ctx, topics, configs, *partitions, *dry)
		})
	})
}

func (a *app) topicDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete TOPIC...", Aliases: []string{"rm"}, Short: "Delete topics and all their records",
		Args: argCount(1, -1, "the name of at least one topic"), ValidArgsFunction: a.completeTopics,
	}
	f := cmd.Flags()
	regex := f.BoolP("regex", "r", false, "the names are regular expressions, each matching whole names")
	yes := f.BoolP("yes", "y", false, "do not ask")
	dry := f.Bool("dry-run", false, "show which topics would be deleted and delete nothing")
	return printsTable(a, cmd, changeRowsTable, func(ctx context.Context, args []string) (admin.Changes, error) {
		c, err := a.connect(ctx)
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
		if err := a.confirm(*yes, "delete "+listTopics(victims)+" with all their records"); err != nil {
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
