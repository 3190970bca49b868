package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// Audit finds the restore points that cannot be restored. It replays their entries, and checks each object when a point
// first needs it. An Audit runs once.
type Audit struct {
	*Inventory
	// Keys decrypt the metadata objects. Without its key, an object must only exist.
	Keys points.Keys
	// Failed has the reason for each such point. An entry that cannot be read counts as a point.
	Failed map[int64]error
	// Locked has the points that need a key which Keys lack.
	Locked map[int64]bool

	// download, unless nil, chooses the chunks whose content is checked.
	download func(l *points.Log, key string) bool
	// catalog is that of the last entry so far. It is nil from an unreadable entry, broken, to the next snapshot.
	catalog          *points.Catalog
	broken, settings fault
	logs             map[protocol.TopicPartition]*auditedLog
	// neededUntil has the last point that needs each damaged object.
	neededUntil map[string]int64
	ranges      status.PointRanges
	lastIntact  int64
	// locked is the last point that needs a key which Keys lack.
	locked    int64
	lockedErr error
}

// fault is an object, with the offsets that a log has in it. err is nil if it is intact.
type fault struct {
	key       string
	base, end int64
	err       error
}

type auditedLog struct {
	*points.Log
	faults []fault
}

// entriesAtOnce bounds the decoded entries in memory.
const entriesAtOnce = 8

// Run checks the points from first to last, whose entries must have been written before the call. The error is one of
// the access to the store.
func (a *Audit) Run(first, last int64, then func(error)) {
	a.Failed = map[int64]error{}
	a.Locked = map[int64]bool{}
	a.neededUntil = map[string]int64{}
	from := first
	bucket.Steps(then,
		func(done func(error)) { a.List(tiering.SharedPrefix, done) },
		func(done func(error)) { a.List(tiering.TopicsPrefix, done) },
		func(done func(error)) {
			a.series.Entry(first, func(e *points.Entry, err error) {
				if err == nil {
					from = e.Snapshot
				}
				done(exceptDamage(err))
			})
		},
		func(done func(error)) {
			bucket.Each(int(last-from)/entriesAtOnce+1, 1, func(i int, next func(error)) {
				a.replay(from+int64(i)*entriesAtOnce, first, last, next)
			}, done)
		})
}

func exceptDamage(err error) error {
	if IsDamage(err) {
		return nil
	}
	return err
}

// replay reads some entries from one on, and checks those that are points from first to last.
func (a *Audit) replay(from, first, last int64, then func(error)) {
	n := int(max(min(entriesAtOnce, last-from+1), 0))
	entries, failures := make([]*points.Entry, n), make([]error, n)
	read := func(i int, done func(error)) {
		a.series.Entry(from+int64(i), func(e *points.Entry, err error) {
			entries[i], failures[i] = e, err
			done(exceptDamage(err))
		})
	}
	visit := func(i int, done func(error)) {
		sequence := from + int64(i)
		isPoint := sequence >= first && (failures[i] != nil || entries[i].Point != nil)
		a.series.Store.Offload(func() error {
			a.apply(sequence, entries[i], failures[i])
			return nil
		}, func(error) {
			if !isPoint {
				done(nil)
				return
			}
			a.checkPoint(sequence, done)
		})
	}
	bucket.Steps(then,
		func(done func(error)) { bucket.Each(n, n, read, done) },
		func(done func(error)) { bucket.Each(n, 1, visit, done) })
}

func (a *Audit) apply(sequence int64, e *points.Entry, err error) {
	switch {
	case err != nil:
		a.catalog = nil
	case e.Snapshot == sequence:
		a.catalog, err = points.Apply(nil, e)
	case a.catalog != nil || a.broken.err == nil:
		a.catalog, err = points.Apply(a.catalog, e)
	}
	if key := tiering.EntryKey(sequence); err != nil {
		a.broken = fault{key: key, err: a.series.Named(key, err)}
	}
}

func (a *Audit) checkPoint(point int64, then func(error)) {
	if a.catalog == nil {
		a.judge(point, []fault{a.broken})
		then(nil)
		return
	}
	logs, before := a.catalog.Logs(), a.logs
	a.logs = make(map[protocol.TopicPartition]*auditedLog, len(logs))
	checkLog := func(i int, done func(error)) { a.checkLog(before[logs[i].Partition], logs[i], done) }
	bucket.Steps(then, a.checkSettings,
		func(done func(error)) { bucket.Each(len(logs), 1, checkLog, done) },
		func(done func(error)) {
			a.judge(point, a.faultsOf(logs))
			if a.locked == point {
				a.Locked[point] = true
			}
			done(nil)
		})
}

func (a *Audit) checkSettings(done func(error)) {
	sealed := a.catalog.Settings
	if sealed.Object == a.settings.key {
		done(nil)
		return
	}
	a.series.Settings(sealed, a.Keys, func(_ []byte, err error) {
		if errors.Is(err, points.ErrKey) && a.suspects[sealed.Object] {
			err = a.series.Named(sealed.Object, tiering.ErrCorrupt)
		}
		a.settings = fault{key: sealed.Object, err: err}
		if errors.Is(err, points.ErrKey) {
			err = nil
		}
		done(exceptDamage(err))
	})
}

// checkLog checks the extents that are new since the previous point. before may be nil.
func (a *Audit) checkLog(before *auditedLog, l *points.Log, done func(error)) {
	if before != nil && before.Stamp == l.Stamp {
		a.logs[l.Partition] = before
		done(nil)
		return
	}
	before = cmp.Or(before, &auditedLog{})
	change, now := points.ChangeOf(before.Log, l), &auditedLog{Log: l}
	a.logs[l.Partition] = now
	for _, f := range before.faults {
		if change.Keep > 0 && f.end > l.Start && f.base < l.Extents[change.Keep-1].End {
			now.faults = append(now.faults, f)
		}
	}
	a.series.Walk(&change.Log, func(e tiering.Extent, failure error, next func(error)) {
		key := e.Key(l.Partition)
		note := func(err error) {
			if IsDamage(err) && e.End > l.Start {
				now.faults = append(now.faults, fault{key, e.Base, e.End, err})
			}
			next(exceptDamage(err))
		}
		if e.IsPage() {
			note(failure)
			return
		}
		a.Check(l, e, a.download != nil && a.download(l, key), note)
	}, done)
}

// faultsOf returns the damaged objects that the catalog's point needs, and notes a key that it lacks.
func (a *Audit) faultsOf(logs []*points.Log) (faults []fault) {
	if IsDamage(a.settings.err) {
		faults = append(faults, a.settings)
	} else if a.settings.err != nil {
		a.locked, a.lockedErr = a.catalog.Sequence, a.settings.err
	}
	for _, l := range logs {
		if l.Key != "" && l.Start < l.End && len(a.Keys.Using(l.Key)) == 0 {
			a.locked, a.lockedErr = a.catalog.Sequence, fmt.Errorf("%w for topic %s", points.ErrKey, l.Topic)
		}
		for _, f := range a.logs[l.Partition].faults {
			if max(f.base, l.Start) < a.catalog.Cut(l).End {
				faults = append(faults, f)
			}
		}
	}
	return faults
}

func (a *Audit) judge(point int64, faults []fault) {
	if len(faults) == 0 {
		a.lastIntact = point
		return
	}
	a.Failed[point] = faults[0].err
	for _, f := range faults {
		a.neededUntil[f.key] = point
	}
	if n := len(a.ranges); n > 0 && a.ranges[n-1].Last > a.lastIntact {
		a.ranges[n-1].Last = point
	} else {
		a.ranges = append(a.ranges, status.PointRange{First: point, Last: point})
	}
}

// damage returns that of the points from oldest on. The objects of earlier ones may have been collected meanwhile.
func (a *Audit) damage(oldest int64) *points.Damage {
	d := &points.Damage{Points: a.ranges}
	d.Points = d.From(oldest)
	if len(d.Points) == 0 {
		return nil
	}
	d.Until = d.Points[len(d.Points)-1].Last
	d.Reason = a.Failed[d.Until].Error()
	var evident []string
	for _, key := range slices.Sorted(maps.Keys(a.neededUntil)) {
		if a.neededUntil[key] < oldest {
			continue
		}
		d.Count++
		d.Until = min(d.Until, a.neededUntil[key])
		if a.looksIntact(key) {
			d.Objects = append(d.Objects, key)
		} else {
			evident = append(evident, key)
		}
	}
	d.Objects = append(d.Objects, evident...)
	d.Objects = slices.Clone(d.Objects[:min(d.Count, points.DamagedObjectsMax)])
	return d
}
