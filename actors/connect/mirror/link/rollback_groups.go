package link

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// returning lists the positions that the source lacks. In each groupTopic, group is the one on the target.
func (r *rollback) returning(ctx context.Context) (out []*groupTopic, items Items, _ error) {
	names := sortedKeys(r.state.groups)
	source, err := r.source.groups(ctx, names, func(string) bool { return true })
	if err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		g, old := r.state.groups[name], source[name]
		for _, topic := range sortedKeys(g.topics) {
			p, returns := r.view.pairs[topic], slices.Contains(r.topics, topic)
			switch {
			case returns && (p == nil || p.transfer.Returned), r.view.target.topics[topic] == nil,
				p != nil && p.phase() == RolledBack:
				continue
			case !returns && (p == nil || p.relation != following):
				items = append(items, g.item().with(Failed, "it reads topic %s, which stays on the target", topic))
				continue
			}
			one := &groupTopic{group: g, pair: p}
			one.source, one.target, one.record = old.topics[topic], g.topics[topic], r.positionRecord(p, name)
			one.moved = len(one.record.Written) == 0 || !maps.Equal(one.record.Written[0], one.target)
			// The link writes no position after the end of the copy, so such a record is of an interrupted rollback.
			one.moved = one.moved || p.phase() == RollingBack && p.transfer.passedBy(one.target)
			// If it has not run on the target, the source's positions stand.
			one.follow = one.moved || len(one.source) == 0 ||
				returns && (r.exact && !maps.Equal(one.source, one.target) || p.transfer.passedBy(one.source))
			out = append(out, one)
			if one.follow {
				items = append(items, r.obstacles(ctx, one, old)...)
			}
		}
	}
	unknown, deleted := r.onlyOnSource(source)
	return append(out, unknown...), append(items, deleted...), nil
}

// passedBy reports whether a position is after the end of the copy, where the returned records will be.
func (t Transfer) passedBy(all positions) bool {
	return slices.ContainsFunc(sortedKeys(all), func(p int32) bool { return all[p].Offset > t.end(p) })
}

// obstacles reports why the source's group cannot take the target's positions.
func (r *rollback) obstacles(ctx context.Context, g *groupTopic, old *group) Items {
	switch i := g.group.item(); {
	case old.err != nil:
		return Items{i.orFailed(old.err)}
	case old.membership == membersUnknown:
		return Items{old.members(r.source.name)}
	case old.active():
		return Items{i.with(Pending, "its offsets cannot be set while it has members on the source")}
	// An interrupted rollback may have set them, and a failover took them as they were last seen.
	case !g.moved || g.pair.source == nil || g.pair.phase() == RollingBack || g.pair.transfer.Failover ||
		maps.Equal(g.source, g.target):
		return nil
	}
	facts := g.positionFacts
	if facts.record.Share {
		facts.lanes = logsOf(r.lanes(ctx, []*pair{g.pair}))
	}
	if p, advanced := facts.advanced(); advanced {
		return Items{g.group.item().with(Failed, "it has committed to topic %s on both clusters, and would lose the "+
			"source's offsets: %s", g.pair.name, facts.compare(p))}
	}
	return nil
}

// onlyOnSource returns the positions that the target lacks, which can be past the offset to which the source is
// truncated. It reports those that were deleted on the target.
func (r *rollback) onlyOnSource(source map[string]*group) (out []*groupTopic, deleted Items) {
	for _, name := range sortedKeys(source) {
		for topic, at := range source[name].topics {
			p, known := r.view.pairs[topic], r.state.groups[name] != nil && r.state.groups[name].topics[topic] != nil
			if known || !slices.Contains(r.topics, topic) || p == nil || p.transfer.Returned {
				continue
			}
			if written := r.positionRecord(p, name).Written; len(written) > 0 && len(written[0]) > 0 {
				deleted = append(deleted, source[name].item().with(LeftOut,
					"its offsets in topic %s were deleted on the target, but stay on the source", topic))
			}
			if r.exact || p.transfer.passedBy(at) {
				one := &groupTopic{group: source[name], pair: p}
				one.source, one.follow = at, true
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
	for i, err := range parallel(work, func(g *groupTopic) (err error) {
		g.want = g.source
		if !g.follow {
			return nil
		}
		g.want, err = r.translate(ctx, g)
		if err != nil || maps.Equal(g.want, g.source) {
			return err
		}
		return r.source.setPositions(ctx, g.group.name, g.group.share(), g.pair.source, nil, g.want)
	}) {
		if g := work[i]; err != nil {
			out = append(out, g.group.item().orFailed(err))
		} else {
			if g.follow && !g.moved && len(g.source) > 0 && !maps.Equal(g.want, g.source) {
				out = append(out, g.group.item().with(Changed,
					"topic %s: it moves back, so that it skips none of the returned records", g.pair.name))
			}
			records[g.key()] = positionRecord{
				TopicID: idText(g.pair.target.id), Share: g.group.share(),
				Source: g.want, Written: []positions{g.target},
			}
		}
	}
	r.positions = records
	return out.Accepting(r.Accept), nil
}

// translate returns a group's positions in the source's offsets.
func (r *rollback) translate(ctx context.Context, g *groupTopic) (positions, error) {
	out, returns := positions{}, slices.Contains(r.topics, g.pair.name)
	for _, partition := range union(sortedKeys(g.source), sortedKeys(g.target)) {
		var state replay
		var err error
		known := returns && r.store.Get(partitionKey(keyRollback, Partition{g.pair.name, partition}), &state)
		old, onSource := g.source[partition]
		at, onTarget := g.target[partition]
		switch {
		case onSource && (!onTarget || !g.moved):
			at = old
			if known && r.exact {
				at.Offset = min(at.Offset, state.Common)
			} else if known {
				at.Offset = min(at.Offset, state.Base)
			}
		case known && !r.exact:
			at.Offset, err = state.translate(ctx, log{r.target, g.pair.target, partition}, at.Offset)
		}
		out[partition] = at
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
	}
	return out, nil
}
