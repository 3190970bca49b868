package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// SeekTarget is where to move: a bound, or so many offsets from where the group stands.
type SeekTarget struct {
	Bound
	shift bool // n is relative to the committed offset
	like  *otherGroup
}

// otherGroup is what another group has committed.
type otherGroup struct {
	name      string
	committed kadm.OffsetResponses
}

// ParseSeekTarget reads earliest, latest, an offset, a shift (+5, -5), or a time (-1h, 2026-05-01T10:00:00Z).
func ParseSeekTarget(s string, now time.Time) (SeekTarget, error) {
	if t, ok := strings.CutPrefix(s, "@"); ok {
		at, err := parseTime(t, now)
		return SeekTarget{Bound: at}, badTarget(s, err)
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		if s[0] == '+' || s[0] == '-' {
			return SeekTarget{Bound: Bound{N: n}, shift: true}, nil
		}
		return SeekTarget{Bound: Bound{Kind: BoundOffset, N: n}}, nil
	}
	if at, err := parseOffset(s); err == nil && at.Kind != BoundOpen {
		return SeekTarget{Bound: at}, nil
	}
	if strings.HasPrefix(s, "+") {
		return SeekTarget{}, badTarget(s, errors.New("in the future"))
	}
	at, err := parseTime(s, now)
	return SeekTarget{Bound: at}, badTarget(s, err)
}

func badTarget(s string, err error) error {
	if err == nil {
		return nil
	}
	return problem.Usage("--to earliest, latest, 1234, -10, -1h or 2026-05-01T10:00:00Z", "%q is not a valid seek target", s)
}

// placeAll moves the rows to the target, and commits nothing.
func (t SeekTarget) placeAll(ctx context.Context, c *Client, rows OffsetChanges, dry bool) (err error) {
	var at kadm.ListedOffsets
	if t.Kind == BoundTime {
		topics := kadm.TopicsSet{}
		for _, r := range rows {
			topics.Add(r.Topic)
		}
		if at, err = c.Admin.ListOffsetsAfterMilli(ctx, t.timestamp(), topics.Topics()...); err != nil {
			return problem.ShardError(err)
		}
	}
	for i := range rows {
		rows[i].DryRun = dry
		t.place(&rows[i], at)
	}
	return nil
}

// place moves r to the target; at has the offsets of the target's time.
func (t SeekTarget) place(r *OffsetChange, at kadm.ListedOffsets) {
	switch {
	case r.Error != "":
	case t.like != nil:
		t.like.place(r)
	case t.shift && r.Before == nil:
		r.fail("there is no committed offset to shift")
	case t.shift:
		r.to(*r.Before + t.N)
	case t.Kind == BoundEnd:
		r.to(r.end)
	case t.Kind == BoundOffset:
		r.to(t.N)
	case t.Kind == BoundTime:
		if offset := offsetIn(at, r.Topic, r.Partition); offset >= 0 { // for a time behind all records the client library gives the end
			r.to(offset)
		} else {
			r.fail(missingIn(at, r.Topic, r.Partition))
		}
	default:
		r.to(r.start)
	}
}

// place moves r to where the other group stands.
func (o *otherGroup) place(r *OffsetChange) {
	there, ok := o.committed.Lookup(r.Topic, r.Partition)
	if !ok || there.At < 0 {
		r.fail(fmt.Sprintf("group %q has committed nothing there", o.name))
		return
	}
	r.to(there.At)
}

// lookOther asks what another group has committed, and narrows the choice of partitions to those.
func lookOther(ctx context.Context, c *Client, name string, selected []Selection) (*otherGroup, []Selection, error) {
	committed, err := c.Admin.FetchOffsets(ctx, name)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil, problem.NoGroups(fmt.Errorf("group %q: %w", name, err))
	}
	var narrowed []Selection
	for _, o := range committed.Sorted() {
		if o.At >= 0 && Selects(selected, o.Topic, o.Partition) {
			narrowed = append(narrowed, Selection{o.Topic, []int32{o.Partition}})
		}
	}
	if len(narrowed) == 0 {
		if _, err := c.GroupInfo(ctx, name); err != nil {
			return nil, nil, err
		}
		return nil, nil, &problem.Error{What: fmt.Sprintf("group %q has committed nothing there", name), Next: "troupe group describe " + name, Kind: problem.NotFound}
	}
	return &otherGroup{name, committed}, narrowed, nil
}

// LikeGroup is the target at which another consumer group has committed. Only PlanSeek takes it.
func LikeGroup(name string) SeekTarget { return SeekTarget{like: &otherGroup{name: name}} }

// SeekPlan is a planned offset reset of one group.
type SeekPlan struct {
	Group   GroupInfo
	Offsets OffsetChanges
}

// Err says why the plan, or a part of it, cannot be applied.
func (p *SeekPlan) Err() error {
	if !p.Group.Idle() {
		return busyGroup(p.Group)
	}
	return p.Offsets.Err()
}

// PlanSeek plans an offset reset of the selected partitions, or of all with a committed offset. A new group needs a
// selection. An error that comes with a plan is about topics that the plan leaves out.
func (c *Client) PlanSeek(ctx context.Context, name string, target SeekTarget, selected []Selection,
) (_ *SeekPlan, err error) {
	if target.like != nil {
		if target.like, selected, err = lookOther(ctx, c, target.like.name, selected); err != nil {
			return nil, err
		}
	}
	g, err := c.GroupInfo(ctx, name)
	if err != nil && !(errors.Is(err, kerr.GroupIDNotFound) && len(selected) > 0) {
		return nil, err
	}
	g.Group = name
	rows, bad := choose(ctx, c, name, selected)
	if len(rows) == 0 {
		if bad == nil {
			bad = &problem.Error{What: fmt.Sprintf("group %q has committed nothing", name), Next: "name the partitions: --topic TOPIC[:P,P...]", Kind: problem.NotFound}
		}
		return nil, bad
	}
	if err := target.placeAll(ctx, c, rows, true); err != nil {
		return nil, err
	}
	return &SeekPlan{g, rows}, bad
}

// Seek commits the offsets of a plan. The group must have no members.
func (c *Client) Seek(ctx context.Context, plan *SeekPlan) (OffsetChanges, error) {
	if !plan.Group.Idle() {
		return nil, busyGroup(plan.Group)
	}
	rows := slices.Clone(plan.Offsets)
	for i := range rows {
		rows[i].DryRun = false
	}
	if err := commitMoves(ctx, c, plan.Group, rows); err != nil {
		return nil, err
	}
	return rows, rows.Err()
}
