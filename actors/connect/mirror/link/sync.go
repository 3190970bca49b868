package link

import (
	"context"
	"slices"
)

// Scope limits an operation. The zero value means everything.
type Scope struct {
	Parts Part
	// Topics are names on the source, and include the offsets of all groups in them. Groups adds the offsets of these
	// groups in all other topics.
	Topics, Groups []string
	// readers are like Groups, but may also read topics that are not copied.
	readers []string
	// recommit also writes unchanged offsets, which restarts their retention.
	recommit bool
}

func (s Scope) all() bool { return s.Topics == nil && s.Groups == nil }

func (s Scope) hasPart(p Part) bool { return s.Parts == 0 || s.Parts&p != 0 }

func (s Scope) hasTopic(name string) bool { return s.all() || slices.Contains(s.Topics, name) }

func (s Scope) hasPosition(group, topic string) bool {
	return s.hasTopic(topic) || slices.Contains(s.Groups, group) || slices.Contains(s.readers, group)
}

// Sync copies everything but records once, and reports the result.
func (l *Link) Sync(ctx context.Context, scope Scope) (Items, error) {
	return l.locked(ctx, func(ctx context.Context) (Items, error) { return l.reconcile(ctx, scope, true) })
}

// locked binds a new link, and runs f under the lease.
func (l *Link) locked(ctx context.Context, f func(context.Context) (Items, error)) (Items, error) {
	if l.store.SourceID() == "" {
		if err := l.Bind(ctx); err != nil {
			return nil, err
		}
	}
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return f(ctx)
}

// Compare is Sync without changes: what Sync would copy is pending.
func (l *Link) Compare(ctx context.Context, scope Scope) (Items, error) {
	return l.reconcile(ctx, scope, false)
}

func (l *Link) reconcile(ctx context.Context, scope Scope, apply bool) (Items, error) {
	v, err := l.survey(ctx, scope, scope.hasPart(Topics|Settings))
	if err != nil {
		return nil, err
	}
	return l.runSteps(ctx, v, apply, []step{
		{ACLs, KindACL, l.syncACLs}, // first, so that no copy exists without its DENY rules
		{Topics, KindTopic, l.syncTopics},
		{Settings, KindSetting, l.syncSettings},
		{Groups, KindSetting, l.syncGroupSettings},
		{Groups, KindGroup, l.syncGroups},
		{Quotas, KindQuota, l.syncQuotas},
		{Users, KindUser, l.syncUsers},
	})
}

// step synchronizes or compares one kind of items. Its error becomes an item with the name *.
type step struct {
	part Part
	kind Kind
	run  func(ctx context.Context, v *view, apply bool) (Items, error)
}

func (l *Link) runSteps(ctx context.Context, v *view, apply bool, steps []step) (out Items, _ error) {
	for _, s := range steps {
		if !v.hasPart(s.part) {
			continue
		}
		skipped := l.Skip&s.part != 0
		items, err := s.run(ctx, v, apply && !skipped)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			items = append(items, item(s.kind, "*").orFailed(err))
		}
		if skipped {
			items = items.leftOut(string(s.kind) + "s are not synchronized")
		}
		out = append(out, items...)
	}
	return out.Sorted(), nil
}
