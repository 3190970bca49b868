package link

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/groupoffsets"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/replay"
)

// returning lists the positions that the source lacks. In each groupTopic, group is the one on the target.
func (r *rollback) returning(ctx context.Context) (out []*groupTopic, items Items, _ error) {
	names := collect.SortedKeys(r.state.groups)
	source, err := r.source.Groups(ctx, names, func(string) bool { return true })
	if err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		g, old := r.state.groups[name], source[name]
		for _, topic := range collect.SortedKeys(g.Topics) {
			p, returns := r.view.pairs[topic], slices.Contains(r.topics, topic)
			switch {
			case returns && (p == nil || p.transfer.Returned), r.view.target.Topics[topic] == nil,
				p != nil && p.phase() == RolledBack:
				continue
			case !returns && (p == nil || p.relation != following):
				items = append(items, groupItem(g).with(Failed, "it reads topic %s, which stays on the target", topic))
				continue
			}
			one := &groupTopic{group: g, pair: p}
			one.Source, one.Target, one.Record = old.Topics[topic], g.Topics[topic], r.positionRecord(p, name)
			one.Moved = len(one.Record.Written) == 0 || !maps.Equal(one.Record.Written[0], one.Target)
			// The link writes no position after the end of the copy, so such a record is of an interrupted rollback.
			one.Moved = one.Moved || p.phase() == RollingBack && p.transfer.passedBy(one.Target)
			// If it has not run on the target, the source's positions stand.
			one.Follow = one.Moved || len(one.Source) == 0 ||
				returns && (r.exact && !maps.Equal(one.Source, one.Target) || p.transfer.passedBy(one.Source))
			out = append(out, one)
			if one.Follow {
				items = append(items, r.obstacles(ctx, one, old)...)
			}
		}
	}
	unknown, deleted := r.onlyOnSource(source)
	return append(out, unknown...), append(items, deleted...), nil
}

// passedBy reports whether a position is after the end of the copy, where the returned records will be.
func (t Transfer) passedBy(all clusterapi.Positions) bool {
	return slices.ContainsFunc(collect.SortedKeys(all), func(p int32) bool { return all[p].Offset > t.end(p) })
}

// obstacles reports why the source's group cannot take the target's positions.
func (r *rollback) obstacles(ctx context.Context, g *groupTopic, old *clusterapi.Group) Items {
	switch i := groupItem(g.group); {
	case old.Err != nil:
		return Items{i.orFailed(old.Err)}
	case old.Membership == clusterapi.MembersUnknown:
		return Items{membersItem(old, r.source.Name)}
	case old.Active():
		return Items{i.with(Pending, "its offsets cannot be set while it has members on the source")}
	// An interrupted rollback may have set them, and a failover took them as they were last seen.
	case !g.Moved || g.pair.source == nil || g.pair.phase() == RollingBack || g.pair.transfer.Failover ||
		maps.Equal(g.Source, g.Target):
		return nil
	}
	facts := g.Facts
	if facts.Record.Share {
		facts.Partitions = logsOf(r.lanes(ctx, []*pair{g.pair}))
	}
	if p, advanced := facts.Advanced(); advanced {
		return Items{groupItem(g.group).with(Failed,
			"it has committed to topic %s on both clusters, and would lose the "+
				"source's offsets: %s", g.pair.name, facts.Compare(p))}
	}
	return nil
}

// onlyOnSource returns the positions that the target lacks, which can be past the offset to which the source is
// truncated. It reports those that were deleted on the target.
func (r *rollback) onlyOnSource(source map[string]*clusterapi.Group) (out []*groupTopic, deleted Items) {
	for _, name := range collect.SortedKeys(source) {
		for topic, at := range source[name].Topics {
			p, known := r.view.pairs[topic], r.state.groups[name] != nil && r.state.groups[name].Topics[topic] != nil
			if known || !slices.Contains(r.topics, topic) || p == nil || p.transfer.Returned {
				continue
			}
			if written := r.positionRecord(p, name).Written; len(written) > 0 && len(written[0]) > 0 {
				deleted = append(deleted, groupItem(source[name]).with(LeftOut,
					"its offsets in topic %s were deleted on the target, but stay on the source", topic))
			}
			if r.exact || p.transfer.passedBy(at) {
				one := &groupTopic{group: source[name], pair: p}
				one.Source, one.Follow = at, true
				out = append(out, one)
			}
		}
	}
	return out, deleted
}

// returnPositions commits the target's positions on the source, and makes them the link's again.
func (r *rollback) returnPositions(ctx context.Context) (out Items, _ error) {
	r.require(ctx, stageFrozen, "replacing group offsets on the source")
	work, _, err := r.returning(ctx)
	if err != nil {
		return nil, err
	}
	records := map[string]any{}
	for i, err := range collect.Parallel(work, func(g *groupTopic) (err error) {
		g.Want = g.Source
		if !g.Follow {
			return nil
		}
		g.Want, err = r.translate(ctx, g)
		if err != nil || maps.Equal(g.Want, g.Source) {
			return err
		}
		return r.source.SetPositions(ctx, g.group.Name, g.group.Share(), g.pair.source, nil, g.Want)
	}) {
		if g := work[i]; err != nil {
			out = append(out, groupItem(g.group).orFailed(err))
		} else {
			if g.Follow && !g.Moved && len(g.Source) > 0 && !maps.Equal(g.Want, g.Source) {
				out = append(out, groupItem(g.group).with(Changed,
					"topic %s: it moves back, so that it skips none of the returned records", g.pair.name))
			}
			records[g.key()] = groupoffsets.Record{
				TopicID: idText(g.pair.target.ID), Share: g.group.Share(),
				Source: g.Want, Written: []clusterapi.Positions{g.Target},
			}
		}
	}
	r.positions = records
	return out.Accepting(r.Accept), nil
}

// translate returns a group's positions in the source's offsets.
func (r *rollback) translate(ctx context.Context, g *groupTopic) (clusterapi.Positions, error) {
	out, returns := clusterapi.Positions{}, slices.Contains(r.topics, g.pair.name)
	for _, partition := range collect.Union(collect.SortedKeys(g.Source), collect.SortedKeys(g.Target)) {
		var state replay.Progress
		var err error
		key := partitionKey(keyRollback, Partition{Topic: g.pair.name, Partition: partition})
		known := returns && r.store.Get(key, &state)
		old, onSource := g.Source[partition]
		at, onTarget := g.Target[partition]
		switch {
		case onSource && (!onTarget || !g.Moved):
			at = old
			if known && r.exact {
				at.Offset = min(at.Offset, state.Common)
			} else if known {
				at.Offset = min(at.Offset, state.Base)
			}
		case known && !r.exact:
			log := clusterapi.Log{Cluster: r.target, Topic: g.pair.target, Partition: partition}
			at.Offset, err = state.Translate(ctx, log, at.Offset)
		}
		out[partition] = at
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
	}
	return out, nil
}
