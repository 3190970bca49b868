package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type pointRow struct {
	Series     string `json:"series" doc:"the backup of one cluster"`
	Point      int64  `json:"point" doc:"its number, for --point"`
	Time       int64  `json:"time" doc:"Unix milliseconds; nothing in it is later"`
	Topics     int    `json:"topics" doc:"internal ones included"`
	Partitions int    `json:"partitions"`
	Bytes      int64  `json:"bytes" doc:"the size of its records; points share their objects"`
	Error      string `json:"error,omitempty" doc:"why it cannot be read"`
	Damage     string `json:"damage,omitempty" doc:"a missing, corrupt or archived object that it needs"`
	NeedsKey   bool   `json:"needs_key,omitempty" doc:"the given backup.encryption.key lacks its key"`

	Omitted backup.Omissions `json:"omitted,omitzero" doc:"what it does not have"`
}

func (r pointRow) state() string {
	switch o := r.Omitted; {
	case r.Damage != "":
		return "damaged"
	case r.NeedsKey:
		return "needs another key"
	case len(o.Lacking) > 0:
		var names []string
		for _, l := range o.Lacking {
			names = append(names, fmt.Sprintf("%s-%d", l.Topic, l.Partition))
		}
		return "partial: lacks " + groupList(names)
	case len(o.Excluded) > 0:
		return "ok, excludes " + groupList(o.Excluded)
	}
	return "ok"
}

type pointRows []pointRow

func (rows pointRows) Table() [][]string {
	out := [][]string{{"SERIES", "POINT", "TIME", "TOPICS", "PARTITIONS", "SIZE", "STATE"}}
	for _, r := range rows {
		if r.Error != "" {
			out = append(out, []string{r.Series, display.Decimal(r.Point), "unreadable"})
			continue
		}
		out = append(out, []string{r.Series, display.Decimal(r.Point), backup.FormatTime(r.Time),
			display.Decimal(r.Topics), display.Decimal(r.Partitions), display.Bytes(r.Bytes), r.state()})
	}
	return out
}

func list(a *shell.App, read ReadSettings) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [URL]", Short: "List the restore points in an object store",
		Args: shell.ArgCount(0, 1, "the URL of the store"),
		Long: "List the restore points of each backup series in a store, newest first. A series is the backup of\n" +
			"one cluster. A point is partial if partitions were offline or unreadable. It is damaged if it needs\n" +
			"a missing, corrupt or archived object. The exit code is 4 if a listed point is damaged.\n\n" + storeHelp,
		Example: "  troupe backup list file:///mnt/backup\n  troupe backup list --config server.properties --limit 0",
	}
	store := addStoreFlags(cmd, read)
	series := cmd.Flags().String("series", "", "list only the series of this `NAME`")
	limit := cmd.Flags().Int("limit", 20, "the most points to list of each series; 0 lists all")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (pointRows, error) {
		if *limit < 0 {
			return nil, problem.Usage("--limit 0 lists all", "--limit must not be negative")
		}
		settings, url, err := store.settings(args)
		if err != nil {
			return nil, err
		}
		l, err := withReader(ctx, settings, url, func(r *backup.Reader, done func(*listing, error)) {
			l := &listing{reader: r, limit: *limit}
			l.read(*series, func(err error) { done(l, err) })
		})
		if err != nil {
			return nil, err
		}
		for _, note := range l.notes {
			if !a.Quiet {
				a.Say("%s", note)
			}
		}
		return l.rows, explain(l.damage, url)
	})
}

// listing is one run of troupe backup list.
type listing struct {
	reader *backup.Reader
	limit  int
	rows   pointRows
	notes  []string
	damage error // the first
}

func (l *listing) read(only string, then func(error)) {
	l.reader.Series(func(all []backup.Series, err error) {
		all = slices.DeleteFunc(all, func(s backup.Series) bool { return only != "" && s.Name != only })
		switch {
		case err != nil:
			then(err)
		case len(all) == 0 && only != "":
			then(fmt.Errorf("%w: the store has no series %s", backup.ErrNoPoint, only))
		case len(all) == 0:
			then(fmt.Errorf("%w: the store has no backup", backup.ErrNoPoint))
		default:
			backup.Each(len(all), 1, func(i int, done func(error)) { l.readSeries(all[i], done) }, then)
		}
	})
}

func (l *listing) readSeries(s backup.Series, done func(error)) {
	l.reader.Points(s.Name, l.limit, func(points []backup.Listed, err error) {
		if len(points) == 0 {
			l.notes = append(l.notes, fmt.Sprintf("series %s has no restore point yet", s.Name))
		} else if points[len(points)-1].Point > s.Oldest.Point && len(points) == l.limit {
			l.notes = append(l.notes, fmt.Sprintf("series %s goes back to point %d (%s); --limit 0 lists all",
				s.Name, s.Oldest.Point, backup.FormatTime(s.Oldest.Time)))
		}
		if len(points) == 0 {
			done(err)
			return
		}
		l.reader.Audit(s.Name, points[len(points)-1].Point, points[0].Point, func(found backup.Audited, err error) {
			for _, p := range points {
				l.add(s.Name, p, found)
			}
			done(err)
		})
	})
}

func (l *listing) add(series string, p backup.Listed, found backup.Audited) {
	damage := found.Damaged[p.Point]
	l.rows = append(l.rows, pointRow{
		Series: series, Point: p.Point, Time: p.Time, Topics: p.Topics, Partitions: p.Partitions, Bytes: p.Bytes,
		Error: display.ErrorText(p.Err), Damage: display.ErrorText(damage), NeedsKey: found.Locked[p.Point],
		Omitted: *cmp.Or(p.Omitted, &backup.Omissions{}),
	})
	l.damage = cmp.Or(l.damage, p.Err, damage)
}
