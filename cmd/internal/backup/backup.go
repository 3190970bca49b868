// Package backup has the flags and tables of troupe backup, and what the commands that restore share with it. The
// operations are in partition/backup, cmd/internal/service/restore and transport/admin.
package backup

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ReadSettings reads a broker's settings from a file, the environment and KEY=VALUE flags.
type ReadSettings func(file string, flags []string) (*config.Broker, error)

// Command is troupe backup.
func Command(a *shell.App, read ReadSettings) *cobra.Command {
	return shell.Noun("backup", "Show, list and verify the restore points of a cluster",
		statusCommand(a), list(a, read), verify(a, read))
}

// ParseTime reads the value of --at. The empty text is the zero time.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	const forms = "--at 2026-03-01T14:05:00Z, or an age such as --at 90m; a time without a zone is UTC"
	at, err := admin.ParseTime(text, now)
	if err != nil {
		return time.Time{}, problem.Usage(forms, "%v", err)
	}
	// Otherwise a local time east of UTC would choose the latest point, which has the mistake to be undone.
	if at.After(now.Add(time.Minute)) {
		return time.Time{}, problem.Usage(forms, "%s is in the future", backup.FormatTime(at.UnixMilli()))
	}
	return at, nil
}

// Choice has the flags that choose a restore point.
type Choice struct {
	Series string `json:"series,omitempty"`
	At     string `json:"at,omitempty"`
	Point  int64  `json:"point,omitempty"`
}

// Register adds the flags to a command.
func (c *Choice) Register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.At, "at", "", "the last restore point with nothing from after this `TIME`: "+
		"RFC 3339 (UTC without a zone), Unix milliseconds, or an age such as 90m")
	f.Int64Var(&c.Point, "point", 0, "the restore point with this `NUMBER`")
	f.StringVar(&c.Series, "series", "", "the backup series of this `NAME`, if the store has several")
}

// Selector checks the flags. One that is given must have a value, so that an unset shell variable is not "the latest".
func (c *Choice) Selector(cmd *cobra.Command, now time.Time) (sel backup.Selector, err error) {
	switch f := cmd.Flags(); {
	case f.Changed("at") && c.At == "", f.Changed("series") && c.Series == "":
		return sel, problem.Usage("leave the flag out for the latest restore point", "--at or --series is empty")
	case f.Changed("point") && c.Point <= 0:
		return sel, problem.Usage("troupe backup list shows the numbers", "--point must be positive")
	case c.At != "" && c.Point != 0:
		return sel, problem.Usage("give one of them", "--at and --point both choose the restore point")
	}
	sel = backup.Selector{Series: c.Series, Point: c.Point}
	sel.At, err = ParseTime(c.At, now)
	return sel, err
}

// explain adds the next step to an error from reading a backup.
func explain(err error, url string) error {
	p := &problem.Error{What: "cannot read the backup in " + url, Cause: err}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, backup.ErrAmbiguous):
		p.Kind, p.Next = problem.Invalid, "troupe backup list "+url
	case errors.Is(err, backup.ErrNoPoint):
		p.Kind, p.Next = problem.NotFound, "troupe backup list shows the restore points under a URL"
	case errors.Is(err, backup.ErrKey):
		p.Kind, p.Next = problem.Auth, "give the original cluster's "+config.BackupKey
	case errors.Is(err, backup.ErrLaterFormat):
		p.Next = "use the release that wrote the backup, or a later one"
	case errors.Is(err, restore.ErrPartial):
		p.What, p.Kind = "the restore point in "+url+" is partial", problem.Unhealthy
		p.Next = "choose a complete point with --point; a restore with --allow-damage brings back what this one has"
	case errors.Is(err, restore.ErrDamaged), backup.IsDamage(err):
		p.What, p.Kind = "the backup in "+url+" is corrupt or incomplete", problem.Unhealthy
		p.Next = "put the objects back, or choose another restore point with --at or --point"
		if errors.Is(err, restore.ErrDamaged) {
			p.Next += "; a restore with --allow-damage brings back the rest"
		}
	default:
		p.Next = "check the URL, and the endpoint and credentials in the backup.* or remote.storage.* settings"
	}
	p.Why = err.Error()
	return p
}
