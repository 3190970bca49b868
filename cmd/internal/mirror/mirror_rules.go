package mirror

import (
	"maps"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const compatibleFlag = "mirrormaker-compatible"

// ruleFlags select what a mirror without a file copies. Each stands for a connector setting.
var ruleFlags = []struct{ flag, key, usage string }{
	{compatibleFlag, "mirrormaker.compatible",
		"use MirrorMaker 2's filters, and the target's default settings and replication factor"},
	{"adopt-existing-topics", "adopt.existing.topics",
		"treat target topics that have other records as copies; the source's retention then applies to them"},
	{"forward-only", "sync.group.offsets.forward.only",
		"keep group offsets on the target when they are rewound or deleted on the source"},
}

// completeCopy are the settings in which a mirror without a file differs from MirrorMaker 2.
var completeCopy = connect.Config{
	"use.defaults.from": "source", "topics.exclude": "", "groups.exclude": "", "config.properties.exclude": "",
}

func registerRules(f *pflag.FlagSet) {
	for _, r := range ruleFlags {
		f.Bool(r.flag, false, r.usage)
	}
}

// addRules adds the settings that the flags stand for.
func addRules(file connect.Config, cmd *cobra.Command) {
	for _, r := range ruleFlags {
		on, _ := cmd.Flags().GetBool(r.flag) // the flag exists
		if on || r.flag == compatibleFlag {  // a process of an earlier release does not know the others
			file[r.key] = strconv.FormatBool(on)
		}
		if !on && r.flag == compatibleFlag {
			maps.Copy(file, completeCopy)
		}
	}
}

// refuseRules is for a mirror with a file.
func refuseRules(cmd *cobra.Command) error {
	for _, r := range ruleFlags {
		if cmd.Flags().Changed(r.flag) {
			return problem.Usage("set "+r.key+" in the file", "a file cannot be combined with --%s", r.flag)
		}
	}
	return nil
}

// adoptRules gives a subcommand the rules with which the mirror was started, by any release.
func adoptRules(config, stored connect.Config) {
	adopt := func(key string) {
		delete(config, key)
		if value, ok := stored[key]; ok {
			config[key] = value
		}
	}
	for _, r := range ruleFlags {
		adopt(r.key)
	}
	for key := range completeCopy {
		adopt(key)
	}
}

func warnOfRules(a *shell.App, cmd *cobra.Command) {
	if !cmd.Flags().Changed(compatibleFlag) {
		a.Say("warning: --from and --to copy the source's replication factors and effective settings, and filter no "+
			"topics or groups; earlier releases used the target's defaults and MirrorMaker 2's filters. --%[1]s "+
			"selects those, and --%[1]s=false ends this warning", compatibleFlag)
	}
}

// warnOfUnused names a global connection flag that applies to no side. Scripts may pass it to every command.
func warnOfUnused(a *shell.App, cmd *cobra.Command, next string, sides ...*shell.App) {
	if err := shell.CheckSides(cmd, next, sides...); err != nil {
		a.Say("warning: %s and is ignored; %s", problem.Explain(err).What, next)
	}
}
