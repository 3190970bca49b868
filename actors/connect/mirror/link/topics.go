package link

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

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
	if p.source != nil && len(p.source.leaders) > 0 {
		i.Detail = fmt.Sprintf("partitions %d, replication factor %d", len(p.source.leaders), p.source.replicas)
	}
	return i
}

func (p *pair) clash() string {
	if p.target.occupied != "" {
		return fmt.Sprintf("topic %s on the target is not a mirror topic: %s", p.remote, p.target.occupied)
	}
	if other := p.target.settings.value(record.MirrorSource); other != "" {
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
	switch want, has := len(p.source.leaders), len(p.target.leaders); {
	case has > want:
		return p.item().with(Failed, "the target has %d partitions, so keys would map to other partitions; "+
			"add partitions on the source, or delete the copy", has)
	case has < want && !apply:
		return p.item().with(Pending, "the target has %d of %d partitions", has, want)
	case has < want:
		if err := l.target.grow(ctx, p.target, want); err != nil {
			return p.item().orFailed(err)
		}
	}
	return p.replicasItem(p.target.replicas)
}

func (p *pair) replicasItem(replicas int) Item {
	if replicas != p.source.replicas {
		return p.item().with(Changed, "replication factor %d on the target, %d on the source", replicas,
			p.source.replicas)
	}
	return p.item()
}

// grow adds partitions, and updates t.
func (c *cluster) grow(ctx context.Context, t *topic, partitions int) error {
	results, err := c.admin.UpdatePartitions(ctx, partitions, t.name)
	if err = errors.Join(err, results.Error()); err != nil && !errors.Is(err, kerr.InvalidPartitions) {
		return c.wrap("adding partitions", err)
	}
	grown, err := c.await(ctx, map[string]int{t.name: partitions})
	if err == nil {
		t.leaders = grown[t.name].leaders
	}
	return err
}

// await waits until every broker lists the topics with at least so many partitions, and describes them.
func (c *cluster) await(ctx context.Context, partitions map[string]int) (out map[string]*topic, _ error) {
	err := retry(ctx, func() error {
		all, err := c.metadata(ctx, []string{})
		if err != nil {
			return err
		}
		for _, broker := range all.brokers {
			m, err := c.metadataFrom(ctx, c.Broker(int(broker)), sortedKeys(partitions))
			if err != nil {
				return err
			}
			for name, n := range partitions {
				if t := m.topics[name]; t == nil || len(t.leaders) < n {
					return c.wrap("waiting for topic "+name, kerr.UnknownTopicOrPartition)
				}
			}
			out = m.topics
		}
		return c.describe(ctx, out)
	})
	return out, err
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
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: p.target.id}}
	resp, err := req.RequestWith(ctx, l.target)
	if err == nil && len(resp.Topics) > 0 {
		err = responseError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return Items{p.item().orFailed(l.target.wrap("deleting the copy", err))}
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
	return !slices.Contains(parallel(v.source.brokers, func(broker int32) bool {
		m, err := l.source.metadataFrom(ctx, l.source.Broker(int(broker)), []string{p.name})
		if err != nil || m.id != v.source.id {
			return false
		}
		t := m.topics[p.name]
		return t == nil || t.err == nil && id != "" && idText(t.id) != id
	}), false)
}

// wiped reports whether the source has none of the topics that it had when the link was created. It may have been
// formatted again with the same cluster ID, and then the copies are all that is left.
func (l *Link) wiped(v *view) bool {
	var h header
	l.store.Get(keyHeader, &h)
	for _, t := range v.source.topics {
		if slices.Contains(h.TopicIDs, idText(t.id)) {
			return false
		}
	}
	return true
}
