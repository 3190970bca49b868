package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/invariant"
)

// groupTopic is one group in one topic, and what to do about it.
type groupTopic struct {
	positionFacts
	positionDecision
	group *group // on the source
	pair  *pair
}

func positionKey(topic, group string) string { return keyPosition + topic + "/" + group }

func (g *groupTopic) key() string { return positionKey(g.pair.name, g.group.name) }

func (l *Link) positionRecord(p *pair, group string) (r positionRecord) {
	l.store.Get(positionKey(p.name, group), &r)
	if r.TopicID != idText(p.target.id) {
		return positionRecord{TopicID: idText(p.target.id)}
	}
	return r
}

// recordedTopics returns the topics that have a positionRecord, by group.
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
	source, err := l.source.groups(ctx, union(sortedKeys(recorded), v.Groups), l.wantsGroup)
	if err != nil {
		return nil, err
	}
	var named []string // only to apply, because the first request by name creates __consumer_offsets
	if apply {
		named = sortedKeys(source)
	}
	target, err := l.target.groups(ctx, named, func(name string) bool {
		return source[name] != nil && l.wantsGroup(name)
	})
	if err == nil && !apply { // without the lease, the record must be newer than the positions
		err = l.store.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	var work []*groupTopic
	for _, name := range sortedKeys(source) {
		list, items := l.groupTopics(v, source[name], cmp.Or(target[name], &group{}), recorded[name])
		work, out = append(work, list...), append(out, items...)
	}
	l.decidePositions(ctx, work, apply)
	if apply {
		if err = l.writePositions(ctx, work, v.recommit); err == nil {
			l.deleteGroups(ctx, work, target)
		}
	}
	for _, g := range work {
		if g.state != Copied {
			out = append(out, g.group.item().with(g.state, "topic %s: %s", g.pair.name, g.reason))
		} else if len(g.source) > 0 {
			out = append(out, g.group.item())
		}
	}
	offsets := cmp.Or(v.source.topics["__consumer_offsets"], &topic{})
	if err == nil && slices.ContainsFunc(offsets.leaders, func(at leader) bool { return at.broker < 0 }) {
		err = errors.New("a partition of __consumer_offsets is offline on the source, so groups may be missing")
	}
	return out.Consistent(), err
}

func (g *group) item() Item {
	return Item{Kind: KindGroup, Name: g.name, State: Copied, Detail: g.kind}
}

// groupTopics returns the topics in which a group can be copied, and items for the rest.
func (l *Link) groupTopics(v *view, source, target *group, recorded []string) (out []*groupTopic, items Items) {
	i, named := source.item(), slices.Contains(v.Groups, source.name)
	switch err := cmp.Or(source.err, target.err); {
	case !l.wantsGroup(source.name):
		return nil, Items{i.with(LeftOut, "%s", l.ExcludeGroup(source.name))}
	case err != nil:
		return nil, Items{i.orFailed(err)}
	case source.kind != "" && len(source.topics) == 0 && (v.all() || named):
		items = Items{i.with(LeftOut, "it has no offsets that the client may read; its members create it again")}
	}
	for _, name := range union(sortedKeys(source.topics), recorded) {
		p, present := v.pairs[name], len(source.topics[name]) > 0
		switch {
		case !v.hasPosition(source.name, name):
		case p != nil && p.source != nil && p.target != nil && (p.relation == following || p.serves()):
			g := &groupTopic{group: source, pair: p, positionFacts: positionFacts{
				source: source.topics[name], target: target.topics[p.remote], record: l.positionRecord(p, source.name),
				active: target.active(), moved: p.relation == transferred || l.store.has(keyMoved+source.name),
			}}
			g.record.Share = source.share() || source.kind == "" && g.record.Share
			out = append(out, g)
		case !present:
		case p != nil && p.relation == missing &&
			(target.active() || target.kind != "" && target.share() != source.share()):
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
		g.lanes = logsOf(lanes[g.pair.name])
		g.positionDecision = g.decide()
		l.limitRewind(g, apply)
		if apply || !g.follow || g.state == Failed {
			continue
		}
		// A group that keeps committing is never equal. It counts as copied if another process is seen to follow it.
		if len(g.target) > 0 && l.store.Fresh(g.key()) && !maps.Equal(g.source, g.record.Source) {
			g.state, g.reason = Changed, "it is still committing on the source, and the target follows"
		} else if why := g.difference(g.want); why != "" {
			g.state, g.reason = Pending, why
		}
	}
}

// limitRewind applies Config.ForwardOnly to a decision.
func (l *Link) limitRewind(g *groupTopic, apply bool) {
	switch furthest := g.furthest(g.want); {
	case !g.follow || maps.Equal(furthest, g.want):
	case l.ForwardOnly:
		g.want = furthest
		if g.state == Copied {
			g.state, g.reason = Changed, "it was rewound or deleted on the source, and the target does not follow that"
		}
	case apply && l.Rewinding != nil:
		l.Rewinding(g.group.name, g.pair.name)
	}
}

// writePositions records the decisions, carries them out, and confirms the records.
func (l *Link) writePositions(ctx context.Context, work []*groupTopic, recommit bool) error {
	records := map[string]any{}
	var writes []*groupTopic
	for _, g := range work {
		if g.follow {
			invariant.Check(g.owned() && !g.moved, "replacing the target's own offsets of group %s", g.group.name)
			g.record.Source, g.record.Written, g.record.InUse = g.source, []positions{g.target}, false
			if !maps.Equal(g.want, g.target) || recommit && !g.record.Share && len(g.want) > 0 {
				g.record.Written, writes = append(g.record.Written, g.want), append(writes, g)
			}
		}
		g.record.InUse = g.record.InUse || g.active
		records[g.key()] = g.record
		if len(g.source)+len(g.target) == 0 {
			records[g.key()] = nil
		}
	}
	if err := l.store.commit(ctx, records); err != nil {
		return err
	}
	for i, err := range parallel(writes, func(g *groupTopic) error {
		return l.target.setPositions(ctx, g.group.name, g.record.Share, g.pair.target, g.target, g.want)
	}) {
		if g := writes[i]; err != nil {
			g.state, g.reason = stateOf(err), err.Error()
		} else {
			g.record.Written = []positions{g.want}
			records[g.key()] = g.record
		}
	}
	return l.store.commit(ctx, records)
}

// deleteGroups deletes the groups that the source no longer has, once the link has removed all their positions.
func (l *Link) deleteGroups(ctx context.Context, work []*groupTopic, target map[string]*group) {
	emptied := map[string]int{}
	for _, g := range work {
		if g.group.kind != "" || !g.follow || g.state != Copied || len(g.target) == 0 || len(g.want) > 0 {
			continue
		}
		emptied[g.group.name]++
		if emptied[g.group.name] == len(target[g.group.name].topics) {
			l.store.requireLease(ctx, "deleting a group")
			invariant.Check(!g.active && !g.moved, "deleting group %s, which is in use", g.group.name)
			_, _ = l.target.admin.DeleteGroup(ctx, g.group.name) // an empty group expires anyway
		}
	}
}

// readerOnTarget returns a group that uses a copy on the target, or "".
func (l *Link) readerOnTarget(ctx context.Context, p *pair) (string, error) {
	groups, err := l.target.groups(ctx, nil, func(string) bool { return true })
	for _, name := range sortedKeys(groups) {
		g := groups[name]
		err = cmp.Or(err, g.err)
		if l.usedOnTarget(p, g) {
			return name, nil
		}
	}
	return "", err
}

// usedOnTarget reports whether a group of the target has positions in a copy that no longer follow the source.
func (l *Link) usedOnTarget(p *pair, g *group) bool {
	f := positionFacts{target: g.topics[p.remote], record: l.positionRecord(p, g.name), active: g.active()}
	return len(f.target) > 0 && (!f.owned() || l.store.has(keyMoved+g.name))
}
