package mirror

import (
	"errors"
	"maps"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const adoptFlag, adoptKey = "adopt-existing-topics", "adopt.existing.topics"

// completeCopy are the settings in which a mirror without a file differs from MirrorMaker 2.
var completeCopy = connect.Config{
	"mirrormaker.compatible": "false", "use.defaults.from": "source",
	"topics.exclude": "", "groups.exclude": "", "config.properties.exclude": "",
}

func registerRules(f *pflag.FlagSet) {
	f.Bool(adoptFlag, false,
		"treat target topics that have other records as copies; the source's retention then applies to them")
}

// addRules adds the settings of a mirror without a file.
func addRules(file connect.Config, cmd *cobra.Command) {
	maps.Copy(file, completeCopy)
	if on, _ := cmd.Flags().GetBool(adoptFlag); on { // the flag exists
		file[adoptKey] = "true"
	}
}

// refuseRules is for a mirror with a file.
func refuseRules(cmd *cobra.Command) error {
	if cmd.Flags().Changed(adoptFlag) {
		return problem.Usage("set "+adoptKey+" in the file", "a file cannot be combined with --%s", adoptFlag)
	}
	return nil
}

// adoptRules gives a subcommand the rules with which the mirror was started.
func adoptRules(config, stored connect.Config) {
	adopt := func(key string) {
		delete(config, key)
		if value, ok := stored[key]; ok {
			config[key] = value
		}
	}
	adopt(adoptKey)
	for key := range completeCopy {
		adopt(key)
	}
}

// flagProblem gives the upgrade step for the removed flag that decided the retention of copies.
func flagProblem(cmd *cobra.Command, err error) error {
	const removed = "mirrormaker-compatible"
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedName() == removed {
		return problem.Usage("without it, --from and --to copy all topics and groups with the source's settings, "+
			"including retention; for MirrorMaker 2's rules, use a file", "--%s was removed", removed)
	}
	return shell.FlagProblem(cmd, err)
}

// warnOfUnused names a global connection flag that applies to no side. Scripts may pass it to every command.
func warnOfUnused(a *shell.App, cmd *cobra.Command, next string, sides ...*shell.App) {
	if err := shell.CheckSides(cmd, next, sides...); err != nil {
		a.Say("warning: %s and is ignored; %s", problem.Explain(err).What, next)
	}
}
