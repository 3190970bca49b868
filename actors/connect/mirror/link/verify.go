package link

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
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
		if !opts.Resume || r.TopicID != idText(p.target.id) {
			r = verified{idText(p.target.id), map[int32]int64{}}
		}
		records[keyVerified+p.name], out = r, append(out, item(KindRecords, p.name))
	}
	ends := func(n *lane) map[int32]int64 { return records[keyVerified+n.pair.name].(verified).Ends }
	run := &verifier{report: opts.Progress}
	lanes := slices.DeleteFunc(l.lanes(ctx, pairs), func(n *lane) bool { return n.to.topic == nil })
	checks := map[*lane]check{}
	for _, n := range lanes {
		cutover := noCutover
		if n.pair.relation == transferred {
			cutover = n.pair.transfer.end(n.from.partition)
		}
		checks[n] = run.plan(&n.logPair, ends(n)[n.from.partition], cutover)
	}
	for i, items := range parallel(lanes, func(n *lane) Items { return n.verify(ctx, run, checks[n]) }) {
		out = append(out, items...)
		if n := lanes[i]; len(items.Differences()) == 0 {
			ends(n)[n.from.partition] = checks[n].stable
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
		idText(p.source.id) == p.transfer.SourceID && idText(p.target.id) == p.transfer.TargetID
}

func (t *topic) compacts() bool {
	return strings.Contains(t.settings.value("cleanup.policy"), "compact")
}
func (t *topic) deletes() bool { return strings.Contains(t.settings.value("cleanup.policy"), "delete") }

// check is a range of a partition to compare.
type check struct {
	*logPair
	follows            bool // the copy was not cut over
	first, stable, end int64
	keys               bool // compare the live keys even if the batches are equal
}

// verifier compares logs concurrently, and reports its progress in offsets.
type verifier struct {
	report func(done, total int64)
	keys   sync.Mutex // one table of keys is in memory at a time

	mu          sync.Mutex
	done, total int64
}

// noCutover is the cutover offset of a copy that still follows its source.
const noCutover int64 = math.MaxInt64

// plan selects the offsets that both logs have, from an offset up to the cutover. Plan all checks before the first.
func (v *verifier) plan(n *logPair, from, cutover int64) check {
	c := check{logPair: n, follows: cutover == noCutover}
	c.first = max(from, n.source.start, n.target.start)
	c.end = min(cutover, n.source.end, n.target.end)
	c.stable = min(c.end, n.source.stable, n.target.stable)
	c.keys = !n.to.topic.deletes() && n.target.start < n.source.start && from < n.source.start
	v.total += max(0, c.end-c.first)
	return c
}

func (v *verifier) advance(offsets int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.done += offsets
	if v.report != nil {
		v.report(min(v.done, v.total), v.total)
	}
}

// mismatch is a difference between two logs, as opposed to a failure to read them.
type mismatch string

func (m mismatch) Error() string { return string(m) }

func mismatchf(format string, args ...any) error { return mismatch(fmt.Sprintf(format, args...)) }

func (v *verifier) compare(ctx context.Context, c check) error {
	if c.err != nil {
		return c.err
	} else if c.follows && c.source.end < c.target.end {
		return c.divergence(ctx)
	}
	compacted, err := v.batches(ctx, c)
	if err != nil || !c.follows || !c.compacts() || !compacted && !c.keys {
		return err
	}
	v.keys.Lock()
	defer v.keys.Unlock()
	return c.liveKeys(ctx)
}

func (n *logPair) compacts() bool { return n.from.topic.compacts() || n.to.topic.compacts() }

func (n *lane) verify(ctx context.Context, v *verifier, c check) (out Items) {
	if n.err == nil && n.pair.relation != transferred && n.source.start < n.target.start {
		out = n.head(ctx)
	}
	if err := v.compare(ctx, c); errors.As(err, new(mismatch)) && n.pair.relation != transferred {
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
	c := n.from.read(n.source.start, n.target.start)
	retention, _ := strconv.ParseInt(n.from.topic.settings.value("retention.ms"), 10, 64)
	bySize := !strings.HasPrefix(n.from.topic.settings.value("retention.bytes"), "-")
	var out Items
	for {
		b, err := c.next(ctx)
		if err != nil {
			return Items{n.problem(err)}
		} else if b == nil {
			return out
		}
		expired := bySize || retention >= 0 && time.Now().UnixMilli()-b.MaxTimestamp() > retention
		if !expired || !n.from.topic.deletes() {
			return Items{n.item(Failed, "offsets %d to %d were deleted on the target; %s",
				n.source.start, n.target.start-1, copyAgain)}
		}
		out = Items{n.item(Changed, "retention has deleted offsets %d to %d on the target, but not yet on the source",
			n.source.start, n.target.start-1)}
	}
}

// batches reads both logs side by side, and reports whether compaction may have made their keys differ.
func (v *verifier) batches(ctx context.Context, c check) (compacted bool, _ error) {
	source, target := c.from.read(c.first, c.end), c.to.read(c.first, c.end)
	a, errA := source.next(ctx)
	b, errB := target.next(ctx)
	for done := c.first; (a != nil || b != nil) && errA == nil && errB == nil; {
		alone, side := a, c.from.cluster.name
		switch {
		case b == nil || a != nil && a.LastOffset() < b.BaseOffset():
			a, errA = source.next(ctx)
		case a == nil || b.LastOffset() < a.BaseOffset():
			alone, side = b, c.to.cluster.name
			b, errB = target.next(ctx)
		default:
			result := compareBatches(a, b)
			if result == different || result == cleaned && !c.compacts() {
				return false, mismatchf("the batches at offset %d differ", a.BaseOffset())
			}
			v.advance(a.NextOffset() - done)
			compacted, done = compacted || result == cleaned, a.NextOffset()
			a, errA = source.next(ctx)
			b, errB = target.next(ctx)
			continue
		}
		if alone.NumRecords() > 0 && alone.LastOffset() >= max(source.start, target.start) {
			compacted = true
			if !c.compacts() {
				return false, mismatchf("only the %s has offsets %d to %d", side, alone.BaseOffset(),
					alone.LastOffset())
			}
		}
	}
	// A gap in both logs may have held the tombstone of a key from before the range.
	resumed := c.first > max(c.source.start, c.target.start)
	return compacted || resumed && source.gaps, cmp.Or(errA, errB)
}

type batchResult uint8

const (
	identical batchResult = iota
	cleaned               // compaction has changed at least one
	different
)

// compareBatches ignores what a copy changes: the leader epoch, the mark in the producer ID, and with it the CRC.
func compareBatches(a, b record.Batch) batchResult {
	identity := func(b record.Batch) [5]int64 {
		return [...]int64{b.BaseOffset(), b.LastOffset(), b.ProducerID() | record.MirroredProducer,
			int64(b.ProducerEpoch()), int64(b.BaseSequence())}
	}
	content := func(b record.Batch) [4]int64 {
		return [...]int64{int64(b.Attributes()), b.BaseTimestamp(), b.MaxTimestamp(), int64(b.NumRecords())}
	}
	switch {
	case (isFiller(a) || isFiller(b)) && a.LastOffset() == b.LastOffset() && !bytes.Equal(a.Payload(), b.Payload()):
		return cleaned
	case identity(a) != identity(b):
		return different
	case content(a) == content(b) && bytes.Equal(a.Payload(), b.Payload()):
		return identical
	case !complete(a) || !complete(b) || a.HasDeleteHorizon() || b.HasDeleteHorizon():
		return cleaned
	}
	return different
}

// isFiller reports whether a batch only occupies an offset, after a truncation or a deletion of all records.
func isFiller(b record.Batch) bool { return b.NumRecords() == 0 && b.ProducerID() < 0 }
