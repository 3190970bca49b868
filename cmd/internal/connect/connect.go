package connect

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func Command(a *shell.App) *cobra.Command {
	return server.RunsWorker(a, shell.Noun("connect", "Move data between topics and other systems", connectList(a), connectCreate(a), connectValidate(a), connectShow(a), connectStatus(a), connectConfig(a),
		connectTurn(a, "pause", "Have connectors pause; their tasks stay where they are", worker.StatePaused),
		connectTurn(a, "resume", "Have connectors go on that are paused or stopped", worker.StateRunning),
		connectTurn(a, "stop", "Stop connectors and give up their tasks, so that offsets can be changed", worker.StateStopped),
		connectRestart(a), connectOffsets(a), connectVerify(a), connectPlugins(a), connectDelete(a)))
}
