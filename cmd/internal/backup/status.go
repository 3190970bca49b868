package backup

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// statusPoll is the time between the requests of --wait.
const statusPoll = 200 * time.Millisecond

var errBackupsOff = &problem.Error{
	What: "backups are off", Kind: problem.Unhealthy,
	Next: "set backup.enable=true, remote.storage.url and backup.encryption.key on every node; " +
		"a branch also needs its own backup.url",
}

func statusCommand(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show the state of a running cluster's backup and restores",
		Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Show the last restore point, the problems of the backup, and the progress of every restore. The\n" +
			"exit code is 0 if the backup is healthy and has a restore point, and no restore is held up. It is\n" +
			"4 otherwise, also if backups are off, unless --wait has waited for a restore. URLs, topic names and\n" +
			"reasons need DESCRIBE on the cluster.\n\n" +
			"--wait waits until the backup has everything that was acknowledged before the command, which takes\n" +
			"about two backup.interval.ms, and until no restore needs the backup any more. If the time runs out\n" +
			"without a problem, the exit code is 124.",
		Example: "  troupe backup status\n  troupe backup status --wait 5m && troupe topic delete orders --yes",
	}
	wait := cmd.Flags().Duration("wait", 0, "how long to wait for a new restore point, and for restores to finish")
	return shell.PrintsTable(a, cmd, statusTable, func(ctx context.Context, _ []string) (admin.BackupReport, error) {
		var fresh freshPoint
		for began := time.Now(); ; {
			r, err := shell.WithClient(a, ctx, describeBackup)
			if err == nil {
				fresh.observe(r)
				if err = statusError(r, *wait > 0); err == nil && *wait > 0 {
					err = fresh.awaited(r)
				}
			}
			code := shell.ExitCode(ctx, err)
			final := err == errBackupsOff || code == shell.ExitUsage || code == shell.ExitAuth ||
				r.Brokers != nil && len(r.Brokers)+len(r.Missing) == 0
			if err == nil || final || time.Since(began) >= *wait {
				if len(r.Brokers) == 0 {
					r = admin.BackupReport{}
				}
				if r.Warning != "" {
					a.Say("warning: %s", r.Warning)
				}
				return r, err
			}
			if !sleep.For(ctx, statusPoll) {
				return admin.BackupReport{}, ctx.Err()
			}
		}
	})
}

func describeBackup(ctx context.Context, c *admin.Client) (admin.BackupReport, error) {
	r, err := c.DescribeBackup(ctx)
	return r, cmp.Or(err, r.Unknown())
}

// statusError is nil if the report deserves the exit code 0.
func statusError(r admin.BackupReport, waits bool) error {
	if len(r.Problems) > 0 {
		return &problem.Error{What: "the backup is unhealthy", Why: r.Problems[0], Kind: problem.Unhealthy}
	}
	for _, p := range r.Restores {
		if p.Problem != "" {
			return &problem.Error{
				What: "the restore of " + admin.RestoreName(p) + " is held up", Why: p.Problem, Kind: problem.Unhealthy,
			}
		}
	}
	switch {
	case r.Enabled && r.Latest == nil:
		return &problem.Error{
			What: "the backup has no restore point yet", Why: r.Failure, Next: "troupe backup status --wait 5m",
			Kind: problem.Unhealthy,
		}
	case !r.Enabled && (len(r.Restores) == 0 || !waits):
		return errBackupsOff
	}
	return nil
}

// freshPoint finds a restore point that has all that was acknowledged before the first report. The first point after
// that report is not enough, because its attempt may have begun earlier. Times are those of the brokers.
type freshPoint struct {
	start, first int64
	found        bool
}

func (f *freshPoint) observe(r admin.BackupReport) {
	f.start = cmp.Or(f.start, r.Time)
	switch {
	case r.Latest == nil || r.Latest.Time <= f.start:
	case f.first == 0:
		f.first = r.Latest.Time
	case r.Latest.Time > f.first:
		f.found = true
	}
}

// awaited says what --wait still waits for, or returns nil.
func (f *freshPoint) awaited(r admin.BackupReport) error {
	for _, p := range r.Restores {
		if !p.Independent && !p.NoCopy {
			return stillCopying(p)
		}
	}
	if r.Enabled && !f.found {
		return &problem.Error{
			What: "timed out waiting for a new restore point", Why: r.Failure, Kind: problem.Timeout,
			Next: fmt.Sprintf("remove any cause that is named, and --wait for more than twice the interval of %s",
				formatMillis(r.Interval)),
		}
	}
	return nil
}

func stillCopying(p backup.Progress) error {
	return &problem.Error{
		What: "timed out: the restore of " + admin.RestoreName(p) + " still needs the backup",
		Why:  fmt.Sprintf("it is %s, with %s left", p.Phase, display.Bytes(p.RemainingBytes)),
		Next: "troupe backup status --wait 1h", Kind: problem.Timeout,
	}
}

// formatMillis omits the zero minutes and seconds of time.Duration.
func formatMillis(ms int64) string {
	text := (time.Duration(ms) * time.Millisecond).String()
	return strings.Replace(strings.Replace(text, "m0s", "m", 1), "h0m", "h", 1)
}

func formatRef(r backup.Ref) string {
	return fmt.Sprintf("%d (%s)", r.Point, backup.FormatTime(r.Time))
}

func statusTable(r admin.BackupReport) [][]string {
	out := [][]string{{"backup", "off"}}
	if r.Enabled {
		out = enabledRows(r)
	}
	for _, n := range r.Missing {
		out = append(out, []string{"node " + display.Decimal(n.ID), "unknown: " + n.Error})
	}
	if r.Redacted {
		out = append(out, []string{"hidden", "URLs, topic names and reasons need DESCRIBE on the cluster"})
	}
	for _, p := range r.Restores {
		out = append(append(out, nil), progressRows(p)...)
	}
	return out
}

func enabledRows(r admin.BackupReport) [][]string {
	latest, oldest, retention := "none yet", "-", "unlimited"
	if r.Series == "" && r.Failure != "" {
		latest = "unknown"
	}
	if r.Latest != nil {
		latest, oldest = formatRef(*r.Latest)+", "+display.Ago(r.Age), formatRef(*r.Oldest)
	}
	if r.Retention >= 0 {
		retention = formatMillis(r.Retention)
	}
	out := [][]string{
		{"backup", "on"}, {"url", display.OrDash(r.URL)}, {"series", display.OrDash(r.Series)},
		{"latest point", latest}, {"oldest point", oldest}, {"interval", formatMillis(r.Interval)},
		{"retention", retention}, {"size", display.Bytes(r.Bytes)}, {"pending", display.Bytes(r.Pending)},
	}
	for _, p := range r.Pins {
		out = append(out, []string{"pin", fmt.Sprintf("point %d for restore %s, until %s",
			p.Point, p.Restore, backup.FormatTime(p.Expires))})
	}
	if len(r.Damaged) > 0 {
		out = append(out, []string{"damaged points", r.Damaged.String()})
	}
	if len(r.Omitted.Excluded) > 0 {
		out = append(out, []string{"excluded", groupList(r.Omitted.Excluded)})
	}
	for _, l := range r.Omitted.Lacking {
		out = append(out, []string{"lacks", l.String()})
	}
	if r.Failure != "" {
		out = append(out, []string{"last failure", r.Failure})
	}
	for _, p := range r.Problems {
		out = append(out, []string{"problem", p})
	}
	return out
}

func progressRows(p backup.Progress) [][]string {
	independent := "no: keep the backup"
	if p.Independent {
		independent = "yes"
	} else if p.NoCopy {
		independent = "no: with --no-copy, the records stay in the backup"
	}
	out := [][]string{
		{"restore", p.ID}, {"of", admin.RestoreName(p)},
		{"from", fmt.Sprintf("point %s of series %s in %s", formatRef(p.Point), p.Series, display.OrDash(p.URL))},
		{"started", backup.FormatTime(p.Started)}, {"phase", p.Phase},
		{"remaining", display.Bytes(p.RemainingBytes)}, {"independent", independent},
	}
	for _, w := range p.Warnings {
		out = append(out, []string{"warning", w})
	}
	if p.Problem != "" {
		out = append(out, []string{"problem", p.Problem})
	}
	return out
}
