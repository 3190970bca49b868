package link

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/groupoffsets"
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
	return keyTranslated + g.pair.remote + "/" + g.group.Name
}

// syncGroups gives groups the translations of their positions.
func (t *Translated) syncGroups(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	l, recorded := t.Link, t.recordedTopics(v)
	source, err := l.source.Groups(ctx, collect.SortedKeys(recorded), l.wantsGroup)
	if err != nil {
		return nil, err
	}
	var named []string // see Link.syncGroups
	if apply {
		named = collect.SortedKeys(source)
	}
	wanted := func(name string) bool { return source[name] != nil && l.wantsGroup(name) }
	target, err := l.target.Groups(ctx, named, wanted)
	if err == nil && !apply {
		err = l.store.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	var work []*groupTopic
	for _, name := range collect.SortedKeys(source) {
		if g := source[name]; g.Share() && t.MirrorMaker {
			out = append(out, groupItem(g).with(LeftOut, "MirrorMaker 2 copies no share groups"))
			continue
		}
		list, items := l.groupTopics(v, source[name], cmp.Or(target[name], &clusterapi.Group{}), recorded[name])
		work, out = append(work, list...), append(out, items...)
	}
	t.decidePositions(ctx, work, apply)
	if apply {
		if err = t.writePositions(ctx, work); err == nil {
			l.deleteGroups(ctx, work, target)
		}
	}
	for _, g := range work {
		if !apply && g.State != Pending && !maps.Equal(g.Want, g.Target) {
			g.State, g.Reason = Pending, "its offsets are not synchronized yet"
		}
		if g.State != Copied {
			out = append(out, groupItem(g.group).with(g.State, "topic %s: %s", g.pair.name, g.Reason))
		}
	}
	return out, err
}

// recordedTopics returns the source topics that have a groupoffsets.Record, by group.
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
		var stored groupoffsets.Record
		if t.Link.store.Get(g.translatedKey(), &stored) && stored.TopicID == g.Record.TopicID {
			g.Record = stored
		}
		g.Partitions = logsOf(lanes[g.pair])
		g.Record.Share = g.group.Share() || g.group.Kind == "" && stored.Share
		if g.Moved {
			g.Decision = groupoffsets.Decision{State: Copied, Want: g.Target}
			if len(g.Source) > 0 && !maps.Equal(g.Source, g.Record.Source) && !g.Record.InUse {
				g.State, g.Reason = Changed, "its offsets on the source have changed since they were last copied"
			}
			continue
		}
		g.Decision = groupoffsets.TranslatedFacts{
			Facts: g.Facts, Translated: t.translate(ctx, g), MirrorMaker: t.MirrorMaker,
		}.Decide()
		for p, at := range g.Want {
			if g.Follow {
				t.wanted[groupPartition{g.group.Name, Partition{Topic: g.pair.remote, Partition: p}}] = at.Offset
			}
		}
	}
}

func (t *Translated) translate(ctx context.Context, g *groupTopic) clusterapi.Positions {
	out := clusterapi.Positions{}
	for _, n := range g.Partitions {
		at, ok := g.Source[n.SourceLog.Partition]
		if !ok || n.Err != nil || n.TargetLog.Topic == nil {
			continue
		}
		known := t.Translate(g.group.Name, n.SourceLog.Key(), at.Offset)
		if t.Precise {
			known = known.counted(ctx, n.SourceLog, at.Offset)
		}
		at.Offset = known.within(at.Offset, n.Source, n.Target)
		if at.Offset >= 0 {
			out[n.SourceLog.Partition] = at
		}
	}
	return out
}

// writePositions is like Link.writePositions. It records the source's positions only after the write, so that a rewind
// whose write fails is seen again, and it also advances groups that the link does not own.
func (t *Translated) writePositions(ctx context.Context, work []*groupTopic) error {
	l, records := t.Link, map[string]any{}
	for _, g := range work {
		if g.Follow && !maps.Equal(g.Want, g.Target) {
			invariant.Check(!g.Active && !g.Moved, "replacing the offsets of group %s, which is in use", g.group.Name)
			g.Record.Written, g.Record.InUse = []clusterapi.Positions{g.Target, g.Want}, false
			records[g.translatedKey()] = g.Record
		}
	}
	if err := l.store.commit(ctx, records); err != nil {
		return err
	}
	for i, err := range collect.Parallel(work, func(g *groupTopic) error {
		if maps.Equal(g.Want, g.Target) {
			return nil
		}
		return l.target.SetPositions(ctx, g.group.Name, g.Record.Share, g.pair.target, g.Target, g.Want)
	}) {
		g := work[i]
		if err != nil {
			g.State, g.Reason = stateOf(err), err.Error()
		} else if g.Follow {
			g.Record.Source, g.Record.Written = g.Source, []clusterapi.Positions{g.Want}
		}
		g.Record.InUse = g.Record.InUse && !g.Follow || g.Active
		records[g.translatedKey()] = g.Record
		if len(g.Source)+len(g.Target) == 0 {
			records[g.translatedKey()] = nil
		}
	}
	return l.store.commit(ctx, records)
}
