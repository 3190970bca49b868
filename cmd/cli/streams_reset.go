package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams/reset"
)

const streamsResetHelp = `Have an application begin anew, as kafka-streams-application-reset.sh does: its group goes back to the
start of its input, or --to any place that 'troupe group seek' knows, and its internal topics are deleted with
all that its stores had. What it wrote to other topics stays. No instance may be running.

The internal topics of a classic group are known by their names alone: look at --dry-run first, and --keep
what is not one. Instances in Go forget by themselves what they have on disk; those of Kafka Streams need
KafkaStreams.cleanUp, or their state.dir removed.`

// resetView is what streams reset did, or would do.
type resetView struct {
	Offsets moveRows   `json:"offsets"`
	Topics  changeRows `json:"internal_topics"`

	of      application
	refusal error
}

func (v resetView) table() [][]string {
	return slices.Concat(v.Offsets.table(), [][]string{nil}, v.Topics.table())
}

// resetWish says where to move the input topics, which they are (default: all), and which internal topics to keep.
type resetWish struct {
	target seekTarget
	input  []chosen
	keep   []string
	force  bool // remove the members of a classic group
}

func (a *app) streamsReset() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reset APPLICATION", Short: "Have an application begin anew, without what it remembers", Long: streamsResetHelp,
		Example: "  troupe streams reset shop --dry-run\n  troupe streams reset shop --to -1h --yes",
		Args:    argCount(1, 1, "the name of one application"), ValidArgsFunction: a.completeGroups,
	}
	var w resetWish
	var yes, dry bool
	f := cmd.Flags()
	to := f.String("to", "earliest", "`WHERE` to go on reading")
	topics := f.StringArrayP("topic", "t", nil, "of the input "+topicPartHelp)
	f.StringArrayVar(&w.keep, "keep", nil, "do not delete this `TOPIC`; may be repeated")
	f.BoolVar(&w.force, "force", false, "put members out of a classic group: Kafka Streams leaves them behind when it stops")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask")
	f.BoolVar(&dry, "dry-run", false, "show what would be done and do nothing")
	_ = cmd.RegisterFlagCompletionFunc("topic", a.completeTopics)
	_ = cmd.RegisterFlagCompletionFunc("keep", a.completeTopics)
	return prints(a, cmd, func(ctx context.Context, names []string) (v resetView, err error) {
		if w.target, err = parseTarget(*to, a.now()); err != nil {
			return v, err
		}
		if w.input, err = parseChosen(*topics); err != nil {
			return v, err
		}
		c, err := a.connect(ctx)
		if err != nil {
			return v, err
		}
		defer c.Close()
		v, err = a.resetApplication(ctx, c, names[0], w, yes, dry)
		return v, c.explain(err)
	})
}

func (a *app) resetApplication(ctx context.Context, c *client, name string, w resetWish, yes, dry bool) (resetView, error) {
	v, err := planStreamsReset(ctx, c, name, w)
	if dry {
		return v, err
	}
	var internal []string
	for _, t := range v.Topics {
		internal = append(internal, t.Name)
	}
	if err == nil {
		err = a.confirm(yes, fmt.Sprintf("move application %s in %s and delete its internal topics (%s)", name, count(len(v.Offsets), "partition"), orDash(strings.Join(internal, ", "))))
	}
	if err == nil {
		err = applyStreamsReset(ctx, c, v)
	}
	if err != nil {
		return resetView{}, err
	}
	if !a.quiet {
		a.say("%s: %s; instances of Kafka Streams must start without their state.dir", name, v.Offsets.summary())
	}
	return v, nil
}

// planStreamsReset returns the offsets to commit and the internal topics to delete. A plan that comes with an
// error cannot be applied.
func planStreamsReset(ctx context.Context, c *client, name string, w resetWish) (resetView, error) {
	p, v, err := planReset(ctx, c, name, w)
	if err == nil && !p.idle() && !(w.force && p.Type == "classic") {
		err = runningApplication(p)
	}
	v.refusal = err
	return v, err
}

// applyStreamsReset applies a plan, and marks its rows as done.
func applyStreamsReset(ctx context.Context, c *client, v resetView) error {
	p, err := v.of, v.refusal
	plan := reset.Plan{Application: p.Group, Offsets: v.Offsets.offsets()}
	for _, t := range v.Topics {
		plan.Internal = append(plan.Internal, t.Name)
	}
	ctx, cancel := c.within(ctx)
	defer cancel()
	if err == nil && !p.idle() {
		err = putOut(ctx, c, p.groupInfo)
	}
	if err == nil {
		err = plan.Do(ctx, c.admin)
	}
	if errors.Is(err, reset.ErrRunning) {
		err = runningApplication(p)
	}
	for i := range v.Offsets {
		v.Offsets[i].DryRun = err != nil
	}
	for i := range v.Topics {
		v.Topics[i].DryRun = err != nil
	}
	return err
}

// planReset changes nothing. A topic that is named as input is not deleted, whatever it is called.
func planReset(ctx context.Context, c *client, name string, w resetWish) (p application, v resetView, err error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if p, err = lookApplication(ctx, c, name); err != nil {
		return p, v, err
	}
	for _, topic := range w.keep {
		if !p.owns(topic) {
			return p, v, &problem{what: fmt.Sprintf("%q is no internal topic of %s", topic, name), next: "troupe streams describe " + name, kind: kindNotFound}
		}
	}
	topology, err := topologyOf(ctx, c, p)
	if err != nil {
		return p, v, err
	}
	input := w.input
	for _, part := range topology.Parts {
		for _, topic := range part.Reads {
			if len(w.input) == 0 && !p.owns(topic) && !p.repartitions(topic) {
				input = append(input, chosen{topic: topic})
			}
		}
	}
	v = resetView{Offsets: moveRows{}, Topics: changeRows{}, of: p}
	for _, t := range p.Internal {
		if !slices.Contains(w.keep, t.Topic) && !slices.ContainsFunc(input, func(c chosen) bool { return c.topic == t.Topic }) {
			v.Topics = append(v.Topics, changeRow{Name: t.Topic, Done: "deleted", DryRun: true})
		}
	}
	if len(input) == 0 {
		return p, resetView{}, &problem{what: fmt.Sprintf("group %q does not tell what the application reads", name), next: "name it: --topic TOPIC", kind: kindNotFound}
	}
	if v.Offsets, err = choose(ctx, c, name, input); err == nil {
		err = w.target.placeAll(ctx, c, v.Offsets, true)
	}
	if err != nil {
		return p, resetView{}, err
	}
	return p, v, v.Offsets.errs()
}

func runningApplication(p application) error {
	next := "stop all of its instances and try again; 'troupe streams describe " + p.Group + "' lists them"
	if p.Type == "classic" {
		next += ", and --force puts out those that have stopped without leaving"
	}
	return &problem{what: fmt.Sprintf("application %q is running", p.Group), why: "it would go on with what it remembers", next: next}
}

// putOut has the members of a classic group leave it. It cannot tell whether they have stopped.
func putOut(ctx context.Context, c *client, g groupInfo) error {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = g.Group
	for _, m := range g.Members {
		req.Members = append(req.Members, kmsg.LeaveGroupRequestMember{MemberID: m.Member})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
