package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// promote opens copies to producers. It skips those that are open, and finishes an interrupted promotion.
func (l *Link) promote(ctx context.Context, pairs []*pair, applications []string, failover bool) (out Items, _ error) {
	moved := application{namesOf(pairs)}
	pairs = slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool { return p.phase() == CutOver })
	fresh := slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool { return p.phase() != Following })
	producers, err := l.target.Producers(ctx, targets(fresh))
	if err == nil && len(fresh) > 0 {
		err = l.reserve(ctx, producers)
	}
	if errors.Is(err, ErrUnsupported) {
		out = Items{item(KindCluster, "producer IDs").with(LeftOut, "restart all producers that move: %v", err)}
	} else if err != nil {
		return nil, err
	}
	if err := l.recordPromotion(ctx, fresh, failover); err != nil {
		return nil, err
	}
	records, marks := map[string]any{}, map[string]string{}
	for _, p := range pairs {
		invariant.Check(p.transfer.Phase != "" && p.transfer.Phase != RolledBack,
			"opening topic %s to producers in phase %q", p.remote, p.transfer.Phase)
		p.transfer.Phase, p.transfer.Returned = CutOver, false
		marks[p.remote] = ""
		records[keyTopic+p.name] = p.transfer
	}
	if err := l.target.SetMarks(ctx, marks); err != nil {
		return nil, err
	}
	aborted, err := abortMirrored(ctx, l.target, targets(pairs))
	if err != nil {
		return nil, err
	}
	for _, name := range applications {
		if !l.store.has(keyMoved + name) {
			records[keyMoved+name] = moved
		}
	}
	return append(out, aborted...), l.store.commit(ctx, records)
}

// recordPromotion stores the state of copies before producers can change it.
func (l *Link) recordPromotion(ctx context.Context, fresh []*pair, failover bool) error {
	topics := map[string]*clusterapi.Topic{}
	for _, p := range fresh {
		topics[p.remote] = p.target
	}
	if err := l.target.Describe(ctx, topics); err != nil {
		return err
	}
	ends, records := l.target.Bounds(ctx, targets(fresh)), map[string]any{}
	for _, p := range fresh {
		_, id, ours := parseMark(l.Alias, p.target)
		open := p.target.Err == nil && p.target.Settings.Value(record.MirrorSource) == ""
		if open && p.transfer.Phase == Promoting && p.transfer.TargetID == idText(p.target.ID) {
			continue // the request of an interrupted promotion took effect late; the state before it is stored
		} else if !ours {
			return fmt.Errorf("topic %s has just changed on the target; repeat the command", p.remote)
		}
		p.transfer = Transfer{Phase: Promoting, Time: time.Now().UTC(), SourceID: id, TargetID: idText(p.target.ID)}
		p.transfer.Failover, p.transfer.Settings = failover, map[string]string{}
		for _, s := range p.target.Settings {
			if s.Explicit() {
				p.transfer.Settings[s.Key] = s.Value
			}
		}
		for i := range int32(len(p.target.Leaders)) {
			b := ends[Partition{Topic: p.remote, Partition: i}]
			p.transfer.Ends = append(p.transfer.Ends, b.End)
			if b.Err != nil {
				return fmt.Errorf("topic %s, partition %d: %w", p.remote, i, b.Err)
			}
			records[partitionKey(keyRollback, Partition{Topic: p.name, Partition: i})] = nil
		}
		records[keyTopic+p.name] = p.transfer
	}
	return l.store.commit(ctx, records)
}

// Failover promotes topics as they are, without contacting the source. It aborts the source's open transactions, and
// gives each group its last known offsets, up to the end of the copy. It also reopens the topics of an unfinished
// rollback. Of m it uses Topics and DryRun.
func (l *Link) Failover(ctx context.Context, m Move) (Outcome, error) {
	out := newOutcome()
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return out, err
	}
	defer unlock()
	v, err := l.surveyTarget(ctx, Scope{Topics: m.Topics})
	if err != nil {
		return out, err
	}
	pairs := slices.DeleteFunc(v.in(following, transferred), func(p *pair) bool {
		if p.phase() == RolledBack {
			out.Items = append(out.Items, p.item().with(Failed, "it was rolled back, and has not been copied since"))
		}
		return p.phase() == RolledBack
	})
	out.Topics = namesOf(pairs)
	for _, name := range m.Topics {
		if !slices.Contains(out.Topics, name) {
			return out, fmt.Errorf("topic %s: %w among the copied topics", name, ErrNotFound)
		}
	}
	if m.DryRun {
		return out, nil
	}
	if err := l.lastPositions(ctx, v, &out); err != nil {
		return out, err
	}
	aborted, err := l.promote(ctx, pairs, nil, true)
	for _, p := range pairs {
		if p.transfer.Failover {
			aborted = append(aborted, item(KindRecords, p.name).with(Changed,
				"its partitions end at offsets %v; any later records of the source are missing", p.transfer.Ends))
		}
	}
	out.Moved = err == nil
	out.report(m, out.Items, aborted)
	return out, err
}

// lastPositions writes the positions that Sync last saw on the source.
func (l *Link) lastPositions(ctx context.Context, v *view, out *Outcome) error {
	recorded := l.recordedTopics()
	groups, err := l.target.Groups(ctx, collect.SortedKeys(recorded), func(name string) bool {
		return recorded[name] != nil
	})
	if err != nil {
		return err
	}
	ends := l.target.Bounds(ctx, targets(v.in(following)))
	var work []*groupTopic
	for _, key := range l.store.Names(keyPosition) {
		topic, name, _ := strings.Cut(key, "/")
		p, target := v.pairs[topic], groups[name]
		if p == nil || p.relation != following || !v.hasTopic(topic) || l.store.has(keyMoved+name) {
			continue
		}
		g := &groupTopic{group: target, pair: p}
		g.Record, g.Target, g.Active = l.positionRecord(p, name), target.Topics[p.remote], target.Active()
		for i := range int32(len(p.target.Leaders)) {
			b := ends[Partition{Topic: p.remote, Partition: i}]
			copied := clusterapi.Log{Cluster: l.target, Topic: p.target, Partition: i}
			g.Partitions = append(g.Partitions, &logpair.Logs{TargetLog: copied, Source: b, Target: b, Err: b.Err})
		}
		g.Source = g.Record.Source
		if target.Err != nil {
			return fmt.Errorf("group %s: %w", name, target.Err)
		}
		g.Decision = g.Decide()
		if g.Follow {
			work = append(work, g)
		}
	}
	err = l.writePositions(ctx, work, true)
	for _, g := range work {
		out.Groups = collect.Union(out.Groups, []string{g.group.Name})
		if g.State != Copied && g.State != Changed && err == nil {
			err = fmt.Errorf("group %s: %s", g.group.Name, g.Reason)
		} else if !maps.Equal(g.Want, g.Source) {
			out.Items = append(out.Items, item(KindGroup, g.group.Name).with(Changed,
				"topic %s: it was ahead of the copy, and resumes at its end", g.pair.name))
		}
	}
	return err
}

// CopyAgain forgets the cutover of topics that were since deleted on the target, so that they follow again, as after a
// rehearsal. Sync does not do so itself, because an application may have deleted them on purpose.
func (l *Link) CopyAgain(ctx context.Context) error {
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	names := collect.SortedKeys(l.store.Transfers())
	target, err := l.target.Metadata(ctx, append([]string{}, l.remotes(names)...))
	if err != nil {
		return err
	}
	exists := func(name string) bool { return target.Topics[l.Remote(name)] != nil }
	records := map[string]any{}
	for _, name := range slices.DeleteFunc(names, exists) {
		records[keyTopic+name] = nil
	}
	for _, name := range l.store.Names(keyMoved) {
		var moved application
		if l.store.Get(keyMoved+name, &moved) && !slices.ContainsFunc(moved.Topics, exists) {
			records[keyMoved+name] = nil
		}
	}
	return l.store.commit(ctx, records)
}
