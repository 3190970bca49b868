package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/replay"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// rollbackStage is what one call of Rollback has established. A repeated call starts over.
type rollbackStage uint8

const (
	stageChecking     rollbackStage = iota // the source is unchanged
	stageChecked                           // no difference prevents the rollback
	stageFrozen                            // the target takes no writes, and has no open transaction
	stageSourceClosed                      // only if exact: the source takes no writes either
	stageReturned                          // the source has all records, settings and group offsets
)

// rollback is one call of Rollback.
type rollback struct {
	*Link
	Move
	// Invariant: it only advances, and a dry run stays at stageChecking.
	stage  rollbackStage
	exact  bool     // the source is a troupe cluster, and takes the target's batches with their offsets
	topics []string // that return
	groups []string // that return in all topics
	notes  Items

	view      *view
	pairs     []*pair
	state     activity       // of the target
	positions map[string]any // the records of the returned groups
	out       Outcome

	withinLimits map[Partition]int64 // the offsets up to which checkLimits has read
}

// Rollback returns topics to the source, with the records and group offsets written since their cutover. It makes them
// read-only on the target first. It can be repeated. Topics must have the same names on both clusters.
//
// A troupe source is truncated to the common point and gets the target's batches, and the target then follows it
// again. Any other source gets the committed records appended, so its offsets can differ from the target's.
func (l *Link) Rollback(ctx context.Context, m Move) (Outcome, error) {
	out, err := l.rollbackOnce(ctx, m)
	// The request of an interrupted rollback can create a topic after this one has listed them. Starting over checks
	// that topic like any other.
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return l.rollbackOnce(ctx, m)
	}
	return out, err
}

func (l *Link) rollbackOnce(ctx context.Context, m Move) (_ Outcome, err error) {
	r := &rollback{Link: l, Move: m, out: newOutcome(), withinLimits: map[Partition]int64{}}
	if l.Source == nil {
		return r.out, ErrNoSource
	}
	r.exact, err = Supported(ctx, l.Source)
	if err != nil {
		return r.out, err
	}
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return r.out, err
	}
	defer unlock()
	if err = r.choose(ctx); err == nil {
		r.notes = append(r.notes, r.notReturned(ctx)...)
		err = m.until(ctx, &r.out, func() error { return r.check(ctx) })
	}
	if err != nil || m.DryRun || len(r.out.Items.Differences()) > 0 {
		return r.out, err
	}
	r.stage = stageChecked
	if err = r.freeze(ctx); err != nil {
		return r.out, err
	}
	r.stage = stageFrozen
	for _, step := range []func(context.Context) (Items, error){r.returnRecords, r.returnLimits, r.returnPositions} {
		items, err := step(ctx)
		// No difference in records is accepted here, because the target would then drop or overwrite them.
		r.out.report(Move{}, r.out.Items, items)
		if err != nil || len(r.out.Items.Differences()) > 0 {
			return r.out, cmp.Or(context.Cause(ctx), err)
		}
	}
	r.stage = stageReturned
	err = r.finish(ctx)
	r.out.Moved = err == nil
	return r.out, err
}

// require asserts that the rollback may take a step that changes a cluster.
func (r *rollback) require(ctx context.Context, stage rollbackStage, step string) {
	r.store.requireLease(ctx, step)
	invariant.Check(r.stage >= stage && !r.DryRun, "%s in rollback stage %d, before %d (dry run: %v)",
		step, r.stage, stage, r.DryRun)
	differences := r.out.Items.Differences()
	invariant.Check(len(differences) == 0, "%s despite %v", step, differences)
}

// observe reads the topics again, and the target's activity.
func (r *rollback) observe(ctx context.Context) (err error) {
	r.view, err = r.survey(ctx, Scope{Topics: append([]string{}, r.topics...)}, true)
	if err != nil {
		return err
	}
	r.pairs = nil
	for _, name := range r.topics {
		p := cmp.Or(r.view.pairs[name], &pair{name: name, remote: name, target: r.view.target.Topics[name]})
		if p.target == nil || p.relation == clashing {
			return fmt.Errorf("topic %s was just created or deleted; repeat the rollback", name)
		}
		r.pairs = append(r.pairs, p)
	}
	r.state, err = observeActivity(ctx, r.target, targets(r.pairs), r.groups, func(string) bool { return true })
	r.out.Topics, r.out.Groups = namesOf(r.pairs), append([]string{}, collect.SortedKeys(r.state.groups)...)
	return err
}

// check finds what prevents the rollback, before anything is changed.
func (r *rollback) check(ctx context.Context) error {
	if err := r.observe(ctx); err != nil {
		return err
	}
	if err := r.thaw(ctx); err != nil {
		return err
	}
	before := r.state
	topics, err := r.checkTopics(ctx)
	if err != nil {
		return err
	}
	_, groups, err := r.returning(ctx)
	if err != nil {
		return err
	}
	exposed, err := r.secrecy(ctx)
	if err != nil {
		return err
	}
	checked := append(exposed, r.checked(ctx, r.out)...)
	if len(before.busy.Accepting(r.Accept).Differences()) == 0 {
		sleep.For(ctx, r.Still-time.Since(before.time))
	}
	err = r.observe(ctx)
	r.out.report(r.Move, r.notes, topics, groups, checked, r.running(r.state.since(before, r.target.Name)))
	return err
}

func (r *rollback) checkTopics(ctx context.Context) (out Items, _ error) {
	source, err := r.source.Metadata(ctx, append([]string{}, r.topics...))
	if err != nil {
		return nil, err
	}
	var existing []*pair
	for _, p := range r.pairs {
		switch t := source.Topics[p.name]; {
		case p.err() != nil:
			return nil, fmt.Errorf("topic %s: %w", p.name, p.err())
		case p.source == nil || t == nil:
			out = append(out, p.item().with(Changed, "it is created on the source, with the target's settings"))
			if err := r.createOnSource(ctx, p, true); err != nil {
				return nil, err
			}
		case idText(p.target.ID) != p.transfer.TargetID:
			return nil, fmt.Errorf("topic %s: %s", p.name, recreatedOnTarget)
		case t.Denies(kmsg.ACLOperationWrite):
			out = append(out, p.item().with(Failed, "no WRITE permission on the source"))
		default:
			if err := r.checkLimits(ctx, p, "source"); err != nil {
				return nil, err
			}
			existing, out = append(existing, p), append(out, r.sourceSettings(p).items(true, nil)...)
		}
	}
	lanes := r.lanes(ctx, existing)
	found := collect.Parallel(lanes, func(n *lane) Items { return r.checkLane(ctx, n) })
	return append(out, slices.Concat(found...)...), nil
}

func (r *rollback) checkLane(ctx context.Context, n *lane) Items {
	if n.pair.transfer.Returned {
		return nil
	}
	state, err := r.replayOf(ctx, n)
	if err != nil {
		return Items{n.problem(err)}
	}
	return slices.Concat(r.expired(n, state.Common), r.endangered(n, state.Common), r.onlyInSourceLog(n, state))
}

// onlyInSourceLog reports the source's records that the target lacks.
func (r *rollback) onlyInSourceLog(n *lane, state replay.Progress) Items {
	switch {
	case r.exact && !state.Truncated && state.Common < n.Source.End:
		return Items{n.item(Changed, "offsets %d to %d of the source are not on the target, and are set aside "+
			"(troupe cluster set-aside)", state.Common, n.Source.End-1)}
	case !r.exact && state.Common < state.Base:
		return Items{n.item(Failed, "offsets %d to %d of the source are not on the target; they would stay before the "+
			"returned records, and groups that have read on would skip them", state.Common, state.Base-1)}
	case !r.exact && n.Source.Start < min(n.Target.Start, state.Common):
		return Items{n.item(LeftOut, "offsets %d to %d were deleted on the target, but stay on the source",
			n.Source.Start, min(n.Target.Start, state.Common)-1)}
	}
	return nil
}

// freeze makes the topics read-only on the target, and prepares them on the source.
func (r *rollback) freeze(ctx context.Context) error {
	r.require(ctx, stageChecked, "freezing the target")
	records, marks := map[string]any{}, map[string]string{}
	for _, p := range r.pairs {
		if p.source == nil {
			p.transfer = Transfer{Time: time.Now().UTC(), TargetID: idText(p.target.ID)}
		}
		p.transfer.Phase = RollingBack
		records[keyTopic+p.name] = p.transfer
	}
	if err := r.store.commit(ctx, records); err != nil {
		return err
	}
	for _, p := range r.pairs {
		if err := r.prepareSource(ctx, p); err != nil {
			return err
		}
		marks[p.name] = mark(r.Alias, p.source)
	}
	if err := r.target.SetMarks(ctx, marks); err != nil {
		return err
	}
	sleep.For(ctx, pollInterval) // for writes that a leader has just accepted; finish detects any that take longer
	if err := r.observe(ctx); err != nil {
		return err
	}
	for _, i := range r.state.busy {
		if i.Kind == KindRecords {
			return errors.Join(fmt.Errorf("%s; repeat the rollback", i), r.thaw(ctx))
		}
	}
	return nil
}

// thaw reopens frozen topics that have an open transaction, because a mirror topic holds back its marker.
func (r *rollback) thaw(ctx context.Context) error {
	marks := map[string]string{}
	for at, b := range r.state.ends {
		if p := r.view.pairs[at.Topic]; b.Stable < b.End && p != nil && p.phase() == RollingBack && p.marked(r.Alias) {
			marks[p.name] = ""
		}
	}
	if len(marks) == 0 || r.DryRun {
		return nil
	}
	return r.target.SetMarks(ctx, marks)
}

// finish hands the topics to the source. A copy that is identical to its source follows it again.
func (r *rollback) finish(ctx context.Context) error {
	r.require(ctx, stageReturned, "handing topics to the source")
	records, marks := r.positions, map[string]string{}
	ends := r.target.Bounds(ctx, targets(r.pairs))
	for p, b := range ends {
		if b.Err != nil || b.End != r.state.ends[p].End {
			return fmt.Errorf("partition %d of topic %s has changed on the target; repeat the rollback", p.Partition,
				p.Topic)
		}
	}
	for _, p := range r.pairs {
		p.transfer.Returned = true
		records[keyTopic+p.name], marks[p.name] = p.transfer, ""
	}
	err := r.store.commit(ctx, records)
	if err == nil && r.exact {
		err = r.source.SetMarks(ctx, marks)
	}
	if err != nil {
		return err
	}
	for _, p := range r.pairs {
		written := !p.original()
		for i := range int32(len(p.target.Leaders)) {
			var state replay.Progress
			r.store.Get(partitionKey(keyRollback, Partition{Topic: p.name, Partition: i}), &state)
			written = written || state.Common != ends[Partition{Topic: p.name, Partition: i}].End
		}
		p.transfer.Phase = RolledBack
		records[keyTopic+p.name] = p.transfer
		if r.exact || !written {
			records[keyTopic+p.name] = nil
		}
	}
	for _, name := range r.groups {
		records[keyMoved+name] = nil
	}
	return r.store.commit(ctx, records)
}
