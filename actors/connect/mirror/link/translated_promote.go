package link

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
)

// OpenTransactions reports the source's open transactions in these topics, and in the offsets of their groups.
func (t *Translated) OpenTransactions(ctx context.Context, topics []string) (out Items, _ error) {
	v, err := t.survey(ctx, Scope{Topics: topics})
	if err != nil {
		return nil, err
	}
	a, err := observeActivity(ctx, t.Link.source, sources(v.in(missing, following, clashing)), nil, t.Link.wantsGroup)
	for _, i := range a.busy.In(Pending) {
		if i.Kind != KindMembers {
			out = append(out, i)
		}
	}
	return out, err
}

// MissedTombstones reports keys of compacted topics that are live only on the target. The copies must be complete,
// with unchanged keys. It skips partitions in which retention has deleted keys on the source.
func (t *Translated) MissedTombstones(ctx context.Context, topics []string) (Items, error) {
	v, err := t.survey(ctx, Scope{Topics: topics})
	if err != nil {
		return nil, err
	}
	pairs, out, err := t.described(ctx, v.in(following))
	out = out.leftOut("its keys were not compared")
	for _, n := range t.Link.lanes(ctx, pairs) {
		source := n.SourceLog.Topic
		if !source.Compacts() || n.TargetLog.Topic == nil || source.Deletes() && n.Source.Start > 0 {
			continue
		}
		count, first := 0, n.Target.End
		sides := [2]logpair.KeyRange{
			{Log: n.SourceLog, First: n.Source.Start, End: n.Source.Stable},
			{Log: n.TargetLog, First: n.Target.Start, End: n.Target.Stable},
		}
		failure := logpair.CompareKeys(ctx, sides, logpair.KeysMax, func(v [2]logpair.KeyVersion) {
			if v[0].Value == 0 && v[1].Value != 0 {
				count, first = count+1, min(first, v[1].Offset)
			}
		})
		if failure = cmp.Or(n.Err, failure); failure != nil {
			out = append(out, n.problem(failure))
		} else if count > 0 {
			out = append(out, n.item(Failed, "keys are live only on the target (%d, the first at offset %d): "+
				"they were written there, or their tombstones expired on the source before they were copied",
				count, first))
		}
	}
	return out, err
}

// Promote ends the copying of these source topics, whose tasks must have stopped. It reserves the source's producer
// IDs, and applies the deferred settings. It needs no source, and can be repeated.
func (t *Translated) Promote(ctx context.Context, topics []string) (out Items, _ error) {
	l := t.Link
	ctx, unlock, err := l.store.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	changes, records := map[string]map[string]*string{}, map[string]any{}
	for _, remote := range l.remotes(topics) {
		var deferred map[string]*string
		if l.store.has(keyPromoted + remote) {
			continue
		} else if l.store.Get(keyDeferred+remote, &deferred) {
			changes[remote] = deferred
		}
		records[keyPromoted+remote] = true
	}
	if len(records) == 0 {
		return nil, nil
	}
	if l.Source != nil {
		err = l.Reserve(ctx)
	} else {
		err = l.reserve(ctx, nil)
	}
	if errors.Is(err, ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		out = Items{item(KindCluster, "producer IDs").with(LeftOut, "restart all producers that move: %v", err)}
	} else if err != nil {
		return nil, err
	}
	for _, err := range l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false) {
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil, err
		}
	}
	if records[keyPromoted+SchemasTopic] != nil {
		if err := openRegistry(ctx, l.target); err != nil {
			return nil, err
		}
	}
	return out, l.store.commit(ctx, records)
}

// Resume undoes all promotions.
func (t *Translated) Resume(ctx context.Context) error {
	records := map[string]any{}
	for _, remote := range t.Link.store.Names(keyPromoted) {
		records[keyPromoted+remote] = nil
	}
	return t.Link.store.Put(ctx, records)
}
