package topic

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/redrive"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const redriveHelp = `Send the dead letters of share groups, actors, Streams and Connect back to their source topic and
partition, without the dead-letter headers and with a new timestamp. Every group of the source topic
sees the records again. What a dead letter lacks is read from the original record.

The command stops at the end offsets that it saw at its start, and deletes nothing. It commits its
progress with the records, in the group troupe-redrive-DEAD-LETTER-TOPIC, so the next run continues
there. After a kill, consumers without read_committed can see up to 100 records twice.

A dead letter that cannot be sent back stops its partition, and the exit code is 1.`

func topicRedrive(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "redrive DEAD-LETTER-TOPIC", Short: "Send dead letters back to their source topics", Long: redriveHelp,
		Example: "  troupe topic redrive dlq.jobs --dry-run\n  troupe topic redrive dlq.jobs --group workers",
		Args:    shell.ArgCount(1, 1, "the name of one dead-letter topic"), ValidArgsFunction: a.CompleteTopics,
	}
	var o redrive.Options
	f := cmd.Flags()
	f.StringVarP(&o.Group, "group", "g", "", "only the dead letters of this `GROUP`; the others remain for later")
	f.BoolVar(&o.DryRun, "dry-run", false, "only show what would be sent back")
	f.BoolVar(&o.SkipFailed, "skip-failed", false, "list what cannot be sent back, and skip it in this and later runs")
	f.BoolVar(&o.TrustOffsets, "trust-offsets", false, "accept an original that is newer than its dead letter")
	_ = cmd.RegisterFlagCompletionFunc("group", a.CompleteGroups)
	return shell.PrintsTable(a, cmd, redriveTable, func(ctx context.Context, args []string) (redrive.Result, error) {
		if f.Changed("group") && o.Group == "" {
			return redrive.Result{}, problem.Usage("leave it out to select all groups", "--group is empty")
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return redrive.Result{}, err
		}
		defer c.Close()
		o.Topic = args[0]
		result, err := redrive.Run(ctx, c, o)
		if !a.Quiet && result.Topic != "" {
			summarizeRedrive(a, result)
		}
		return result, errors.Join(c.Explain(err), redriveProblem(result))
	})
}

func redriveTable(r redrive.Result) [][]string {
	out := [][]string{{"SOURCE TOPIC", "GROUP", "RECORDS", "WITHOUT HEADERS", ""}}
	for _, s := range r.Sources {
		out = append(out, []string{s.Topic, display.OrDash(s.Group), display.Decimal(s.Sent),
			display.Decimal(s.WithoutHeaders), display.WouldBe("sent back", r.DryRun)})
	}
	if len(r.Failures) > 0 {
		out = append(out, nil, []string{"PARTITION", "OFFSET", "CANNOT BE SENT BACK"})
	}
	for _, f := range r.Failures {
		out = append(out, []string{display.Decimal(f.Partition), display.Decimal(f.Offset), f.Error})
	}
	return out
}

func summarizeRedrive(a *shell.App, r redrive.Result) {
	sent := display.Count(r.Sent, "record") + " " + display.WouldBe("sent back", r.DryRun)
	if r.Sent > 0 {
		sent += "; every group of a source topic sees its records again"
	}
	a.Say("%s", sent)
	if r.Skipped > 0 {
		a.Say("warning: %s %s", display.Count(r.Skipped, "dead letter"), display.WouldBe("skipped", r.DryRun))
	}
	if r.OtherGroups > 0 {
		a.Say("%s of other groups left for a later run", display.Count(r.OtherGroups, "dead letter"))
	}
	if r.Sent > 0 && !r.DryRun {
		a.Say("group %s keeps the progress for offsets.retention.minutes; after that, a run starts over",
			r.ProgressGroup)
	}
}

func redriveProblem(r redrive.Result) error {
	if r.Failed == 0 {
		return nil
	}
	return &problem.Error{
		What: display.Count(r.Failed, "partition") + " stopped at a dead letter that cannot be sent back",
		Next: "correct the cause and run again, or add --skip-failed",
	}
}
