package backup

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// watchMax bounds the wait for a sign of the original. It covers two of the default backup.interval.ms.
	watchMax   = 130 * time.Second
	watchEvery = 500 * time.Millisecond
)

// BranchFlags are those of troupe restore that request a branch.
type BranchFlags struct {
	Branch bool     `json:"branch,omitempty"`
	Topics []string `json:"topics,omitempty"`
	NoCopy bool     `json:"no_copy,omitempty"`
	// decided says that the flags settle whether it is a branch.
	decided bool
}

// Register adds the flags to a command.
func (b *BranchFlags) Register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&b.Branch, "branch", false,
		"the original still runs: pause connectors, mirrors and shared tables; --branch=false never does")
	f.StringSliceVar(&b.Topics, "topics", nil, "only these `TOPICS`, in which * is a wildcard; implies --branch")
	f.BoolVar(&b.NoCopy, "no-copy", false, "keep reading the records from the backup; implies --branch")
}

// Resolve checks the flags, and applies what they imply.
func (b *BranchFlags) Resolve(cmd *cobra.Command) error {
	f := cmd.Flags()
	if f.Changed("topics") && len(b.Topics) == 0 {
		return problem.Usage("leave the flag out for all topics", "--topics is empty")
	}
	slices.Sort(b.Topics)
	if !f.Changed("branch") {
		b.Branch = b.NoCopy || len(b.Topics) > 0
	}
	b.decided = b.Branch || f.Changed("branch")
	return nil
}

// Contradicts reports whether the flags ask for something else than a restore that has begun.
func (b *BranchFlags) Contradicts(requested BranchFlags, isBranch bool) bool {
	return b.decided && b.Branch != isBranch || b.NoCopy && !requested.NoCopy ||
		len(b.Topics) > 0 && !slices.Equal(b.Topics, requested.Topics)
}

// Decide makes the plan that of a branch if the flags say so, or if the original still runs.
func (b *BranchFlags) Decide(ctx context.Context, a *shell.App, settings *config.Broker, p *restore.Planned) error {
	branch := b.Branch
	if !b.decided {
		var err error
		if branch, err = watchOriginal(ctx, a, settings, p); err != nil {
			return err
		}
	}
	if branch {
		p.MakeBranch()
	} else if p.WritesOutside() {
		p.Warnings = append(p.Warnings, "unless the new cluster is a branch, its workers will run the original's "+
			"connectors, and write to the same systems")
	}
	return nil
}

// watchOriginal reports whether the original writes another restore point within watchMax. A recent point
// alone proves nothing: a cluster that was just lost has one too. It waits only if there is something to pause.
func watchOriginal(ctx context.Context, a *shell.App, settings *config.Broker, p *restore.Planned) (bool, error) {
	warn := func(text string) { p.Warnings = append(p.Warnings, text) }
	first, err := readPulse(ctx, settings, &p.Plan)
	switch {
	case err != nil || a.Now().After(first.Overdue):
		return false, err
	case !p.WritesOutside():
		warn("the original may still be running: if it is, add --branch")
		return false, nil
	case p.Restore.ID == "":
		warn("the original may still be running: if it writes another restore point, the restore is a branch, " +
			"whose connectors and shared tables start paused")
		return false, nil
	}
	remaining := first.Overdue.Sub(a.Now())
	wait := min(remaining, watchMax)
	slog.New(a.Handler()).Info("checking whether the original still runs", "atMost", wait.Round(time.Second).String(),
		"next", "to skip this, add --branch if it runs, or --branch=false if it is lost")
	for began := time.Now(); time.Since(began) < wait && sleep.For(ctx, watchEvery); {
		now, err := readPulse(ctx, settings, &p.Plan)
		if err != nil {
			return false, err
		}
		if now.Latest.Point > first.Latest.Point {
			warn("the original still writes restore points, so this cluster is a branch")
			return true, nil
		}
	}
	if remaining > wait {
		warn("the original's next restore point is not overdue yet: if it still runs, stop this restore and " +
			"begin again with --branch")
	}
	return false, ctx.Err()
}

// readPulse is restore.ReadPulse for the series of a plan.
func readPulse(ctx context.Context, settings *config.Broker, p *backup.Plan) (restore.Pulse, error) {
	return withReader(ctx, settings, p.URL, func(r *backup.Reader, done func(restore.Pulse, error)) {
		restore.ReadPulse(r, p.Series, settings.Duration("backup.interval.ms"), done)
	})
}
