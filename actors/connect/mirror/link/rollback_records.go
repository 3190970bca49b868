package link

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/replay"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

// replayOf returns the stored progress of a partition's rollback, or that of one that begins now.
func (r *rollback) replayOf(ctx context.Context, n *lane) (state replay.Progress, err error) {
	if n.Err != nil {
		return state, n.Err
	}
	id := idText(n.SourceLog.Topic.ID)
	if r.store.Get(partitionKey(keyRollback, n.SourceLog.Key()), &state) && state.SourceID == id {
		if state.Positions == nil {
			state.Positions = map[int64]int64{}
		}
		return state, nil
	}
	state = replay.Progress{
		SourceID: id, Base: n.Source.End, Offset: n.Source.End, Producer: -1, Positions: map[int64]int64{},
	}
	state.Common, err = n.commonEnd(ctx)
	state.From, state.To = state.Common, state.Common
	if r.exact && state.Common < state.Base && n.SourceLog.Topic.Compacts() {
		state.From = 0 // any replica may have removed older records that those after Common replace
	}
	return state, err
}

// returnRecords copies the records that were written since the cutover to the source.
func (r *rollback) returnRecords(ctx context.Context) (Items, error) {
	r.require(ctx, stageFrozen, "returning records")
	pairs := slices.DeleteFunc(slices.Clone(r.pairs), func(p *pair) bool { return p.transfer.Returned })
	if r.exact {
		return r.failBack(ctx, pairs)
	}
	lanes := slices.DeleteFunc(r.lanes(ctx, pairs), func(n *lane) bool { return n.TargetLog.Topic == nil })
	var keys sync.Mutex
	return slices.Concat(collect.Parallel(lanes, func(n *lane) Items {
		if items := r.checkLane(ctx, n).Accepting(r.Accept); len(items.Differences()) > 0 {
			return items
		}
		p := &replay.Replayer{Logs: &n.Logs, Keys: &keys}
		p.AcceptsForeign = func() bool { return r.Accept != nil && r.Accept(n.item(Failed, "")) }
		p.Save = func(ctx context.Context) error {
			return r.store.commit(ctx, map[string]any{partitionKey(keyRollback, n.SourceLog.Key()): p.Progress})
		}
		for _, g := range r.state.groups {
			if at, ok := g.Topics[n.pair.name][n.SourceLog.Partition]; ok {
				p.GroupOffsets = append(p.GroupOffsets, at.Offset)
			}
		}
		var err error
		p.Progress, err = r.replayOf(ctx, n)
		if err == nil {
			err = p.Run(ctx)
		}
		if err != nil {
			return Items{n.item(Failed, "%v", err)}
		}
		return n.replayNotes(p.Progress)
	})...), nil
}

// replayNotes are the differences that remain.
func (n *lane) replayNotes(p replay.Progress) (out Items) {
	i := item(KindRecords, n.pair.name)
	if p.Offset != n.Target.End || p.Base != p.Common {
		out = append(out, i.with(Changed, "the returned records have other offsets on the source; groups are "+
			"translated, but discard offsets stored elsewhere, such as the local state of Kafka Streams"))
	}
	if p.Common < n.Target.Start {
		out = append(out, n.item(Changed, "the target had deleted offsets %d to %d", p.Common, n.Target.Start-1))
	}
	if p.Sent > 0 && n.SourceLog.Topic.Settings.Value("message.timestamp.type") == "LogAppendTime" {
		out = append(out, i.with(Changed, "LogAppendTime gives the returned records new timestamps"))
	}
	if p.Foreign {
		out = append(out, n.item(Changed, "accepted: other producers wrote to the source during the rollback"))
	}
	return out
}

// failBack makes the source's topics mirrors of the target's, from the point where their logs diverge.
func (r *rollback) failBack(ctx context.Context, pairs []*pair) (out Items, _ error) {
	marks := map[string]string{}
	for _, p := range pairs {
		marks[p.name] = mark("rollback-"+r.Alias, p.target)
	}
	if err := r.source.SetMarks(ctx, marks); err != nil {
		return nil, err
	}
	r.stage = stageSourceClosed
	states := map[Partition]*replay.Progress{}
	for _, n := range r.lanes(ctx, pairs) {
		state, err := r.replayOf(ctx, n)
		if err != nil {
			return Items{n.problem(err)}, nil
		}
		states[n.SourceLog.Key()], out = &state, append(out, r.checkLane(ctx, n)...)
	}
	for again := true; ; again = false {
		if err := r.truncate(ctx, states); err != nil {
			return nil, err
		}
		differing, items, err := r.copyBack(ctx, pairs, states)
		if err != nil || len(differing) == 0 || !again {
			return append(out, items...), err
		}
		// A tombstone has expired on the target, or the source lost copied records. The log is replaced.
		for _, p := range differing {
			states[p].From, states[p].Truncated = 0, false
			out = append(out, item(KindRecords, p.Topic).with(Changed,
				"partition %d: the logs also differ before the cutover, so all of the source's was set aside",
				p.Partition))
		}
	}
}

// truncate truncates each partition of the source once, so that a repeated rollback keeps what it has copied.
func (r *rollback) truncate(ctx context.Context, states map[Partition]*replay.Progress) error {
	r.require(ctx, stageSourceClosed, "truncating the source")
	records, ends := map[string]any{}, map[string]map[int32]int64{}
	for p, state := range states {
		records[partitionKey(keyRollback, p)] = state
		if !state.Truncated {
			if ends[p.Topic] == nil {
				ends[p.Topic] = map[int32]int64{}
			}
			ends[p.Topic][p.Partition] = state.From
		}
	}
	if err := r.store.commit(ctx, records); err != nil {
		return err
	}
	for _, err := range collect.Parallel(collect.SortedKeys(ends), func(name string) error {
		return r.source.Wrap("truncating topic "+name, TruncateMirror(ctx, r.Source, name, ends[name]))
	}) {
		if err != nil {
			return err
		}
	}
	for _, state := range states {
		state.Truncated = true
	}
	return r.store.commit(ctx, records)
}

// copyBack copies and verifies the difference. It returns the partitions whose logs cannot be made equal by appending.
func (r *rollback) copyBack(ctx context.Context, pairs []*pair, states map[Partition]*replay.Progress,
) (differing []Partition, out Items, err error) {
	var reversed []*pair
	c := &Copier{route: route{r.target, r.source}}
	c.OnLoss = func(context.Context, Loss) error { return nil } // the target's retention applies to both
	c.pairs = func(ctx context.Context) ([]*pair, error) {
		v, err := r.survey(ctx, Scope{Topics: namesOf(pairs)}, true)
		reversed = nil
		if err != nil {
			return nil, err
		}
		for _, p := range pairs {
			now := v.pairs[p.name]
			if now == nil || now.source == nil || now.target == nil || now.source.ID != p.source.ID {
				return nil, clusterapi.ErrRecreated
			}
			reversed = append(reversed, &pair{p.name, p.name, now.target, now.source, Transfer{}, following})
		}
		return reversed, nil
	}
	var lanes []*lane
	for progressed := time.Now(); ; sleep.For(ctx, pollInterval) {
		before := c.Bytes()
		if out, err = c.CatchUp(ctx, time.Minute); err != nil {
			return nil, nil, err
		} else if c.Bytes() > before {
			progressed = time.Now()
		}
		lanes = c.lanes(ctx, reversed)
		behind := slices.ContainsFunc(lanes, func(n *lane) bool { return n.Err != nil || n.Target.End < n.Source.End })
		if !behind || len(out.In(Failed)) > 0 || time.Since(progressed) > clusterapi.RequestTimeout {
			break
		}
	}
	v := &logpair.Verifier{Report: r.Verifying}
	var checks []logpair.Check
	for _, n := range lanes {
		checks = append(checks, v.Plan(&n.Logs, states[n.TargetLog.Key()].From-1, logpair.NoCutover))
	}
	for i, err := range collect.Parallel(checks, func(c logpair.Check) error { return v.Compare(ctx, c) }) {
		switch n := lanes[i]; {
		case err != nil:
			out = append(out, n.item(Failed, "%v", err))
			if errors.As(err, new(logpair.Mismatch)) {
				differing = append(differing, n.TargetLog.Key())
			}
		case n.Target.End < n.Source.End:
			out = append(out, n.item(Failed, "offsets from %d are not copied back", n.Target.End))
		}
	}
	return differing, out, nil
}
