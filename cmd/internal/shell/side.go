package shell

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// loginFlags are the global flags that say how to connect to a cluster, but not to which.
var loginFlags = []string{"config", "command-config", "property", "user", "password", "password-file",
	"sasl-mechanism", "tls", "tls-ca", "tls-cert", "tls-key", "tls-skip-verify"}

// Side returns the settled App for one cluster of a command that uses two. The command must be offline (IsOffline).
//
// cluster is the name of a profile, or HOST:PORT,...; it may be empty if file names the brokers. file is optional, and
// has client properties that override the profile's. The global connection flags apply only to an address without a
// file. The profile in use and the variables that name a cluster never apply. Call CheckSides with both results.
func (a *App) Side(cmd *cobra.Command, cluster, file string) (*App, error) {
	layers, err := a.profileLayers(cluster)
	if err != nil {
		return nil, err
	}
	byAddress := cluster != "" && len(layers) == 0
	if file != "" {
		own, err := PropertiesFile(file)
		if err != nil {
			return nil, err
		}
		layers = append(layers, own)
	}
	side := a.newSide(cmd)
	if byAddress && file == "" {
		side, err = a.sideOfFlags(cmd)
	} else {
		err = side.settleWith(layers)
	}
	if err != nil {
		return nil, err
	}
	if byAddress {
		side.Brokers = strings.Split(cluster, ",")
	}
	if strings.Trim(strings.Join(side.Brokers, ""), " ") == "" {
		return nil, problem.Usage("give HOST:PORT, or a profile or file that sets bootstrap.servers",
			"no brokers in %q", strings.TrimSpace(cluster+" "+file))
	}
	return side, nil
}

// CheckSides refuses the global connection flags that apply to none of the sides; without sides, all of them.
// The error suggests next.
func CheckSides(cmd *cobra.Command, next string, sides ...*App) error {
	unused := []string{"brokers", "profile"}
	if !slices.ContainsFunc(sides, func(side *App) bool { return side.fromFlags }) {
		unused = append(unused, loginFlags...)
	}
	if i := slices.IndexFunc(unused, cmd.Flags().Changed); i >= 0 {
		return problem.Usage(next, "--%s applies to none of the clusters", unused[i])
	}
	return nil
}

// profileLayers returns the profile with this name, if there is one.
func (a *App) profileLayers(name string) ([]Layer, error) {
	saved, err := a.ReadProfiles()
	if profile, ok := saved.Profiles[name]; ok && err == nil {
		layer, err := profile.layer(name)
		layer.saved = true
		return []Layer{layer}, err
	}
	if name == "" || strings.Contains(name, ":") { // an address needs no profiles
		return nil, nil
	}
	return nil, err
}

// newSide returns an App with connection flags of its own, at their defaults.
func (a *App) newSide(cmd *cobra.Command) *App {
	side := &App{Terminal: a.Terminal, Verbose: a.Verbose, Quiet: a.Quiet, Completing: a.Completing,
		ExtraPlugins: a.ExtraPlugins, WrapConn: a.WrapConn, Cmd: &cobra.Command{Use: "side"}, settled: true}
	side.Getenv = func(name string) string {
		if name == "TROUPE_BROKERS" || name == "TROUPE_REGISTRY" {
			return ""
		}
		return a.Getenv(name)
	}
	flags := side.Cmd.Flags()
	side.TLS.Register(flags)
	side.SASL.Register(flags)
	side.RegistryFlag(flags)
	flags.DurationVar(&side.Timeout, "timeout", a.Timeout, "")
	flags.Lookup("timeout").Changed = cmd.Flags().Changed("timeout")
	return side
}

// sideOfFlags returns a side with the global connection flags. It reads files and the password once for both sides,
// since they may come from a pipe or a prompt.
func (a *App) sideOfFlags(cmd *cobra.Command) (*App, error) {
	if a.flagSide == nil {
		side := a.newSide(cmd)
		side.TLS, side.SASL, side.fromFlags = a.TLS, a.SASL, true
		for _, name := range loginFlags {
			if flag := side.Cmd.Flags().Lookup(name); flag != nil {
				flag.Changed = cmd.Flags().Changed(name)
			}
		}
		typed, file, err := a.flagLayers()
		if err == nil && typed.namesBrokers() {
			err = problem.Usage("remove it", "-X bootstrap.servers applies to none of the clusters")
		}
		if err == nil {
			err = side.settleWith([]Layer{file, typed})
		}
		if err == nil {
			err = side.AskPassword()
		}
		if err == nil && side.SASL.User != "" {
			side.SASL.Password, err = side.SASL.Secret(side.Getenv)
		}
		if err != nil {
			return nil, err
		}
		a.flagSide = side
	}
	side := *a.flagSide
	side.Options = slices.Clip(side.Options)
	return &side, nil
}
