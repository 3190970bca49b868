//go:build !noconnect

package cli

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// withConnect reports whether this binary includes Connect.
const withConnect = true

func (a *app) connectors() *cobra.Command {
	return a.runsWorker(noun("connect", "Move data between topics and other systems", a.connectList(), a.connectCreate(), a.connectValidate(), a.connectShow(), a.connectStatus(), a.connectConfig(),
		a.connectTurn("pause", "Have connectors pause; their tasks stay where they are", worker.StatePaused),
		a.connectTurn("resume", "Have connectors go on that are paused or stopped", worker.StateRunning),
		a.connectTurn("stop", "Stop connectors and give up their tasks, so that offsets can be changed", worker.StateStopped),
		a.connectRestart(), a.connectOffsets(), a.connectVerify(), a.connectPlugins(), a.connectDelete()))
}
