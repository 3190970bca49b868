package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/plugins"
	"github.com/troupe-broker/troupe/cmd/internal/profile"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// warnOfSecrets says which of the secrets on the command line other users of the machine can read there, and how else to give them.
func warnOfSecrets(a *shell.App, cmd *cobra.Command, args []string) {
	ofConnect := strings.HasPrefix(cmd.CommandPath(), "troupe connect")
	if ofConnect {
		warnOfConnectPairs(a, args)
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		values, several := f.Value.(pflag.SliceValue)
		switch {
		case f.Name == "password":
			a.Say("--password is visible to other users in the process list; use --password-file FILE or $TROUPE_PASSWORD")
		case f.Name == "add-config": // it adds to --set
			warnOfPairs(a, cmd, f.Name, f.Value.(shell.KafkaList).Of.GetSlice())
		case !several:
		case f.Name == "set" && ofConnect:
			warnOfConnectPairs(a, values.GetSlice())
		case f.Name == "set", f.Name == "property":
			warnOfPairs(a, cmd, f.Name, values.GetSlice())
		}
	})
}

// warnOfConnectPairs looks through KEY=VALUE of a connector or a worker.
func warnOfConnectPairs(a *shell.App, pairs []string) {
	for _, pair := range pairs {
		if name, value, _ := strings.Cut(pair, "="); rest.Shown(plugins.All(a), name, value) != value {
			a.Say("%s is visible to other users in the process list; use a file, or a reference such as ${env:NAME}", name)
		}
	}
}

// warnOfPairs looks through KEY=VALUE.
func warnOfPairs(a *shell.App, cmd *cobra.Command, flag string, pairs []string) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		k, ok := config.BrokerKey(name)
		if value != "" && secret.OnlyRefers(value) {
			continue
		}
		secret := ok && (k.Sensitive() || k.Shown(value) != value) || name == "sasl.password" || flag == "property" && profile.IsSecret(name)
		if strings.HasPrefix(name, config.WorkerPrefix) { // a broker shows none of them
			secret = rest.Telling(name)
		}
		if secret {
			a.Say("--%s %s is visible to other users in the process list%s", flag, name, fileAdvice(cmd, flag))
		}
	}
}

// fileAdvice names the flag of a file that takes what flag does; nothing if cmd has none.
func fileAdvice(cmd *cobra.Command, flag string) string {
	switch path := cmd.CommandPath(); {
	case flag == "property" && cmd.LocalFlags().Lookup("config") != nil:
		return "; use --command-config FILE"
	case flag == "property", path == "troupe start", path == "troupe security check":
		return "; use --config FILE"
	}
	return ""
}
