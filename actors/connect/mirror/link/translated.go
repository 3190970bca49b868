package link

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

// Keys of a Translated link. TOPIC is the name on the target.
const (
	keyClaim      = "claim/"      // TOPIC: claim
	keyPromoted   = "promoted/"   // TOPIC: it is no longer copied
	keyDeferred   = "deferred/"   // TOPIC: the settings that it gets at its promotion
	keyTranslated = "translated/" // TOPIC/GROUP: groupoffsets.Record
)

// Translated is a link whose records the caller copies with a producer, as MirrorMaker 2 does. The copies have other
// offsets, and the target can be any Kafka. Such topics have no mark, so ownership is a claim in the store.
// Call one method at a time.
type Translated struct {
	Link *Link
	// MirrorMaker selects what MirrorMaker 2 does: records also go to unrelated topics, retention can be the target's
	// default, idle groups advance even if they were used on the target, and share groups are left out.
	MirrorMaker bool
	// AdoptExisting makes a target topic the link's own even if it has other records.
	AdoptExisting bool
	// Inherited reports whether an earlier mirror, which left no claims, has copied a source topic.
	Inherited func(ctx context.Context, topic string) (bool, error)
	// Translate finds a group's offset in the copy of a source partition.
	Translate func(group string, p Partition, offset int64) Translation
	// Precise improves translations by counting the source's records. The copies must have every record.
	Precise bool

	upstream map[string]*Store // the links into the source, by alias
	wanted   map[groupPartition]int64
}

// Close closes the connections that are not the Link's.
func (t *Translated) Close() {
	for _, s := range t.upstream {
		s.Close()
	}
}

// Sync is like Link.Sync, without users.
func (t *Translated) Sync(ctx context.Context, scope Scope) (Items, error) {
	return t.Link.locked(ctx, func(ctx context.Context) (Items, error) { return t.reconcile(ctx, scope, true) })
}

// Compare is Sync without changes.
func (t *Translated) Compare(ctx context.Context, scope Scope) (Items, error) {
	return t.reconcile(ctx, scope, false)
}

func (t *Translated) reconcile(ctx context.Context, scope Scope, apply bool) (out Items, _ error) {
	v, err := t.survey(ctx, scope)
	if err != nil {
		return nil, err
	}
	if scope.hasPart(Topics) {
		if out, err = t.syncTopics(ctx, v, apply); err != nil {
			return nil, err
		}
	}
	rest, err := t.Link.runSteps(ctx, v.view, apply, []step{
		{ACLs, KindACL, t.syncACLs},
		{Settings, KindSetting, t.syncSettings},
		{Groups, KindSetting, t.syncGroupSettings},
		{Groups, KindGroup, t.syncGroups},
		{Quotas, KindQuota, t.Link.syncQuotas},
	})
	return append(out, rest...).Sorted(), err
}

// syncACLs ignores the scope: the ACLs of the other copies would count as deleted.
func (t *Translated) syncACLs(ctx context.Context, v *view, apply bool) (Items, error) {
	var copies, kept []string
	for name, p := range v.pairs {
		c, claimed := t.claimOf(p)
		if p.relation == following {
			copies = append(copies, name)
		} else if claimed && !c.Shared {
			kept = append(kept, name)
		}
	}
	return t.Link.SyncTopicACLs(ctx, copies, kept, apply)
}

func (t *Translated) syncGroupSettings(ctx context.Context, v *view, apply bool) (Items, error) {
	items, err := t.Link.syncGroupSettings(ctx, v, apply && !t.MirrorMaker)
	if err != nil {
		items = append(items, item(KindSetting, groupSettingPrefix+"*").with(LeftOut, "%v", err))
	}
	if t.MirrorMaker {
		items = items.leftOut("MirrorMaker 2 copies no group settings")
	}
	return items, nil
}

// States is like Link.States.
func (t *Translated) States(ctx context.Context) (map[string]TopicState, error) {
	if t.Link.Source == nil {
		return t.Claimed(ctx)
	}
	v, err := t.survey(ctx, Scope{})
	if err != nil {
		return nil, err
	}
	out := map[string]TopicState{}
	for name, p := range v.pairs {
		if p.relation != excluded {
			out[name] = p.state(v.verdicts[name].writes())
		}
	}
	return out, nil
}

// Claimed is States as the last Sync or Promote stored them, without partition counts. It lists no topics.
func (t *Translated) Claimed(ctx context.Context) (map[string]TopicState, error) {
	s, out := t.Link.store, map[string]TopicState{}
	err := s.Refresh(ctx)
	for _, remote := range s.Names(keyClaim) {
		var c claim
		if s.Get(keyClaim+remote, &c) && t.Link.Remote(c.Topic) == remote {
			promoted := s.has(keyPromoted + remote)
			out[c.Topic] = TopicState{CopyID: c.TargetID, Follows: c.Upstream != nil && !promoted, Promoted: promoted}
		}
	}
	return out, err
}

// HasClaims reports whether the link has ever claimed a topic.
func (t *Translated) HasClaims() bool { return len(t.Link.store.Names(keyClaim)) > 0 }

// described returns the pairs whose settings both clusters report, and items for the others.
func (t *Translated) described(ctx context.Context, pairs []*pair) (_ []*pair, failed Items, _ error) {
	if err := t.Link.source.Describe(ctx, byTopicName(sources(pairs))); err != nil {
		return nil, nil, err
	}
	if err := t.Link.target.Describe(ctx, byTopicName(targets(pairs))); err != nil {
		return nil, nil, err
	}
	pairs = slices.DeleteFunc(pairs, func(p *pair) bool {
		if p.err() != nil {
			failed = append(failed, p.item().with(stateOf(p.err()), "%v", p.err()))
		}
		return p.err() != nil
	})
	return pairs, failed, nil
}

func byTopicName(topics []*clusterapi.Topic) map[string]*clusterapi.Topic {
	out := map[string]*clusterapi.Topic{}
	for _, t := range topics {
		if t != nil {
			out[t.Name] = t
		}
	}
	return out
}
