package table

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
)

// Erase rewrites the files whose deleted rows are due, in bounded commits of which none but the first begins after end.
func (t *Table) Erase(ctx context.Context, e rules.Erasure, end time.Time) (err error) {
	if err := t.recall(ctx); err != nil || e.Bound < 0 || !rules.MayDelete(t.Metadata) {
		return err
	}
	for again := true; again; again = again && time.Now().Before(end) {
		now := t.now()
		due := t.candidates(func(f format.File) bool {
			return t.deletes.count(f) > 0 && e.IsDue(t.deletedSince(f), now)
		})
		rand.Shuffle(len(due), func(i, j int) { due[i], due[j] = due[j], due[i] }) // so a bad file blocks no other
		if again, err = t.replace(ctx, rules.PlanRewrite(due, t.config.Target)); err != nil {
			return err
		}
	}
	return t.commitEmpty(ctx, nil, t.hasRemovedPartitions)
}

// hasRemovedPartitions reports whether the table is idle, and has a manifest that pack has set apart.
func (t *Table) hasRemovedPartitions(now int64) bool {
	return slices.ContainsFunc(t.manifests, func(m format.Manifest) bool {
		return m.Live == 0 && t.PartitionsByValue(m.SpecID) && t.Current().Time <= now-t.config.Retention.Idle()
	})
}

// deletedSince returns when the first row of a data file with deleted rows was deleted, or an earlier time. A delete
// file without a date has that of its snapshot, and 0 once that has expired.
func (t *Table) deletedSince(data format.File) int64 {
	since := int64(math.MaxInt64)
	for _, f := range t.deletes.byTarget[data.Path] {
		date := rules.DateOf(f.Path)
		for i := 0; date == 0 && i < len(t.Snapshots); i++ {
			if t.Snapshots[i].Sequence == f.Sequence {
				date = t.Snapshots[i].Time
			}
		}
		since = min(since, date)
	}
	return max(since, rules.DateOf(data.Path)) // a shared delete file can be older
}

// ErasureObstacles returns what keeps deleted rows in the table's files beyond the bound.
func (t *Table) ErasureObstacles(e rules.Erasure) []string {
	now := t.now()
	found := e.Obstacles(t.Metadata, now)
	if slices.ContainsFunc(t.Data, func(f format.File) bool {
		return t.deletes.count(f) > 0 && e.IsLate(t.deletedSince(f), now)
	}) {
		found = append(found, "files with such rows have not been rewritten in time")
	}
	if e.Bound >= 0 && t.sweepPutOff != 0 && now-t.sweepPutOff > t.config.Retention.Idle() {
		found = append(found, "the deletion of orphans waits for that of other tables")
	}
	if e.Bound >= 0 && slices.ContainsFunc(t.Data, t.hasForeignDeletes) {
		found = append(found, "another engine has deleted rows in a way that only it can erase: have it rewrite the "+
			"table's data files")
	}
	return found
}

// hasForeignDeletes reports whether a file may have deleted rows that deletes.count does not know.
func (t *Table) hasForeignDeletes(data format.File) bool {
	files, err := t.deletes.of(data)
	return err != nil || slices.ContainsFunc(files, func(f format.File) bool { return f.Target == "" && !isShared(f) })
}
