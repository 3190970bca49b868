package link

import (
	"context"
	"fmt"
	"maps"

	"github.com/troupe-broker/troupe/actors/record"
)

// OffsetPair is the offsets of one record on both clusters.
type OffsetPair struct{ Source, Target int64 }

// Translation is what is known of a source offset in a copy.
type Translation struct {
	// Target is an offset from which a group misses no record, or -1.
	Target int64
	// Before is the nearest known record at or before the offset, and After the nearest after it. Either may be nil.
	Before, After *OffsetPair
}

// within returns where a group at a source offset resumes, or -1. The bounds of the logs decide where no record is
// known; those of the target must have been read first.
func (t Translation) within(offset int64, source, target bounds) int64 {
	switch {
	case t.Target > target.end: // of a copy that was deleted
		return -1
	case t.Target >= 0:
		return max(t.Target, target.start)
	case source.start == source.end && offset >= source.end && offset > 0:
		return target.end
	case offset <= source.start || target.start == target.end || t.After != nil && t.After.Target <= target.start:
		return target.start
	}
	return -1
}

// countMax bounds the offsets that are read to improve one translation.
const countMax = 1 << 20

// counted improves a translation: the nth record after a known one is at least n offsets after it in the copy.
func (t Translation) counted(ctx context.Context, source log, offset int64) Translation {
	if t.Before == nil || t.After == nil || offset <= t.Before.Source+1 || t.After.Source-t.Before.Source > countMax {
		return t
	}
	var read, all int64
	err := source.readCommitted(t.Before.Source, t.After.Source).each(ctx, func(r record.Record) error {
		all++
		if r.Offset < offset {
			read++
		}
		return nil
	})
	if err == nil && all <= t.After.Target-t.Before.Target { // otherwise the mirror has skipped some
		t.Target = max(t.Target, t.Before.Target+read)
	}
	return t
}

// translatedFacts is one group in one topic of a Translated link.
type translatedFacts struct {
	positionFacts
	translated  positions // of the source's positions, as far as they are known
	mirrorMaker bool
}

// ours reports whether the link wrote the target's positions.
func (f translatedFacts) ours() bool {
	onTarget := f.positionFacts
	onTarget.source, onTarget.lanes = f.translated, nil
	for _, n := range f.lanes {
		onTarget.lanes = append(onTarget.lanes, &logPair{source: n.target, target: n.target})
	}
	return onTarget.owned()
}

// decide sets want, and follow if the link owns the result.
func (f translatedFacts) decide() positionDecision {
	if !f.ours() {
		return f.inUse()
	}
	d := positionDecision{state: Copied, follow: true, want: positions{}}
	for _, p := range sortedKeys(f.source) {
		if int(p) >= len(f.lanes) {
			continue // left from a deleted topic
		}
		has, exists := f.target[p]
		at, known := f.translated[p]
		rewound := f.source[p].Offset < f.record.Source[p].Offset
		switch n := f.lanes[p]; {
		case rewound && n.err != nil: // the record stays, so that the rewind is seen again
			return positionDecision{state: Pending, reason: n.err.Error(), want: f.target}
		case rewound && !known:
			at = position{n.target.start, f.source[p].Metadata}
		case !known && exists && f.source[p] == f.record.Source[p]:
			at = has
		case !known:
			d.state = Pending
			d.reason = fmt.Sprintf("partition %d: no offset sync covers offset %d", p, f.source[p].Offset)
			at = has
			if !exists {
				continue
			}
		case exists && !rewound: // the same offset is translated less precisely as it ages
			at.Offset = max(at.Offset, has.Offset)
		}
		d.want[p] = at
	}
	return d
}

// inUse decides for a group that has members or its own commits on the target.
func (f translatedFacts) inUse() positionDecision {
	d := positionDecision{state: Changed, reason: "it is in use on the target, which keeps its offsets"}
	d.want = positions{}
	maps.Copy(d.want, f.target)
	for _, p := range sortedKeys(f.translated) {
		has, exists := f.target[p]
		switch seen, handed := f.record.Source[p]; {
		case exists && has.Offset >= f.translated[p].Offset:
		case f.mirrorMaker && !f.active:
			d.want[p] = f.translated[p]
		case !handed || seen.Offset != f.source[p].Offset:
			d.state = Pending
			d.reason = fmt.Sprintf("it is in use on the target, but further on the source in partition %d; "+
				"stop and delete the group on the target to copy it again", p)
		}
	}
	if len(f.source) == 0 {
		d.state = Copied
	}
	return d
}
