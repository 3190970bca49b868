package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

// Move describes a cutover or a rollback. Without Topics and Applications, it moves everything.
type Move struct {
	// Topics are names on the source. All groups that read them move too.
	Topics []string
	// Applications are group IDs. Each moves with its Kafka Streams internal topics and the topics that its
	// transactions write. The topics that it only reads stay mirrored.
	Applications []string
	// Wait is how long to wait for the copy and for applications to stop.
	Wait time.Duration
	// Still is how long end offsets and group offsets must not change.
	Still time.Duration
	// Accept, unless nil, selects differences that do not prevent the move.
	Accept func(Item) bool
	// DryRun copies and verifies, but moves nothing. It lists running applications without waiting for them.
	DryRun bool
	// Copy configures the cutover's copier. With NoCopy, the cutover only waits for other processes to copy.
	Copy   CopyOptions
	NoCopy bool
	// Waiting and Verifying, unless nil, are told what the move waits for, and of its progress.
	Waiting   func(Items)
	Verifying func(done, total int64)
	// Check, unless nil, adds items about the topics and groups that would move. Differences prevent the move.
	Check func(context.Context, Outcome) Items
}

func (m Move) checked(ctx context.Context, out Outcome) Items {
	if m.Check == nil {
		return nil
	}
	return m.Check(ctx, out)
}

func (m Move) all() bool { return len(m.Topics)+len(m.Applications) == 0 }

// Outcome is the result of a Move.
type Outcome struct {
	Moved    bool     `json:"moved" doc:"whether applications can start on the other cluster"`
	Topics   []string `json:"topics"`
	Groups   []string `json:"groups"`
	Mirrored []string `json:"mirrored" doc:"topics that the groups read, whose producers stay on the source"`
	Items    Items    `json:"items" doc:"everything that is not simply copied"`
}

func newOutcome() Outcome { return Outcome{false, []string{}, []string{}, []string{}, Items{}} }

func (o *Outcome) report(m Move, lists ...Items) {
	o.Items = slices.Concat(lists...).Accepting(m.Accept).In(Changed, LeftOut, Pending, Failed).Sorted()
}

// ErrNotFound means that a Move names something that does not exist.
var ErrNotFound = errors.New("not found")

// pollInterval is the pause before the clusters are observed again.
const pollInterval = 100 * time.Millisecond

// until repeats an attempt while it leaves pending items, up to the move's deadline. It tries at least twice, because
// the first attempt may only create topics.
func (m Move) until(ctx context.Context, out *Outcome, attempt func() error) error {
	deadline := time.Now().Add(m.Wait)
	for n := 1; ; n++ {
		err, late := attempt(), n > 1 && time.Now().After(deadline)
		if err != nil && (late || !clusterapi.Transient(err)) {
			return err
		}
		if err == nil && (late || len(out.Items.In(Pending)) == 0 || len(out.Items.In(Failed)) > 0) {
			return nil
		}
		if err == nil && m.Waiting != nil {
			m.Waiting(out.Items.In(Pending))
		}
		if !sleep.For(ctx, pollInterval) {
			return context.Cause(ctx)
		}
	}
}

// cutover is one call of Cutover.
type cutover struct {
	*Link
	Move
	scope  Scope
	copier *Copier
	// pairs are to be promoted. Invariant: each has a target topic, and none is in or after a rollback.
	pairs  []*pair
	needed []string // topics that do not move, but must be complete
	out    Outcome
}

// Cutover makes topics writable on the target, once their applications have stopped and everything is copied and
// verified. If a difference remains, it promotes nothing and Outcome.Moved is false. It can be repeated.
func (l *Link) Cutover(ctx context.Context, m Move) (_ Outcome, err error) {
	c := &cutover{Link: l, Move: m, copier: l.Copier(m.Copy), out: newOutcome()}
	if err = l.Bind(ctx); err != nil {
		return c.out, err
	}
	c.scope, err = l.cutoverScope(ctx, m)
	if err != nil {
		return c.out, err
	}
	c.scope.recommit = true
	// The bulk is verified without the lease, so that other groups keep following.
	if _, err = l.Verify(ctx, VerifyOptions{c.scope.Topics, true, m.Verifying}); err != nil {
		return c.out, err
	}
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return c.out, err
	}
	defer unlock()
	err = m.until(ctx, &c.out, func() error { return c.attempt(ctx) })
	if err != nil || m.DryRun || len(c.out.Items.Differences()) > 0 {
		return c.out, err
	}
	aborted, err := l.promote(ctx, c.pairs, m.Applications, false)
	if err != nil {
		return c.out, err
	}
	c.out.Moved = true
	_, late, err := l.Progress(ctx, c.out.Topics, false)
	c.out.report(m, c.out.Items, aborted, late)
	return c.out, err
}

func (l *Link) cutoverScope(ctx context.Context, m Move) (Scope, error) {
	if m.all() {
		return Scope{}, nil
	}
	v, err := l.survey(ctx, Scope{}, false)
	if err != nil {
		return Scope{}, err
	}
	groups, err := l.source.Groups(ctx, nil, func(string) bool { return false })
	if err != nil {
		return Scope{}, err
	}
	for _, name := range m.Applications {
		if (groups[name] == nil || !l.wantsGroup(name)) && !l.store.has(keyMoved+name) {
			return Scope{}, fmt.Errorf("group %s: %w among the copied groups", name, ErrNotFound)
		}
	}
	for _, name := range m.Topics {
		if p := v.pairs[name]; p == nil || p.relation == excluded {
			return Scope{}, fmt.Errorf("topic %s: %w among the copied topics", name, ErrNotFound)
		}
	}
	pairs := slices.DeleteFunc(v.in(missing, following, clashing, orphaned, transferred),
		func(p *pair) bool { return p.source == nil })
	outputs, err := l.source.Outputs(ctx, m.Applications, sources(pairs))
	return Scope{Topics: append([]string{}, collect.Union(m.Topics, outputs)...), Groups: m.Applications}, err
}

// observe returns the source's activity in what has not moved yet.
func (c *cutover) observe(ctx context.Context) (activity, error) {
	v, err := c.survey(ctx, c.scope, false)
	if err != nil {
		return activity{}, err
	}
	a, err := observeActivity(ctx, c.source, sources(v.in(following)), c.Applications, c.wantsGroup)
	if c.all() && !c.ReadACLs && !v.excludesApplications() && len(a.ends) > 0 {
		a.busy = append(a.busy, a.others...)
	}
	c.pairs, c.out.Groups, c.out.Mirrored = nil, append([]string{}, collect.SortedKeys(a.groups)...), []string{}
	for _, p := range v.in(following, orphaned, transferred) {
		if phase := p.phase(); phase == RollingBack || phase == RolledBack || p.target == nil && !c.all() {
			a.busy = append(a.busy, p.item().with(Failed, "%s", p.transferItem().Reason))
		} else if p.target != nil {
			c.pairs = append(c.pairs, p)
		}
	}
	for _, g := range a.groups {
		for name := range g.Topics {
			if p := v.pairs[name]; p != nil && p.relation == following && !c.scope.hasTopic(name) {
				c.out.Mirrored = collect.Union(c.out.Mirrored, []string{name})
			}
		}
	}
	c.out.Topics, a.busy = namesOf(c.pairs), append(a.busy, c.dependOnSchemas(v)...)
	return a, err
}

// attempt copies, synchronizes and verifies between two observations of the source. If they are equal, the target
// has everything.
func (c *cutover) attempt(ctx context.Context) error {
	before, err := c.observe(ctx)
	if err != nil {
		return err
	}
	topics := append([]string{}, collect.Union(c.out.Topics, c.out.Mirrored, c.needed)...)
	var copied Items
	if !c.NoCopy {
		c.copier.Only = func(p Partition) bool { _, ok := slices.BinarySearch(topics, p.Topic); return ok }
		if copied, err = c.copier.CatchUp(ctx, 2*time.Second); err != nil {
			return err
		}
	}
	c.scope.readers = c.out.Groups
	synced, err := c.Sync(ctx, c.scope)
	if err != nil {
		return err
	}
	c.scope.recommit = false
	synced = slices.DeleteFunc(synced, func(i Item) bool { return i.Reason == unfinishedCutover })
	progress, inspected, err := c.Progress(ctx, topics, c.NoCopy)
	if err != nil {
		return err
	}
	verified, err := c.Verify(ctx, VerifyOptions{topics, true, c.Verifying}) // after Progress, so that it covers that
	if err != nil {
		return err
	}
	c.out.report(c.Move, copied, synced, inspected, verified, c.lagging(progress, before), c.checked(ctx, c.out))
	after, err := c.observe(ctx)
	if err == nil && len(c.out.Items.Differences()) == 0 && time.Since(before.time) < c.Still &&
		len(after.since(before, c.source.Name).Accepting(c.Accept).Differences()) == 0 {
		sleep.For(ctx, c.Still-time.Since(before.time))
		after, err = c.observe(ctx)
	}
	for _, name := range c.out.Topics {
		if _, ok := slices.BinarySearch(topics, name); !ok {
			c.out.Items = append(c.out.Items, item(KindTopic, name).with(Pending, "it was just created on the target"))
		}
	}
	c.out.report(c.Move, c.out.Items, c.running(after.since(before, c.source.Name)))
	return cmp.Or(context.Cause(ctx), err)
}

// running keeps a dry run from waiting for applications.
func (m Move) running(items Items) Items {
	for n, i := range items {
		if m.DryRun && i.State == Pending && !i.Unknown {
			items[n] = i.with(Changed, "to stop first: %s", i.Reason)
		}
	}
	return items
}

// lagging reports the partitions whose copies end before the observed offsets.
func (c *cutover) lagging(progress []PartitionProgress, observed activity) (out Items) {
	for _, p := range progress {
		if b := observed.ends[p.Partition]; p.Phase == Following && p.Copied < b.End {
			out = append(out, p.NotCopied(b.End))
		} else if p.Lag() > 0 && slices.Contains(c.needed, p.Topic) {
			out = append(out, p.NotCopied(p.End))
		}
	}
	return out
}
