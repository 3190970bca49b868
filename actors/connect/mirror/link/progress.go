package link

import (
	"cmp"
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/record"
)

// PartitionProgress is how far a partition is copied.
type PartitionProgress struct {
	Partition // on the source
	Phase     Phase
	// The source's log start offset, last stable offset and end offset; -1 if unknown.
	Start, Stable, End int64
	// Copied is the end of the copy, or where it was cut over.
	Copied int64
	// Bytes is the size on the source, or 0 if the brokers do not report it.
	Bytes int64
	// Err says why the offsets are unknown, or wraps ErrDiverged.
	Err error
}

// Lag returns the number of offsets that remain to be copied.
func (p PartitionProgress) Lag() int64 {
	if p.Phase != Following || p.End <= p.Copied {
		return 0
	}
	return max(1, p.End-max(p.Start, p.Copied))
}

// NotCopied is the item for the offsets from the end of the copy up to end, exclusive.
func (p PartitionProgress) NotCopied(end int64) Item {
	return item(KindRecords, p.Topic).with(Pending, "partition %d: offsets %d to %d are not copied",
		p.Partition.Partition, p.Copied, end-1)
}

// Progress lists the offsets of these source topics, or of all if topics is nil. The items are lost offsets, errors,
// and writes to the source after a cutover, but not lag. With deep, it also reads the last batches to find diverged
// logs. If Config.Source is nil, it lists the ends of the copies.
func (l *Link) Progress(ctx context.Context, topics []string, deep bool,
) (out []PartitionProgress, items Items, _ error) {
	if l.Source == nil {
		out, err := l.targetProgress(ctx, topics)
		return out, nil, err
	}
	v, err := l.survey(ctx, Scope{Topics: topics}, false)
	if err != nil {
		return nil, nil, err
	}
	var pairs []*pair
	for _, p := range v.in(missing, following, transferred) {
		if p.source != nil {
			pairs = append(pairs, p)
		}
	}
	lanes, sizes := l.lanes(ctx, pairs), l.sourceSizes(ctx)
	for i, found := range collect.Parallel(lanes, func(n *lane) Items { return l.inspect(ctx, n, deep) }) {
		n := lanes[i]
		p := PartitionProgress{n.SourceLog.Key(), n.pair.phase(), n.Source.Start, n.Source.Stable, n.Source.End,
			n.Target.End, sizes[n.SourceLog.Key()], n.Err}
		if p.Phase != Following {
			p.Copied = n.pair.transfer.end(n.SourceLog.Partition)
		}
		if n.Err != nil && !errors.Is(n.Err, ErrDiverged) {
			p.Start, p.Stable, p.End = -1, -1, -1
		}
		out, items = append(out, p), append(items, found...)
	}
	return out, items, context.Cause(ctx)
}

func (p *pair) phase() Phase {
	if p.relation == transferred {
		return p.transfer.Phase
	}
	return Following
}

func (l *Link) inspect(ctx context.Context, n *lane, deep bool) (out Items) {
	phase := n.pair.phase()
	if n.Err == nil && phase == Following && (deep || n.Source.End < n.Target.End) {
		n.Err = n.Divergence(ctx)
	}
	if n.Err != nil {
		return Items{n.problem(n.Err)}
	}
	var lost loss
	if l.store.Get(partitionKey(keyLost, n.SourceLog.Key()), &lost) && n.TargetLog.Topic != nil &&
		lost.TopicID == idText(n.TargetLog.Topic.ID) {
		out = Items{n.item(Changed, "the source deleted offsets %d to %d before they were copied", lost.From,
			lost.To-1)}
	}
	if phase != CutOver && phase != Promoting {
		return out
	}
	common, err := n.commonEnd(ctx)
	if err != nil {
		return append(out, n.problem(err))
	}
	return append(out, n.lateWrites(common)...)
}

func (n *lane) lateWrites(common int64) Items {
	if n.Source.End <= common {
		return nil
	}
	when := "were written to the source after the cutover"
	if idText(n.SourceLog.Topic.ID) != n.pair.transfer.SourceID {
		when = "were written to a new source topic of this name after the cutover"
	} else if n.pair.transfer.Failover {
		when = "of the source were not copied before the failover"
	}
	return Items{n.item(Failed, "offsets %d to %d %s, and are not on the target", common, n.Source.End-1, when)}
}

// commonEnd returns the offset up to which the logs of a transferred partition agree. It can be after the stored one,
// because a copier may have appended between that record and the promotion.
func (n *lane) commonEnd(ctx context.Context) (int64, error) {
	if idText(n.SourceLog.Topic.ID) != n.pair.transfer.SourceID {
		return 0, nil
	}
	end := min(n.pair.transfer.end(n.SourceLog.Partition), n.Source.End)
	if n.TargetLog.Topic == nil || n.Source.End == end {
		return end, nil
	}
	source, target := n.SourceLog.Read(end, n.Source.End), n.TargetLog.Read(end, n.Target.End)
	for {
		var b record.Batch
		a, err := source.Next(ctx)
		if a != nil {
			b, err = target.Next(ctx)
		}
		if b == nil || logpair.CompareBatches(a, b) != logpair.Identical {
			return end, err
		}
		end = a.NextOffset()
	}
}

func (l *Link) targetProgress(ctx context.Context, names []string) (out []PartitionProgress, _ error) {
	v, err := l.surveyTarget(ctx, Scope{Topics: names})
	if err != nil {
		return nil, err
	}
	pairs := v.in(following, transferred)
	ends := l.target.Bounds(ctx, targets(pairs))
	for _, p := range pairs {
		for i := range int32(len(p.target.Leaders)) {
			b := ends[Partition{Topic: p.remote, Partition: i}]
			if p.phase() != Following {
				b.End = p.transfer.end(i)
			}
			out = append(out, PartitionProgress{Partition{Topic: p.name, Partition: i}, p.phase(), -1, -1, -1, b.End, 0,
				cmp.Or(b.Err, ErrNoSource)})
		}
	}
	return out, nil
}
