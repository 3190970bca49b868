//go:build !noconnect

package cli

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/connect"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func connectCommand(a *shell.App) *cobra.Command { return server.RunsWorker(a, connect.Command(a)) }
