package group

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const streamsResetHelp = `Reset an application like kafka-streams-application-reset.sh. Its input offsets move to the start, or --to any
target of 'troupe group seek'. Its internal topics are deleted, and with them all its state. Output topics stay.
No instance may be running.

The internal topics of a classic group are recognised only by name: check --dry-run first, and protect other topics
with --keep. Go instances discard their local state automatically. For Kafka Streams, call KafkaStreams.cleanUp
or delete state.dir.`

func resetViewTable(v admin.StreamsResetPlan) [][]string {
	return slices.Concat(moveRowsTable(v.Offsets), [][]string{nil}, shell.ChangeRowsTable(v.Topics))
}

func streamsReset(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reset APPLICATION", Short: "Reset the offsets and delete the state of an application", Long: streamsResetHelp,
		Example: "  troupe streams reset shop --dry-run\n  troupe streams reset shop --to -1h --yes",
		Args:    shell.ArgCount(1, 1, "the name of one application"), ValidArgsFunction: a.CompleteGroups,
	}
	var w admin.StreamsResetOptions
	var yes, dry bool
	f := cmd.Flags()
	to := f.String("to", "earliest", "`WHERE` to resume")
	topics := f.StringArrayP("topic", "t", nil, "input to reset: "+shell.TopicPartHelp)
	f.StringArrayVar(&w.Keep, "keep", nil, "do not delete this `TOPIC`; may be repeated")
	f.BoolVar(&w.Force, "force", false, "remove the members of a classic group; Kafka Streams does not leave the group when it stops")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&dry, "dry-run", false, "only show what would be done")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.CompleteTopics)
	_ = cmd.RegisterFlagCompletionFunc("keep", a.CompleteTopics)
	return shell.PrintsTable(a, cmd, resetViewTable, func(ctx context.Context, names []string) (v admin.StreamsResetPlan, err error) {
		if w.Target, err = admin.ParseSeekTarget(*to, a.Now()); err != nil {
			return v, err
		}
		if w.Input, err = admin.ParseSelections(*topics); err != nil {
			return v, err
		}
		c, err := a.Connect(ctx)
		if err != nil {
			return v, err
		}
		defer c.Close()
		v, err = resetApplication(a, ctx, c, names[0], w, yes, dry)
		return v, c.Explain(err)
	})
}

func resetApplication(a *shell.App, ctx context.Context, c *admin.Client, name string, w admin.StreamsResetOptions, yes, dry bool) (admin.StreamsResetPlan, error) {
	v, err := c.PlanStreamsReset(ctx, name, w)
	if dry {
		return v, err
	}
	var internal []string
	for _, t := range v.Topics {
		internal = append(internal, t.Name)
	}
	if err == nil {
		err = a.Confirm(yes, fmt.Sprintf("reset the offsets of application %s in %s and delete its internal topics (%s)", name, display.Count(len(v.Offsets), "partition"), display.OrDash(strings.Join(internal, ", "))))
	}
	if err == nil {
		err = c.StreamsReset(ctx, v)
	}
	if err != nil {
		return admin.StreamsResetPlan{}, err
	}
	if !a.Quiet {
		a.Say("%s: %s; delete the state.dir of Kafka Streams instances before they start", name, v.Offsets.Summary())
	}
	return v, nil
}
