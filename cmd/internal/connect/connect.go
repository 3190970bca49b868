package connect

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func Command(a *shell.App) *cobra.Command {
	return shell.Noun("connect", "Move data between topics and other systems",
		connectList(a), connectCreate(a), connectValidate(a), connectShow(a), connectStatus(a), connectConfig(a),
		connectTurn(a, "pause", "Pause connectors; their tasks stay assigned", worker.StatePaused),
		connectTurn(a, "resume", "Resume paused or stopped connectors", worker.StateRunning),
		connectTurn(a, "stop", "Stop connectors and their tasks, so that offsets can be changed", worker.StateStopped),
		connectRestart(a), connectOffsets(a), connectVerify(a), connectPlugins(a), connectDelete(a))
}
