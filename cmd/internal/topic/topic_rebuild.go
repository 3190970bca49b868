package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const rebuildHelp = `Build the Iceberg table of a topic again from its earliest record, with the present settings.

Readers keep the old rows, under the same name, until one commit replaces them. No rows are added until then. A copy
of a database table also waits until its connector has read that table again.

If the table has rows whose records the topic no longer has, the command asks for confirmation. The brokers do the
work, so the rebuild continues if the command is interrupted.`

const (
	rebuildPoll          = 250 * time.Millisecond
	rebuildProgressEvery = 5 * time.Second
	// rebuildPatience is how long the status may be missing, or be of another rebuild, as it is during an election.
	rebuildPatience = time.Minute
)

// rebuilder runs the command for one topic.
type rebuilder struct {
	app         *shell.App
	client      *admin.Client
	topic       string
	yes, noWait bool

	id   int64
	undo []kadm.AlterConfig // restores the settings from before
}

func topicRebuild(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rebuild TOPIC", Short: "Build a topic's Iceberg table again while readers use the old one",
		Long: rebuildHelp, Args: shell.ArgCount(1, 1, "the name of a topic"), ValidArgsFunction: a.CompleteTopics,
		Example: "  troupe topic rebuild orders\n  troupe topic rebuild orders -c iceberg.value.format=json\n" +
			"  troupe topic rebuild orders --cancel",
	}
	r, f := &rebuilder{app: a}, cmd.Flags()
	set, unset := shell.AlterFlags(cmd, shell.TopicKeys)
	f.BoolVarP(&r.yes, "yes", "y", false, "do not ask for confirmation if rows are lost")
	f.BoolVar(&r.noWait, "no-wait", false, "return once the rebuild has begun")
	cancel := f.Bool("cancel", false, "end the rebuild in progress, and continue the old table")
	lines := func(t admin.IcebergTable) [][]string {
		if t.Topic == "" {
			return nil
		}
		return icebergLines(&t)
	}
	return shell.PrintsTable(a, cmd, lines, func(ctx context.Context, args []string) (t admin.IcebergTable, _ error) {
		changes, err := shell.Alterations(*set, *unset)
		if err != nil {
			return t, err
		}
		own := []string{config.IcebergRebuild, config.IcebergRebuildLoss, config.IcebergTable, config.IcebergEnable}
		for _, c := range changes {
			if slices.Contains(own, c.Name) {
				return t, problem.Usage("troupe topic alter "+args[0], "a rebuild cannot change %s", c.Name)
			}
		}
		r.client, err = a.Connect(ctx)
		if err != nil {
			return t, err
		}
		defer r.client.Close()
		r.topic = args[0]
		if *cancel {
			t, err = r.cancel(ctx, changes)
		} else {
			t, err = r.run(ctx, changes)
		}
		return t, r.client.Explain(err)
	})
}

func setNumber(name string, n int64) kadm.AlterConfig {
	return kadm.AlterConfig{Name: name, Value: new(strconv.FormatInt(n, 10))}
}

func (r *rebuilder) alter(ctx context.Context, changes ...kadm.AlterConfig) error {
	ctx, cancel := r.client.WithTimeout(ctx)
	defer cancel()
	_, err := r.client.AlterTopics(ctx, []string{r.topic}, changes, 0, false)
	return err
}

// describe returns the topic's table, and the settings that the topic has itself.
func (r *rebuilder) describe(ctx context.Context) (t admin.IcebergTable, own map[string]*string, _ error) {
	ctx, cancel := r.client.WithTimeout(ctx)
	defer cancel()
	views, err := r.client.DescribeTopics(ctx, []string{r.topic}, false)
	if err != nil {
		return t, nil, err
	} else if views[0].Iceberg == nil {
		return t, nil, &problem.Error{
			What: "the topic " + r.topic + " has no Iceberg table", Kind: problem.Invalid,
			Next: "set iceberg.enable=true; for iceberg-sink, give the connector a higher " + config.IcebergRebuild,
		}
	}
	configs, err := r.client.Admin.DescribeTopicConfigs(ctx, r.topic)
	if err != nil {
		return t, nil, err
	}
	own = map[string]*string{}
	for _, resource := range configs {
		err = errors.Join(err, resource.Err)
		for _, c := range resource.Configs {
			if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
				own[c.Key] = c.Value
			}
		}
	}
	return *views[0].Iceberg, own, err
}

func (r *rebuilder) run(ctx context.Context, changes []kadm.AlterConfig) (admin.IcebergTable, error) {
	t, own, err := r.describe(ctx)
	if err != nil {
		return admin.IcebergTable{}, err
	}
	last, _ := strconv.ParseInt(display.OrEmpty(own[config.IcebergRebuild]), 10, 64) // 0 without the setting
	if t.Rebuild != nil {
		last = max(last, t.Rebuild.ID)
	}
	r.id = max(r.app.Now().UnixMilli(), last+1)
	changes = append(changes, setNumber(config.IcebergRebuild, r.id))
	if r.yes {
		changes = append(changes, setNumber(config.IcebergRebuildLoss, r.id))
	}
	for _, c := range changes {
		undo := kadm.AlterConfig{Name: c.Name, Value: own[c.Name]}
		if undo.Value == nil {
			undo.Op = kadm.DeleteConfig
		}
		r.undo = append(r.undo, undo)
	}
	if err := r.alter(ctx, changes...); err != nil {
		return admin.IcebergTable{}, err
	}
	return r.await(ctx)
}

// await follows the rebuild until it has ended, or with noWait until it has begun.
func (r *rebuilder) await(ctx context.Context) (admin.IcebergTable, error) {
	seen, shown, askedAt := time.Now(), time.Now(), time.Time{}
	for ; ctx.Err() == nil; sleep.For(ctx, rebuildPoll) {
		t, err := r.status(ctx)
		b := t.Rebuild
		if err != nil || b == nil || b.ID != r.id {
			if replaced := b != nil && b.ID > r.id; replaced || time.Since(seen) > rebuildPatience {
				return admin.IcebergTable{}, &problem.Error{
					What: "the rebuild was cancelled or replaced, or its status is unavailable", Cause: err,
					Next: "troupe topic describe " + r.topic,
				}
			}
			continue
		}
		seen = time.Now()
		switch {
		case b.Done && (r.yes || !askedAt.IsZero()): // the consent must not apply to a table of another name
			return t, r.alter(ctx, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: config.IcebergRebuildLoss})
		case b.Done, b.Begun && r.noWait && t.State != "stopped":
			return t, nil
		case b.Loss != "" && askedAt.IsZero():
			if err := r.confirm(ctx, b.Loss); err != nil {
				return admin.IcebergTable{}, err
			}
			askedAt = time.Now()
		case t.State == "stopped" && (b.Loss == "" || time.Since(askedAt) > rebuildPatience):
			return admin.IcebergTable{}, r.abandon(ctx,
				&problem.Error{What: "cannot rebuild the table", Why: t.Problem, Next: t.Advice})
		case time.Since(shown) > rebuildProgressEvery:
			shown = time.Now()
			if t.State == "retrying" {
				r.app.Say("retrying: %s", display.Visible(t.Problem))
			} else {
				r.app.Say("%s", display.Visible(rebuildProgress(b)))
			}
		}
	}
	r.app.Say("The rebuild continues. To end it, run: troupe topic rebuild %s --cancel", r.topic)
	return admin.IcebergTable{}, ctx.Err()
}

func (r *rebuilder) status(ctx context.Context) (admin.IcebergTable, error) {
	ctx, cancel := r.client.WithTimeout(ctx)
	defer cancel()
	report, err := r.client.DescribeIceberg(ctx, r.topic)
	if err != nil || len(report.Tables) == 0 {
		return admin.IcebergTable{}, err
	}
	return report.Tables[0], nil
}

// confirm lets the rebuild lose rows, or abandons it.
func (r *rebuilder) confirm(ctx context.Context, loss string) error {
	err := r.app.Confirm(r.yes, "lose rows of the table, because "+loss)
	if err == nil {
		return r.alter(ctx, setNumber(config.IcebergRebuildLoss, r.id))
	}
	if refusal, ok := errors.AsType[*problem.Error](err); ok && refusal.Next != "" {
		refusal.Next = "add --yes; or keep this table, and set another " + config.IcebergTable + " for a new one"
	}
	return r.abandon(ctx, err)
}

// abandon restores the settings, also after an interrupt, so that the old table continues.
func (r *rebuilder) abandon(ctx context.Context, cause error) error {
	if err := r.alter(context.WithoutCancel(ctx), r.undo...); err != nil {
		return fmt.Errorf("%w; the rebuild is still requested, since its settings cannot be removed: %w", cause, err)
	}
	return cause
}

// cancel returns the status once the writer has the new settings.
func (r *rebuilder) cancel(ctx context.Context, changes []kadm.AlterConfig) (admin.IcebergTable, error) {
	t, own, err := r.describe(ctx)
	if err != nil {
		return admin.IcebergTable{}, err
	} else if own[config.IcebergRebuild] == nil || t.Rebuild != nil && t.Rebuild.Done {
		return admin.IcebergTable{}, &problem.Error{
			What: "no rebuild of the table of " + r.topic + " is in progress", Kind: problem.Invalid,
		}
	}
	for _, name := range []string{config.IcebergRebuild, config.IcebergRebuildLoss} {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	if err := r.alter(ctx, changes...); err != nil {
		return admin.IcebergTable{}, err
	}
	r.app.Say("The rebuild is cancelled. Settings that were changed for it stay until you alter them.")
	for end := time.Now().Add(rebuildPatience); time.Now().Before(end) && sleep.For(ctx, rebuildPoll); {
		if t, err = r.status(ctx); err == nil && t.Rebuild == nil && t.State != "starting" {
			break
		}
	}
	return t, err
}

// rebuildProgress is empty unless a rebuild is in progress.
func rebuildProgress(b *admin.IcebergRebuild) string {
	switch {
	case b == nil || b.Done:
		return ""
	case b.Loss != "":
		return "stopped, because it would lose rows"
	case !b.Begun:
		return "requested"
	}
	text := display.Count(int(b.Rows), "row") + " written, " + display.Count(int(b.Lag), "offset") + " to read"
	if b.Waiting != "" {
		text += "; waiting: " + b.Waiting
	}
	return text
}
