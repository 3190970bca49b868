package mirror

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const pauseHelp = `Pause mirroring until 'troupe mirror resume', across restarts of the mirror. Only the target must be reachable.
Records that the source deletes during the pause are never copied.
Give the same FILE, or --from and --to, as to 'troupe mirror'.`

func mirrorPause(a *shell.App, m *mirrorFlags) *cobra.Command {
	return mirrorTurn(a, m, &cobra.Command{Use: "pause FILE", Short: "Pause a mirror", Long: pauseHelp}, worker.StatePaused, "paused")
}

func mirrorResume(a *shell.App, m *mirrorFlags) *cobra.Command {
	return mirrorTurn(a, m, &cobra.Command{Use: "resume FILE", Short: "Resume a paused mirror"}, worker.StateRunning, "resumed")
}

func mirrorTurn(a *shell.App, m *mirrorFlags, cmd *cobra.Command, to worker.State, done string) *cobra.Command {
	cmd.Args = shell.ArgCount(0, 1, "the mirror file")
	target := cmd.Flags().String("cluster", "", "only flows to the cluster with this `ALIAS`")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, args []string) (out admin.Changes, err error) {
		flows, err := m.flows(a, cmd, args)
		if err == nil && *target != "" {
			flows, err = into(flows, *target)
		}
		if err != nil {
			return nil, err
		}
		flows = slices.DeleteFunc(flows, func(f mirror.Flow) bool { return !f.Enabled })
		err = eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
			s, err := m.open(a, ctx, cmd, f)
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
	ctx, cancel := context.WithTimeout(ctx, shutdown.Timeout)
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
