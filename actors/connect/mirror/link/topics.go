package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// syncTopics creates, extends and deletes copies.
func (l *Link) syncTopics(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	for _, p := range v.in(orphaned) {
		out = append(out, l.removeOrphan(ctx, v, p, apply)...)
	}
	exposed, err := l.refuseExposed(ctx, v)
	if err != nil {
		return out, err
	}
	adopted, failure := l.adoptTopics(ctx, v, apply)
	created, err := l.createTopics(ctx, v, apply)
	out, err = slices.Concat(out, exposed, adopted, created), errors.Join(failure, err)
	for _, p := range v.in(excluded, unreadable, following, clashing, transferred) {
		i := p.item()
		switch p.relation {
		case excluded:
			i = i.with(LeftOut, "%s", l.ExcludeTopic(p.name))
		case unreadable:
			i = i.orFailed(p.err())
		case clashing:
			i = i.with(Failed, "%s; delete it there, or exclude the topic", p.clash())
		case transferred:
			i = p.transferItem()
		default:
			i = l.extend(ctx, p, apply)
			out = append(out, v.secrecy(p)...)
		}
		out = append(out, i)
	}
	for _, name := range v.Topics {
		if v.pairs[name] == nil {
			out = append(out, item(KindTopic, name).with(Failed, "the source has no such topic"))
		}
	}
	return out, err
}

func (p *pair) item() Item {
	i := item(KindTopic, p.name)
	if p.source != nil && len(p.source.Leaders) > 0 {
		i.Detail = fmt.Sprintf("partitions %d, replication factor %d", len(p.source.Leaders), p.source.Replicas)
	}
	return i
}

func (p *pair) clash() string {
	if p.target.Occupied != "" {
		return fmt.Sprintf("topic %s on the target is not a mirror topic: %s", p.remote, p.target.Occupied)
	}
	if other := p.target.Settings.Value(record.MirrorSource); other != "" {
		return fmt.Sprintf("topic %s on the target mirrors a different topic, %s", p.remote, other)
	}
	return fmt.Sprintf("topic %s on the target is not a mirror topic: it already existed or was promoted", p.remote)
}

const unfinishedCutover = "its cutover has not finished; if it was interrupted, repeat it"

func (p *pair) transferItem() Item {
	switch i := p.item(); {
	case p.target == nil:
		return i.with(LeftOut, "deleted on the target after its cutover; "+
			"migrate start --copy-again or mirror --resume copies it again")
	case p.transfer.Phase == Promoting:
		return i.with(Pending, unfinishedCutover)
	case p.transfer.Phase == RollingBack:
		return i.with(Pending, "its rollback has not finished; if it was interrupted, repeat it")
	case p.transfer.Phase == RolledBack:
		return i.with(LeftOut, "rolled back; delete the read-only topic on the target to copy it again")
	default:
		return i
	}
}

// extend adds the partitions that a copy lacks.
func (l *Link) extend(ctx context.Context, p *pair, apply bool) Item {
	switch want, has := len(p.source.Leaders), len(p.target.Leaders); {
	case has > want:
		return p.item().with(Failed, "the target has %d partitions, so keys would map to other partitions; "+
			"add partitions on the source, or delete the copy", has)
	case has < want && !apply:
		return p.item().with(Pending, "the target has %d of %d partitions", has, want)
	case has < want:
		if err := l.target.Grow(ctx, p.target, want); err != nil {
			return p.item().orFailed(err)
		}
	}
	return p.replicasItem(p.target.Replicas)
}

func (p *pair) replicasItem(replicas int) Item {
	if replicas != p.source.Replicas {
		return p.item().with(Changed, "replication factor %d on the target, %d on the source", replicas,
			p.source.Replicas)
	}
	return p.item()
}

// removeOrphan deletes a copy whose source topic is gone. A recreated topic is then missing.
func (l *Link) removeOrphan(ctx context.Context, v *view, p *pair, apply bool) Items {
	what := "the topic was deleted on the source"
	if p.source != nil {
		what = "the topic was deleted and recreated on the source"
	}
	kept := p.item().with(Failed, "%s, and %s on the target holds the old records; delete or promote it", what,
		p.remote)
	if p.source == nil {
		kept = p.item().with(Changed, "%s; its copy is kept", what)
	}
	if !l.DeleteTopics || l.wiped(v) {
		return Items{kept}
	}
	switch group, err := l.readerOnTarget(ctx, p); {
	case err != nil:
		return Items{p.item().orFailed(err)}
	case group != "":
		return Items{kept.with(kept.State, "%s (group %s uses it)", kept.Reason, group)}
	case !apply || !l.confirmDeletion(ctx, v, p):
		return Items{p.item().with(Pending, "%s, but not yet on the target", what)}
	}
	l.store.requireLease(ctx, "deleting a copy")
	invariant.Check(p.relation == orphaned && p.marked(l.Alias), "deleting %s, which is no orphaned copy", p.remote)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(clusterapi.RequestTimeout.Milliseconds())
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: p.target.ID}}
	resp, err := req.RequestWith(ctx, l.target)
	if err == nil && len(resp.Topics) > 0 {
		err = clusterapi.ResponseError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return Items{p.item().orFailed(l.target.Wrap("deleting the copy", err))}
	}
	p.target, p.relation = nil, missing
	if p.source == nil {
		delete(v.pairs, p.name)
	}
	return Items{p.item().with(Changed, "%s, so its old copy was deleted", what)}
}

// confirmDeletion requests the topic from every broker, because one may have stale metadata.
func (l *Link) confirmDeletion(ctx context.Context, v *view, p *pair) bool {
	_, id, _ := parseMark(l.Alias, p.target)
	return !slices.Contains(collect.Parallel(v.source.Brokers, func(broker int32) bool {
		m, err := l.source.MetadataFrom(ctx, l.source.Broker(int(broker)), []string{p.name})
		if err != nil || m.ID != v.source.ID {
			return false
		}
		t := m.Topics[p.name]
		return t == nil || t.Err == nil && id != "" && idText(t.ID) != id
	}), false)
}

// wiped reports whether the source has none of the topics that it had when the link was created. It may have been
// formatted again with the same cluster ID, and then the copies are all that is left.
func (l *Link) wiped(v *view) bool {
	var h header
	l.store.Get(keyHeader, &h)
	for _, t := range v.source.Topics {
		if slices.Contains(h.TopicIDs, idText(t.ID)) {
			return false
		}
	}
	return true
}
