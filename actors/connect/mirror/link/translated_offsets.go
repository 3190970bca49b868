package link

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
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
func (t Translation) within(offset int64, source, target clusterapi.Bounds) int64 {
	switch {
	case t.Target > target.End: // of a copy that was deleted
		return -1
	case t.Target >= 0:
		return max(t.Target, target.Start)
	case source.Start == source.End && offset >= source.End && offset > 0:
		return target.End
	case offset <= source.Start || target.Start == target.End || t.After != nil && t.After.Target <= target.Start:
		return target.Start
	}
	return -1
}

// countMax bounds the offsets that are read to improve one translation.
const countMax = 1 << 20

// counted improves a translation: the nth record after a known one is at least n offsets after it in the copy.
func (t Translation) counted(ctx context.Context, source clusterapi.Log, offset int64) Translation {
	if t.Before == nil || t.After == nil || offset <= t.Before.Source+1 || t.After.Source-t.Before.Source > countMax {
		return t
	}
	var read, all int64
	err := source.ReadCommitted(t.Before.Source, t.After.Source).Each(ctx, func(r record.Record) error {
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
