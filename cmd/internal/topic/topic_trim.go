package topic

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const trimHelp = `Delete the oldest records of partitions, like kafka-delete-records. --to is the new log start offset:

  N                 delete everything before this offset
  +N                delete the first N offsets
  -N                keep the last N offsets
  end               delete everything
  TIME              delete what was written before: 2026-05-01,
                    2026-05-01T10:00:00Z, -7d or -1h30m (relative to now),
                    @1777629600 (Unix seconds or milliseconds)

The remaining records keep their offsets. If the target is invalid for one partition, none is trimmed.`

func trimRowsTable(rows admin.Trims) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "START", "END", "TRIM TO", "OFFSETS", "LOW WATERMARK", ""}}
	for _, r := range rows {
		out = append(out, []string{r.Topic, display.Decimal(r.Partition), display.Decimal(r.Start), display.Decimal(r.End), display.Decimal(r.To), display.Decimal(r.Offsets), shell.Maybe(r.Low), trimRowNote(r)})
	}
	return out
}

func trimRowNote(r admin.Trim) string {
	switch {
	case r.Error != "":
		return shell.Outcome("", r.Error, r.DryRun)
	case r.Offsets == 0:
		return "nothing to delete"
	case r.DryRun:
		return shell.Outcome("trimmed", r.Error, r.DryRun)
	}
	return ""
}

func topicTrim(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "trim TOPIC... --to WHERE", Aliases: []string{"truncate", "trim-prefix"}, Short: "Delete the records before an offset or a time", Long: trimHelp,
		Example: "  troupe topic trim orders --to -7d --dry-run\n  troupe topic trim orders -p 3 --to 1000\n  troupe topic trim orders --to end --yes   # empty it",
		Args:    shell.ArgCount(1, -1, "the name of at least one topic"), ValidArgsFunction: a.CompleteTopics,
	}
	f := cmd.Flags()
	to := f.String("to", "", "`WHERE` the log will start (see above)")
	partitions := f.Int32SliceP("partitions", "p", nil, "only these partitions")
	yes := f.BoolP("yes", "y", false, "do not ask for confirmation")
	dry := f.Bool("dry-run", false, "only show what would be deleted")
	return shell.PrintsTable(a, cmd, trimRowsTable, func(ctx context.Context, topics []string) (admin.Trims, error) {
		if *to == "" {
			return nil, problem.Usage("troupe topic trim "+topics[0]+" --to -7d --dry-run", "trim needs --to, the new log start offset")
		}
		target, err := admin.ParseTrim(*to, a.Now())
		if err != nil {
			return nil, err
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		rows, err := c.PlanTrim(ctx, topics, *partitions, target)
		if err == nil {
			err = rows.Err()
		}
		if err != nil || *dry {
			trimRowsSetDry(rows, *dry)
			return rows, c.Explain(err)
		}
		return trim(a, ctx, c, rows, *yes)
	})
}

func trimRowsSetDry(rows admin.Trims, dry bool) {
	for i := range rows {
		rows[i].DryRun = dry
	}
}

// trim deletes what the rows say, after asking, and notes the low watermarks.
func trim(a *shell.App, ctx context.Context, c *admin.Client, rows admin.Trims, yes bool) (admin.Trims, error) {
	offsets, gone := rows.Deletes()
	if gone == 0 {
		return rows, nil
	}
	if err := a.Confirm(yes, fmt.Sprintf("delete %s at the beginning of %s", offsetCount(gone), admin.FormatPartitions(admin.SortedPartitions(offsets.TopicsSet())))); err != nil {
		return nil, err
	}
	return c.Trim(ctx, rows)
}

func offsetCount(n int64) string {
	if n == 1 {
		return "1 offset"
	}
	return humanize.Comma(n) + " offsets"
}
