package migrate

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Verify lets a running copy catch up for verifyWait, and for at least verifySyncs synchronizations.
const verifyWait, verifySyncs = 20 * time.Second, 4

// Verify compares everything that the source had at the call. It returns the report with an error if anything differs.
// progress may be nil.
func (m *Migration) Verify(ctx context.Context, progress func(done, total int64)) (*Report, error) {
	if err := m.started(); err != nil {
		return nil, err
	}
	syncs := map[int64]bool{}
	c, err := m.await(ctx, func(c comparison, waited time.Duration) bool {
		var h heartbeat
		m.link.Store().Get(keyHeartbeat, &h)
		syncs[h.Synced.UnixMilli()] = true
		return c.Running && (waited < verifyWait || len(syncs) <= verifySyncs)
	})
	if err != nil {
		return nil, err
	}
	records, err := m.link.Verify(ctx, link.VerifyOptions{Progress: progress})
	if err != nil {
		return nil, err
	}
	out := &Report{m.clusters, m.report(c.all, records, m.access(ctx, nil)).Consistent()}
	return out, unhealthy("the clusters differ", out.Items.Differences())
}

// Cutover moves topics or applications to the target. The migration sets Accept, Copy and Check of the move.
func (m *Migration) Cutover(ctx context.Context, move link.Move) (*link.Outcome, error) {
	move.Check = func(ctx context.Context, out link.Outcome) link.Items {
		return slices.Concat(m.access(ctx, &out), m.sourceLimits(ctx), m.hiddenRules(ctx))
	}
	return m.move(ctx, "cutover", move, m.link.Cutover)
}

// Rollback moves topics or applications back to the source.
func (m *Migration) Rollback(ctx context.Context, move link.Move) (*link.Outcome, error) {
	move.Check = m.accessAfterRollback
	return m.move(ctx, "rollback", move, m.link.Rollback)
}

// lastCopyTime bounds what a failover still takes from a source that responds in part.
const lastCopyTime = 15 * time.Second

// Failover promotes topics without verifying them.
func (m *Migration) Failover(ctx context.Context, move link.Move) (*link.Outcome, error) {
	if len(move.Applications) > 0 {
		return nil, problem.Usage("--topics, or all topics", "a failover cannot find the topics of an application")
	}
	return m.move(ctx, "failover", move, func(ctx context.Context, move link.Move) (link.Outcome, error) {
		var known link.Items
		if m.config.Source != nil && !move.DryRun {
			last, cancel := context.WithTimeout(ctx, lastCopyTime)
			defer cancel()
			// The outcome says where the copies end.
			_, _ = m.link.Copier(link.CopyOptions{}).CatchUp(last, syncInterval)
			known, _ = m.link.Sync(last, link.Scope{Topics: move.Topics})
		}
		if stored := new(Status); known == nil && m.link.Store().Get(keyStatus, stored) {
			known = stored.Items
		}
		out, err := m.link.Failover(ctx, move)
		known = slices.DeleteFunc(known.Differences(), func(i link.Item) bool { return i.Kind == link.KindCluster })
		out.Items = append(out.Items, known.Accepting(func(link.Item) bool { return true })...)
		return out, err
	})
}

func (m *Migration) move(ctx context.Context, name string, move link.Move,
	run func(context.Context, link.Move) (link.Outcome, error),
) (*link.Outcome, error) {
	if err := m.started(); err != nil {
		return nil, err
	}
	move.Accept, move.Copy = m.accept, link.CopyOptions{BytesPerSecond: m.options.Throttle}
	out, err := run(ctx, move)
	invariant.Check(!move.DryRun || !out.Moved, "a dry run of a %s has moved topics", name)
	switch {
	case err != nil && !out.Moved:
		return nil, explain(err)
	case err != nil:
		return &out, err
	case out.Moved:
		return &out, unhealthy("the "+name+" is done, but needs attention", out.Items.Differences())
	}
	return &out, unhealthy("the "+name+" is not complete", out.Items.Differences())
}
