package shell

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Settings parses KEY=VALUE flags.
func Settings(flags []string) (map[string]*string, error) {
	out := map[string]*string{}
	for _, f := range flags {
		key, value, found := strings.Cut(f, "=")
		if !found || key == "" {
			return nil, problem.Usage("--set KEY=VALUE", "%q is not KEY=VALUE", f)
		}
		if err := OneSetting(key, value); err != nil {
			return nil, err
		}
		value, err := configrules.Plain(key, value)
		if err != nil {
			return nil, problem.Usage("troupe config docs "+key, "%v", err)
		}
		out[key] = &value
	}
	return out, nil
}

// Alterations are the config changes a command line asks for, in a fixed order.
func Alterations(set, unset []string) ([]kadm.AlterConfig, error) {
	values, err := Settings(set)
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

// AlterFlags are --set and --unset of a command that changes settings; their keys are completed.
func AlterFlags(cmd *cobra.Command, keys keysFor) (set, unset *[]string) {
	set = cmd.Flags().StringArrayP("set", "c", nil, "set `KEY=VALUE`; may be repeated")
	unset = cmd.Flags().StringArray("unset", nil, "reset `KEY` to its default; may be repeated")
	cmd.Flags().Var(KafkaList{cmd.Flags().Lookup("set").Value.(pflag.SliceValue)}, "add-config", "a list for --set, in the syntax of kafka-configs: `K=V,K=[V,V]`")
	cmd.Flags().Var(KafkaList{cmd.Flags().Lookup("unset").Value.(pflag.SliceValue)}, "delete-config", "a list for --unset, in the syntax of kafka-configs: `K,K`")
	CompleteKeys(cmd, "set", "=", keys)
	CompleteKeys(cmd, "unset", "", keys)
	return set, unset
}

// Alteration carries out a change of settings, or only validates it.
type Alteration func(ctx context.Context, c *admin.Client, dry bool) (admin.Changes, error)

// Alters adds --dry-run and --yes to a command. The function that it returns carries out a change once the user has
// agreed to what it can delete.
func Alters(a *App, cmd *cobra.Command) func(context.Context, Alteration) (admin.Changes, error) {
	dry := cmd.Flags().Bool("dry-run", false, "only validate the change, and show its risks")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation if the change can delete records")
	return func(ctx context.Context, alter Alteration) (admin.Changes, error) {
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		run := func(dry bool) (admin.Changes, error) {
			bounded, cancel := c.WithTimeout(ctx)
			defer cancel()
			rows, err := alter(bounded, c, dry)
			return rows, c.Explain(err)
		}
		plan, err := run(true)
		if *dry {
			return plan, err
		}
		if len(plan) == 0 { // otherwise each row fails or succeeds alone
			return nil, err
		}
		if err := confirmDeletions(a, *yes, plan); err != nil {
			return nil, err
		}
		rows, err := run(false)
		for i := range min(len(rows), len(plan)) {
			if rows[i].Error == "" {
				rows[i].Risk = plan[i].Risk
			}
		}
		return rows, err
	}
}

func confirmDeletions(a *App, yes bool, plan admin.Changes) error {
	var changes []string
	for _, row := range plan {
		if row.Deletes {
			changes = append(changes, row.Name+": "+strings.ReplaceAll(row.Risk, "\n", "; "))
		}
	}
	return a.Confirm(yes || len(changes) == 0, "delete data of "+strings.Join(changes, "; of "))
}
