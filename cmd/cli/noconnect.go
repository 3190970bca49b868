//go:build noconnect

package cli

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
)

// withConnect reports whether this binary includes Connect.
const withConnect = false

// plugins are only those of troupe mirror, which need no further module.
func (a *app) plugins() connect.Plugins {
	return connect.Plugins{Connectors: mirror.Login(a.login).Plugins(), Converters: convert.All}
}

// connectors fails with the same error for every subcommand and flag.
func (a *app) connectors() *cobra.Command {
	return &cobra.Command{
		Use:                "connect",
		Short:              "Not included in this binary (built with the tag noconnect)",
		DisableFlagParsing: true,
		PersistentPreRun:   func(*cobra.Command, []string) {},
		RunE:               func(*cobra.Command, []string) error { return connectMissing("troupe connect") },
	}
}
