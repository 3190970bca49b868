package link

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
)

// VerifyOptions configure Verify.
type VerifyOptions struct {
	// Topics are names on the source; nil means all.
	Topics []string
	// Resume skips what an earlier call has verified.
	Resume bool
	// Progress, unless nil, is given the offsets compared so far and in total.
	Progress func(done, total int64)
}

// verified is the offsets before which a topic and its copy were equal, by partition.
type verified struct {
	TopicID string          `json:"topic_id"`
	Ends    map[int32]int64 `json:"ends"`
}

// Verify compares the records that both clusters have; Progress reports those that are not copied yet. Of a topic that
// was cut over, it compares the records from before the cutover. It stores how far each partition is equal.
func (l *Link) Verify(ctx context.Context, opts VerifyOptions) (out Items, _ error) {
	v, err := l.survey(ctx, Scope{Topics: opts.Topics}, true)
	if err != nil {
		return nil, err
	}
	pairs := v.in(following)
	for _, p := range v.in(transferred) {
		if !opts.Resume && p.transfer.Phase == CutOver && p.original() {
			pairs = append(pairs, p)
		}
	}
	records := map[string]any{}
	for _, p := range pairs {
		var r verified
		l.store.Get(keyVerified+p.name, &r)
		if !opts.Resume || r.TopicID != idText(p.target.ID) || r.Ends == nil {
			r = verified{idText(p.target.ID), map[int32]int64{}}
		}
		records[keyVerified+p.name], out = r, append(out, item(KindRecords, p.name))
	}
	ends := func(n *lane) map[int32]int64 { return records[keyVerified+n.pair.name].(verified).Ends }
	run := &logpair.Verifier{Report: opts.Progress}
	lanes := slices.DeleteFunc(l.lanes(ctx, pairs), func(n *lane) bool { return n.TargetLog.Topic == nil })
	checks := map[*lane]logpair.Check{}
	for _, n := range lanes {
		cutover := logpair.NoCutover
		if n.pair.relation == transferred {
			cutover = n.pair.transfer.end(n.SourceLog.Partition)
		}
		checks[n] = run.Plan(&n.Logs, ends(n)[n.SourceLog.Partition], cutover)
	}
	for i, items := range collect.Parallel(lanes, func(n *lane) Items { return n.verify(ctx, run, checks[n]) }) {
		out = append(out, items...)
		if n := lanes[i]; len(items.Differences()) == 0 {
			ends(n)[n.SourceLog.Partition] = checks[n].Stable
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return out.Consistent().Sorted(), l.store.Put(ctx, records)
}

// original reports whether both topics are still those of the cutover.
func (p *pair) original() bool {
	return p.source != nil && p.target != nil && p.err() == nil &&
		idText(p.source.ID) == p.transfer.SourceID && idText(p.target.ID) == p.transfer.TargetID
}

func (n *lane) verify(ctx context.Context, v *logpair.Verifier, c logpair.Check) (out Items) {
	if n.Err == nil && n.pair.relation != transferred && n.Source.Start < n.Target.Start {
		out = n.head(ctx)
	}
	if err := v.Compare(ctx, c); errors.As(err, new(logpair.Mismatch)) && n.pair.relation != transferred {
		out = append(out, n.item(Failed, "%v; %s", err, copyAgain))
	} else if err != nil {
		out = append(out, n.problem(err))
	}
	return out
}

const copyAgain = "delete the topic on the target to copy it again"

// head examines records that only the target has deleted. Segments roll at other offsets there, so retention can come
// earlier than on the source.
func (n *lane) head(ctx context.Context) Items {
	c := n.SourceLog.Read(n.Source.Start, n.Target.Start)
	retention, _ := strconv.ParseInt(n.SourceLog.Topic.Settings.Value("retention.ms"), 10, 64)
	bySize := !strings.HasPrefix(n.SourceLog.Topic.Settings.Value("retention.bytes"), "-")
	var out Items
	for {
		b, err := c.Next(ctx)
		if err != nil {
			return Items{n.problem(err)}
		} else if b == nil {
			return out
		}
		expired := bySize || retention >= 0 && time.Now().UnixMilli()-b.MaxTimestamp() > retention
		if !expired || !n.SourceLog.Topic.Deletes() {
			return Items{n.item(Failed, "offsets %d to %d were deleted on the target; %s",
				n.Source.Start, n.Target.Start-1, copyAgain)}
		}
		out = Items{n.item(Changed, "retention has deleted offsets %d to %d on the target, but not yet on the source",
			n.Source.Start, n.Target.Start-1)}
	}
}
