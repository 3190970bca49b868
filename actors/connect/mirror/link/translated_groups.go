package link

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/actors/invariant"
)

type groupPartition struct {
	group     string
	partition Partition // on the target
}

// Wanted returns the offset in a target partition that the last Sync or Compare of groups chose for a group.
func (t *Translated) Wanted(group string, p Partition) (offset int64, ok bool) {
	offset, ok = t.wanted[groupPartition{group, p}]
	return offset, ok
}

func (g *groupTopic) translatedKey() string {
	return keyTranslated + g.pair.remote + "/" + g.group.name
}

// syncGroups gives groups the translations of their positions.
func (t *Translated) syncGroups(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	l, recorded := t.Link, t.recordedTopics(v)
	source, err := l.source.groups(ctx, sortedKeys(recorded), l.wantsGroup)
	if err != nil {
		return nil, err
	}
	var named []string // see Link.syncGroups
	if apply {
		named = sortedKeys(source)
	}
	wanted := func(name string) bool { return source[name] != nil && l.wantsGroup(name) }
	target, err := l.target.groups(ctx, named, wanted)
	if err == nil && !apply {
		err = l.store.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	var work []*groupTopic
	for _, name := range sortedKeys(source) {
		if g := source[name]; g.share() && t.MirrorMaker {
			out = append(out, g.item().with(LeftOut, "MirrorMaker 2 copies no share groups"))
			continue
		}
		list, items := l.groupTopics(v, source[name], cmp.Or(target[name], &group{}), recorded[name])
		work, out = append(work, list...), append(out, items...)
	}
	t.decidePositions(ctx, work, apply)
	if apply {
		if err = t.writePositions(ctx, work); err == nil {
			l.deleteGroups(ctx, work, target)
		}
	}
	for _, g := range work {
		if !apply && g.state != Pending && !maps.Equal(g.want, g.target) {
			g.state, g.reason = Pending, "its offsets are not synchronized yet"
		}
		if g.state != Copied {
			out = append(out, g.group.item().with(g.state, "topic %s: %s", g.pair.name, g.reason))
		}
	}
	return out, err
}

// recordedTopics returns the source topics that have a positionRecord, by group.
func (t *Translated) recordedTopics(v *view) map[string][]string {
	names, out := map[string]string{}, map[string][]string{}
	for _, p := range v.in(following) {
		names[p.remote] = p.name
	}
	for _, key := range t.Link.store.Names(keyTranslated) {
		if remote, group, _ := strings.Cut(key, "/"); names[remote] != "" {
			out[group] = append(out[group], names[remote])
		}
	}
	return out
}

func (t *Translated) decidePositions(ctx context.Context, work []*groupTopic, apply bool) {
	var pairs []*pair
	lanes := map[*pair][]*lane{}
	for _, g := range work {
		if _, seen := lanes[g.pair]; !seen {
			lanes[g.pair], pairs = nil, append(pairs, g.pair)
		}
	}
	for _, n := range t.Link.lanes(ctx, pairs) {
		lanes[n.pair] = append(lanes[n.pair], n)
	}
	t.wanted = map[groupPartition]int64{}
	for _, g := range work {
		var stored positionRecord
		if t.Link.store.Get(g.translatedKey(), &stored) && stored.TopicID == g.record.TopicID {
			g.record = stored
		}
		g.lanes = logsOf(lanes[g.pair])
		g.record.Share = g.group.share() || g.group.kind == "" && stored.Share
		if g.moved {
			g.positionDecision = positionDecision{state: Copied, want: g.target}
			if len(g.source) > 0 && !maps.Equal(g.source, g.record.Source) && !g.record.InUse {
				g.state, g.reason = Changed, "its offsets on the source have changed since they were last copied"
			}
			continue
		}
		g.positionDecision = translatedFacts{g.positionFacts, t.translate(ctx, g), t.MirrorMaker}.decide()
		t.Link.limitRewind(g, apply)
		for p, at := range g.want {
			if g.follow {
				t.wanted[groupPartition{g.group.name, Partition{g.pair.remote, p}}] = at.Offset
			}
		}
	}
}

func (t *Translated) translate(ctx context.Context, g *groupTopic) positions {
	out := positions{}
	for _, n := range g.lanes {
		at, ok := g.source[n.from.partition]
		if !ok || n.err != nil || n.to.topic == nil {
			continue
		}
		known := t.Translate(g.group.name, n.from.key(), at.Offset)
		if t.Precise {
			known = known.counted(ctx, n.from, at.Offset)
		}
		at.Offset = known.within(at.Offset, n.source, n.target)
		if at.Offset >= 0 {
			out[n.from.partition] = at
		}
	}
	return out
}

// writePositions is like Link.writePositions. It records the source's positions only after the write, so that a rewind
// whose write fails is seen again, and it also advances groups that the link does not own.
func (t *Translated) writePositions(ctx context.Context, work []*groupTopic) error {
	l, records := t.Link, map[string]any{}
	for _, g := range work {
		if g.follow && !maps.Equal(g.want, g.target) {
			invariant.Check(!g.active && !g.moved, "replacing the offsets of group %s, which is in use", g.group.name)
			g.record.Written, g.record.InUse = []positions{g.target, g.want}, false
			records[g.translatedKey()] = g.record
		}
	}
	if err := l.store.commit(ctx, records); err != nil {
		return err
	}
	for i, err := range parallel(work, func(g *groupTopic) error {
		if maps.Equal(g.want, g.target) {
			return nil
		}
		return l.target.setPositions(ctx, g.group.name, g.record.Share, g.pair.target, g.target, g.want)
	}) {
		g := work[i]
		if err != nil {
			g.state, g.reason = stateOf(err), err.Error()
		} else if g.follow {
			g.record.Source, g.record.Written = g.source, []positions{g.want}
		}
		g.record.InUse = g.record.InUse && !g.follow || g.active
		records[g.translatedKey()] = g.record
		if len(g.source)+len(g.target) == 0 {
			records[g.translatedKey()] = nil
		}
	}
	return l.store.commit(ctx, records)
}
