package mirror

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const pauseHelp = `Copy nothing until 'troupe mirror resume', also if the processes of the mirror are started anew meanwhile.
It needs the target, and no process of the mirror. What the source deletes meanwhile is lost for the copy.
FILE, or --from and --to, are those of 'troupe mirror'.`

func mirrorPause(a *shell.App, m *mirrorFlags) *cobra.Command {
	return mirrorTurn(a, m, &cobra.Command{Use: "pause FILE", Short: "Copy nothing for a while", Long: pauseHelp}, worker.StatePaused, "paused")
}

func mirrorResume(a *shell.App, m *mirrorFlags) *cobra.Command {
	return mirrorTurn(a, m, &cobra.Command{Use: "resume FILE", Short: "Go on copying after a pause"}, worker.StateRunning, "resumed")
}

func mirrorTurn(a *shell.App, m *mirrorFlags, cmd *cobra.Command, to worker.State, done string) *cobra.Command {
	cmd.Args = shell.ArgCount(0, 1, "the file of the mirror")
	target := cmd.Flags().String("cluster", "", "only what is copied to the cluster of this `ALIAS`")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, args []string) (out admin.Changes, err error) {
		flows, err := m.flows(args)
		if err == nil && *target != "" {
			flows, err = into(flows, *target)
		}
		if err != nil {
			return nil, err
		}
		flows = slices.DeleteFunc(flows, func(f mirror.Flow) bool { return !f.Enabled })
		err = eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
			s, err := stationCommand(a, f)
			if err != nil {
				return err
			}
			defer s.Close()
			if err = s.pause(ctx, to); err == nil {
				out = append(out, admin.Change{Name: arrow(f), Done: done})
			}
			return err
		})
		return out, err
	})
}

// pause begins or ends one. It leaves alone what was promoted: applications may write to those topics by now.
func (s *station) pause(ctx context.Context, to worker.State) error {
	ctx, cancel := context.WithTimeout(ctx, server.StopTimeout)
	defer cancel()
	switch wanted, err := s.wanted(ctx); {
	case err != nil:
		return err
	case wanted == "":
		return &problem.Error{What: arrow(s.Flow) + " has never run", Next: "troupe mirror, with the same file or flags, starts it", Kind: problem.NotFound}
	case wanted == worker.StateStopped:
		return &problem.Error{What: arrow(s.Flow) + " was stopped by 'troupe mirror promote'", Next: "troupe mirror --resume makes a copy of " + s.Target + " again"}
	}
	return s.turn(ctx, to)
}
