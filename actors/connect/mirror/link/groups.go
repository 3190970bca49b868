package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/groupoffsets"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// groupTopic is one group in one topic, and what to do about it.
type groupTopic struct {
	groupoffsets.Facts
	groupoffsets.Decision
	group *clusterapi.Group // on the source
	pair  *pair
}

func positionKey(topic, group string) string { return keyPosition + topic + "/" + group }

func (g *groupTopic) key() string { return positionKey(g.pair.name, g.group.Name) }

func (l *Link) positionRecord(p *pair, group string) (r groupoffsets.Record) {
	l.store.Get(positionKey(p.name, group), &r)
	if r.TopicID != idText(p.target.ID) {
		return groupoffsets.Record{TopicID: idText(p.target.ID)}
	}
	return r
}

// recordedTopics returns the topics that have a groupoffsets.Record, by group.
func (l *Link) recordedTopics() map[string][]string {
	out := map[string][]string{}
	for _, key := range l.store.Names(keyPosition) {
		topic, group, _ := strings.Cut(key, "/")
		out[group] = append(out[group], topic)
	}
	return out
}

func (l *Link) wantsGroup(name string) bool { return l.ExcludeGroup(name) == "" }

// syncGroups copies the positions of groups of all types.
func (l *Link) syncGroups(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	recorded := l.recordedTopics()
	source, err := l.source.Groups(ctx, collect.Union(collect.SortedKeys(recorded), v.Groups), l.wantsGroup)
	if err != nil {
		return nil, err
	}
	var named []string // only to apply, because the first request by name creates __consumer_offsets
	if apply {
		named = collect.SortedKeys(source)
	}
	target, err := l.target.Groups(ctx, named, func(name string) bool {
		return source[name] != nil && l.wantsGroup(name)
	})
	if err == nil && !apply { // without the lease, the record must be newer than the positions
		err = l.store.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	var work []*groupTopic
	for _, name := range collect.SortedKeys(source) {
		list, items := l.groupTopics(v, source[name], cmp.Or(target[name], &clusterapi.Group{}), recorded[name])
		work, out = append(work, list...), append(out, items...)
	}
	l.decidePositions(ctx, work, apply)
	if apply {
		if err = l.writePositions(ctx, work, v.recommit); err == nil {
			l.deleteGroups(ctx, work, target)
		}
	}
	for _, g := range work {
		if g.State != Copied {
			out = append(out, groupItem(g.group).with(g.State, "topic %s: %s", g.pair.name, g.Reason))
		} else if len(g.Source) > 0 {
			out = append(out, groupItem(g.group))
		}
	}
	offsets := cmp.Or(v.source.Topics["__consumer_offsets"], &clusterapi.Topic{})
	if err == nil && slices.ContainsFunc(offsets.Leaders, func(at clusterapi.Leader) bool { return at.Broker < 0 }) {
		err = errors.New("a partition of __consumer_offsets is offline on the source, so groups may be missing")
	}
	return out.Consistent(), err
}

func groupItem(g *clusterapi.Group) Item {
	return Item{Kind: KindGroup, Name: g.Name, State: Copied, Detail: g.Kind}
}

// groupTopics returns the topics in which a group can be copied, and items for the rest.
func (l *Link) groupTopics(v *view, source, target *clusterapi.Group, recorded []string,
) (out []*groupTopic, items Items) {
	i, named := groupItem(source), slices.Contains(v.Groups, source.Name)
	switch err := cmp.Or(source.Err, target.Err); {
	case !l.wantsGroup(source.Name):
		return nil, Items{i.with(LeftOut, "%s", l.ExcludeGroup(source.Name))}
	case err != nil:
		return nil, Items{i.orFailed(err)}
	case source.Kind != "" && len(source.Topics) == 0 && (v.all() || named):
		items = Items{i.with(LeftOut, "it has no offsets that the client may read; its members create it again")}
	}
	for _, name := range collect.Union(collect.SortedKeys(source.Topics), recorded) {
		p, present := v.pairs[name], len(source.Topics[name]) > 0
		switch {
		case !v.hasPosition(source.Name, name):
		case p != nil && p.source != nil && p.target != nil && (p.relation == following || p.serves()):
			g := &groupTopic{group: source, pair: p, Facts: groupoffsets.Facts{
				Source: source.Topics[name], Target: target.Topics[p.remote], Record: l.positionRecord(p, source.Name),
				Active: target.Active(), Moved: p.relation == transferred || l.store.has(keyMoved+source.Name),
			}}
			g.Record.Share = source.Share() || source.Kind == "" && g.Record.Share
			out = append(out, g)
		case !present:
		case p != nil && p.relation == missing &&
			(target.Active() || target.Kind != "" && target.Share() != source.Share()):
			items = append(items, i.with(Failed, "the target has its own group of this name"))
		case p != nil && p.relation == missing:
			items = append(items, i.with(Pending, notOnTarget))
		case named && p != nil:
			items = append(items, i.with(Failed, "it reads topic %s, which is not copied", name))
		default:
			items = append(items, i.with(LeftOut, "its offsets in topic %s, which is not copied", name))
		}
	}
	return out, items
}

// serves reports whether a topic's applications are on the target.
func (p *pair) serves() bool { return p.relation == transferred && p.transfer.Phase != RolledBack }

func (l *Link) decidePositions(ctx context.Context, work []*groupTopic, apply bool) {
	pairs, lanes := map[string]*pair{}, map[string][]*lane{}
	for _, g := range work {
		pairs[g.pair.name] = g.pair
	}
	for _, n := range l.lanes(ctx, slices.Collect(maps.Values(pairs))) {
		lanes[n.pair.name] = append(lanes[n.pair.name], n)
	}
	for _, g := range work {
		g.Partitions = logsOf(lanes[g.pair.name])
		g.Decision = g.Decide()
		if apply || !g.Follow || g.State == Failed {
			continue
		}
		// A group that keeps committing is never equal. It counts as copied if another process is seen to follow it.
		if len(g.Target) > 0 && l.store.Fresh(g.key()) && !maps.Equal(g.Source, g.Record.Source) {
			g.State, g.Reason = Changed, "it is still committing on the source, and the target follows"
		} else if why := g.Difference(g.Want); why != "" {
			g.State, g.Reason = Pending, why
		}
	}
}

// writePositions records the decisions, carries them out, and confirms the records.
func (l *Link) writePositions(ctx context.Context, work []*groupTopic, recommit bool) error {
	records := map[string]any{}
	var writes []*groupTopic
	for _, g := range work {
		if g.Follow {
			invariant.Check(g.Owned() && !g.Moved, "replacing the target's own offsets of group %s", g.group.Name)
			g.Record.Source, g.Record.Written, g.Record.InUse = g.Source, []clusterapi.Positions{g.Target}, false
			if !maps.Equal(g.Want, g.Target) || recommit && !g.Record.Share && len(g.Want) > 0 {
				g.Record.Written, writes = append(g.Record.Written, g.Want), append(writes, g)
			}
		}
		g.Record.InUse = g.Record.InUse || g.Active
		records[g.key()] = g.Record
		if len(g.Source)+len(g.Target) == 0 {
			records[g.key()] = nil
		}
	}
	if err := l.store.commit(ctx, records); err != nil {
		return err
	}
	for i, err := range collect.Parallel(writes, func(g *groupTopic) error {
		return l.target.SetPositions(ctx, g.group.Name, g.Record.Share, g.pair.target, g.Target, g.Want)
	}) {
		if g := writes[i]; err != nil {
			g.State, g.Reason = stateOf(err), err.Error()
		} else {
			g.Record.Written = []clusterapi.Positions{g.Want}
			records[g.key()] = g.Record
		}
	}
	return l.store.commit(ctx, records)
}

// deleteGroups deletes the groups that the source no longer has, once the link has removed all their positions.
func (l *Link) deleteGroups(ctx context.Context, work []*groupTopic, target map[string]*clusterapi.Group) {
	emptied := map[string]int{}
	for _, g := range work {
		if g.group.Kind != "" || !g.Follow || g.State != Copied || len(g.Target) == 0 || len(g.Want) > 0 {
			continue
		}
		emptied[g.group.Name]++
		if emptied[g.group.Name] == len(target[g.group.Name].Topics) {
			l.store.requireLease(ctx, "deleting a group")
			invariant.Check(!g.Active && !g.Moved, "deleting group %s, which is in use", g.group.Name)
			_, _ = l.target.Admin.DeleteGroup(ctx, g.group.Name) // an empty group expires anyway
		}
	}
}

// readerOnTarget returns a group that uses a copy on the target, or "".
func (l *Link) readerOnTarget(ctx context.Context, p *pair) (string, error) {
	groups, err := l.target.Groups(ctx, nil, func(string) bool { return true })
	for _, name := range collect.SortedKeys(groups) {
		g := groups[name]
		err = cmp.Or(err, g.Err)
		if l.usedOnTarget(p, g) {
			return name, nil
		}
	}
	return "", err
}

// usedOnTarget reports whether a group of the target has positions in a copy that no longer follow the source.
func (l *Link) usedOnTarget(p *pair, g *clusterapi.Group) bool {
	f := groupoffsets.Facts{Target: g.Topics[p.remote], Record: l.positionRecord(p, g.Name), Active: g.Active()}
	return len(f.Target) > 0 && (!f.Owned() || l.store.has(keyMoved+g.Name))
}
