package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// servedWait bounds the wait for a topic to be served. That takes seconds, whatever its size.
	servedWait = 10 * time.Minute
	// progressEvery is the time between lines of progress where there is no terminal.
	progressEvery = 10 * time.Second
)

// topicRestore is one run of troupe topic restore.
type topicRestore struct {
	*shell.App
	request backup.TopicRequest
	wait    time.Duration
	// planShown says that the plan's table was printed before the restore began.
	planShown bool
}

// TopicRestore is troupe topic restore.
func TopicRestore(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore TOPIC", Short: "Restore a topic from the cluster's backup",
		Args: shell.ArgCount(1, 1, "the name of one topic"),
		Long: "Create a topic with the records, offsets and settings that it had at a restore point: by default the\n" +
			"last one that has the topic. No topic is overwritten; use --as if the name exists. The restored topic\n" +
			"keeps its history in the object store. It needs ALTER on the cluster, also with --dry-run.\n\n" +
			"The command returns when clients are served. The brokers then copy the records out of the backup in\n" +
			"the background, which --wait waits for. They continue if the command is interrupted; deleting the\n" +
			"topic cancels the restore. The exit code is 1 if something was not restored, or if a problem lasts for\n" +
			"--timeout, and 124 if --wait runs out.",
		Example: "  troupe topic restore orders --groups\n" +
			"  troupe topic restore orders --at 2026-03-01T14:05:00Z --as orders-before --dry-run",
	}
	r, choice, f := &topicRestore{App: a}, Choice{}, cmd.Flags()
	choice.Register(cmd)
	f.StringVar(&r.request.As, "as", "", "restore it under this `NAME`")
	f.BoolVar(&r.request.Groups, "groups", false, "also restore the positions of its groups, which must be empty")
	f.BoolVar(&r.request.AllowDamage, "allow-damage", false,
		"restore it although objects are missing; reading their offsets then fails")
	f.BoolVar(&r.request.DryRun, "dry-run", false, "only show and check the plan")
	f.DurationVar(&r.wait, "wait", 0, "how long to wait until the topic no longer needs the backup")
	return shell.PrintsTable(a, cmd, r.table, func(ctx context.Context, args []string) (admin.TopicRestore, error) {
		sel, err := choice.Selector(cmd, a.Now())
		if err == nil && f.Changed("as") && r.request.As == "" {
			err = problem.Usage("leave the flag out to keep the name", "--as is empty")
		}
		if err != nil {
			return admin.TopicRestore{}, err
		}
		r.request.Topic, r.request.Series, r.request.Point, r.request.At = args[0], sel.Series, sel.Point, sel.At
		c, err := a.Connect(ctx) // shell.WithClient would end the plan and the waits after --timeout
		if err != nil {
			return admin.TopicRestore{}, err
		}
		defer c.Close()
		out, err := r.run(ctx, c, f.Lookup("output").Value.String() == "table")
		if err != nil && !errors.As(err, new(*problem.Error)) {
			err = c.Explain(err)
		}
		return out, err
	})
}

func (r *topicRestore) run(ctx context.Context, c *admin.Client, asTable bool) (admin.TopicRestore, error) {
	out, err := c.PlanTopicRestore(ctx, r.request)
	if err != nil {
		return out, err
	}
	if r.request.DryRun {
		c.Config().Info(shell.DryRunNote)
		return out, nil
	}
	if asTable {
		if err := shell.WriteTable(r.Out, topicRows(r.table(out))); err != nil {
			return admin.TopicRestore{}, err
		}
		r.planShown = true
	}
	planned := len(out.Plan.Warnings)
	if out, err = c.RestoreTopic(ctx, out); err != nil {
		return out, err
	}
	for _, w := range out.Plan.Warnings[min(planned, len(out.Plan.Warnings)):] { // such as a pin that has failed
		c.Config().Warn("warning: " + w)
	}
	c.Config().Info(fmt.Sprintf("restore %s has begun: the brokers continue it if this command is interrupted, and "+
		"deleting topic %s cancels it", out.Plan.Restore, out.Plan.Topics[0].Name))
	if err = awaitTopic(ctx, c, &out, false, servedWait); err == nil && len(out.Progress.Warnings) > 0 {
		err = &problem.Error{
			What: "topic " + out.Progress.Topic + " is served, but its restore is incomplete",
			Why:  strings.Join(out.Progress.Warnings, "; "),
			Next: "set the positions with 'troupe group seek', or delete the topic and restore it again",
		}
	}
	if err == nil && r.wait > 0 {
		err = awaitTopic(ctx, c, &out, true, r.wait)
	}
	return out, err
}

// awaitTopic sets the progress of a restore, and shows that of the copy.
func awaitTopic(ctx context.Context, c *admin.Client, r *admin.TopicRestore, independent bool, limit time.Duration,
) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cfg := c.Config()
	var shown time.Time
	last, err := c.AwaitRestore(limited, r.Plan.Restore, independent, func(p backup.Progress) {
		line := "copying out of the backup: " + display.Bytes(p.RemainingBytes) + " left"
		switch {
		case !independent || p.Independent:
		case cfg.Progress != nil:
			cfg.Progress(line)
		case time.Since(shown) >= progressEvery:
			cfg.Info(line)
			shown = time.Now()
		}
	})
	if independent && cfg.Progress != nil {
		cfg.Progress("")
	}
	r.Progress = cmp.Or(last, r.Progress)
	if errors.Is(err, context.DeadlineExceeded) && limited.Err() != nil && r.Progress != nil {
		return stillCopying(*r.Progress)
	}
	return err
}

type topicRows [][]string

func (t topicRows) Table() [][]string { return t }

// table is the plan, or the outcome if the plan has been shown.
func (r *topicRestore) table(t admin.TopicRestore) [][]string {
	if r.planShown {
		return outcomeRows(t.Progress)
	}
	out := PlanTable(&t.Plan)
	for _, topic := range t.Plan.Topics {
		if t.NotInBackup != nil {
			out = append(out, []string{fmt.Sprintf("The live topic %s has %s with timestamps after that point.",
				topic.Source, display.Count(int(*t.NotInBackup), "offset"))})
		}
		if !topic.Local {
			out = append(out, []string{"The restored topic keeps its history in the object store."})
		}
	}
	if !t.Groups {
		out = append(out, []string{"The positions of groups are restored only with --groups."})
	}
	return out
}

func outcomeRows(p *backup.Progress) [][]string {
	switch {
	case p == nil:
		return nil
	case p.Independent:
		return [][]string{nil, {"The restore of topic " + p.Topic + " has ended, and no longer needs the backup."}}
	case p.Phase == "copying":
		return [][]string{nil, {fmt.Sprintf("Topic %s is served. Keep the backup until %s more are copied out of it: "+
			"see 'troupe backup status'.", p.Topic, display.Bytes(p.RemainingBytes))}}
	}
	return [][]string{nil, {"Topic " + p.Topic + " is not served yet: its restore is " + p.Phase + "."}}
}
