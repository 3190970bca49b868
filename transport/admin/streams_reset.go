package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams/reset"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// StreamsResetPlan is what streams reset did, or would do.
type StreamsResetPlan struct {
	Offsets OffsetChanges `json:"offsets"`
	Topics  Changes       `json:"internal_topics"`

	of      Application
	refusal error
}

// StreamsResetOptions says where to move the input topics, which they are (default: all), and which internal topics to keep.
type StreamsResetOptions struct {
	Target SeekTarget
	Input  []Selection
	Keep   []string
	Force  bool // remove the members of a classic group
}

// PlanStreamsReset returns the offsets to commit and the internal topics to delete. A plan that comes with an
// error cannot be applied.
func (c *Client) PlanStreamsReset(ctx context.Context, name string, w StreamsResetOptions) (StreamsResetPlan, error) {
	p, v, err := planReset(ctx, c, name, w)
	if err == nil && !p.Idle() && !(w.Force && p.Type == "classic") {
		err = runningApplication(p)
	}
	v.refusal = err
	return v, err
}

// StreamsReset applies a plan, and marks its rows as done.
func (c *Client) StreamsReset(ctx context.Context, v StreamsResetPlan) error {
	p, err := v.of, v.refusal
	plan := reset.Plan{Application: p.Group, Offsets: v.Offsets.offsets()}
	for _, t := range v.Topics {
		plan.Internal = append(plan.Internal, t.Name)
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if err == nil && !p.Idle() {
		err = putOut(ctx, c, p.GroupInfo)
	}
	if err == nil {
		err = plan.Do(ctx, c.Admin)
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
func planReset(ctx context.Context, c *Client, name string, w StreamsResetOptions) (p Application, v StreamsResetPlan, err error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	if p, err = lookApplication(ctx, c, name); err != nil {
		return p, v, err
	}
	for _, topic := range w.Keep {
		if !p.owns(topic) {
			return p, v, &problem.Error{What: fmt.Sprintf("%q is not an internal topic of %s", topic, name), Next: "troupe streams describe " + name, Kind: problem.NotFound}
		}
	}
	topology, err := topologyOf(ctx, c, p)
	if err != nil {
		return p, v, err
	}
	input := w.Input
	for _, part := range topology.Parts {
		for _, topic := range part.Reads {
			if len(w.Input) == 0 && !p.owns(topic) && !p.repartitions(topic) {
				input = append(input, Selection{Topic: topic})
			}
		}
	}
	v = StreamsResetPlan{Offsets: OffsetChanges{}, Topics: Changes{}, of: p}
	for _, t := range p.Internal {
		if !slices.Contains(w.Keep, t.Topic) && !slices.ContainsFunc(input, func(c Selection) bool { return c.Topic == t.Topic }) {
			v.Topics = append(v.Topics, Change{Name: t.Topic, Done: "deleted", DryRun: true})
		}
	}
	if len(input) == 0 {
		return p, StreamsResetPlan{}, &problem.Error{What: fmt.Sprintf("group %q does not report the application's input topics", name), Next: "name it: --topic TOPIC", Kind: problem.NotFound}
	}
	if v.Offsets, err = choose(ctx, c, name, input); err == nil {
		err = w.Target.placeAll(ctx, c, v.Offsets, true)
	}
	if err != nil {
		return p, StreamsResetPlan{}, err
	}
	return p, v, v.Offsets.Err()
}

func runningApplication(p Application) error {
	next := "stop all of its instances and try again; 'troupe streams describe " + p.Group + "' lists them"
	if p.Type == "classic" {
		next += ", and --force removes members that stopped without leaving"
	}
	return &problem.Error{What: fmt.Sprintf("application %q is running", p.Group), Why: "it would keep using its old state", Next: next}
}

// putOut has the members of a classic group leave it. It cannot tell whether they have stopped.
func putOut(ctx context.Context, c *Client, g GroupInfo) error {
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
