//go:build noconnect

package cli

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// connectCommand fails with the same error for every subcommand and flag.
func connectCommand(*shell.App) *cobra.Command {
	return &cobra.Command{
		Use:                "connect",
		Short:              "Not included in this binary (built with the tag noconnect)",
		DisableFlagParsing: true,
		PersistentPreRun:   func(*cobra.Command, []string) {},
		RunE:               func(*cobra.Command, []string) error { return server.ConnectMissing("troupe connect") },
	}
}
