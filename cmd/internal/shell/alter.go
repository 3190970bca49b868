package shell

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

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

const DryAlterHelp = "only validate the change"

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
