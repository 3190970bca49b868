package rules

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// A deleted row leaves the store in three steps: its data file is rewritten, the snapshots with that file expire, and
// the file is deleted as an orphan. The names of files have the times that the first step needs, so a restart or
// another writer delays nothing.

// Values of the setting besides milliseconds.
const (
	ErasureOff  = -1
	ErasureAuto = -2
)

// erasureDefault is long, because a table whose updates are spread out is rewritten once in that time.
const erasureDefault = 7 * 24 * 3600 * 1000

// Erasure bounds how long a deleted row stays in any file. Times are in milliseconds.
type Erasure struct {
	Bound    int64 // negative without one
	Explicit bool  // Bound is not the default
	// Tail is how long the last two steps can take: the retention, a quarter of it for each of three idle periods
	// (NeedsIdleExpiry twice, and the sweep), and the commit intervals in between.
	Tail int64
}

// NewErasure takes the setting, and max.compaction.lag.ms of a compacted topic or 0. The default is always possible.
func NewErasure(setting, compactionLag, interval int64, r Retention) Erasure {
	e := Erasure{Bound: setting, Explicit: setting >= 0, Tail: r.Age + 3*r.Idle() + 6*interval}
	if setting == ErasureAuto {
		e.Bound = erasureDefault
		if compactionLag > 0 {
			e.Bound = min(e.Bound, compactionLag)
		}
		e.Bound = max(e.Bound, 2*r.Age+8*interval)
	}
	return e
}

// IsDue reports whether a file that has had deleted rows since some time must be rewritten. A quarter of the time is
// left for that work.
func (e Erasure) IsDue(since, now int64) bool {
	return e.Bound >= 0 && now-since >= max(0, e.Bound-e.Tail)/4*3
}

// IsLate reports whether such a file can no longer leave the store in time.
func (e Erasure) IsLate(since, now int64) bool {
	return e.Bound >= 0 && now-since > max(0, e.Bound-e.Tail)
}

// Obstacles returns what keeps deleted rows in a table beyond the bound. Without an explicit bound, snapshots are an
// obstacle only once they are that old.
func (e Erasure) Obstacles(m *format.Metadata, now int64) (found []string) {
	if e.Bound < 0 {
		return nil
	}
	if e.Bound < e.Tail {
		found = append(found, fmt.Sprintf("iceberg.snapshot.retention.ms and iceberg.commit.interval.ms need up to %v",
			time.Duration(e.Tail)*time.Millisecond))
	}
	if !MayDelete(m) {
		found = append(found, errGCDisabled.Error())
	}
	keeps := func(s *format.Snapshot) bool { return e.Explicit || s != nil && s.Time < now-e.Bound }
	for _, name := range slices.Sorted(maps.Keys(m.Refs)) {
		if ref := m.Refs[name]; name != format.MainBranch && keeps(m.Snapshot(ref.SnapshotID)) {
			found = append(found, fmt.Sprintf("the %s %q keeps an earlier snapshot", ref.Type, name))
		}
	}
	if least := snapshotsMin(m); least > 1 {
		if kept := m.Ancestors(m.SnapshotID); len(kept) > 1 && keeps(kept[min(least, len(kept))-2]) {
			found = append(found, fmt.Sprintf("the table has min-snapshots-to-keep=%d", least))
		}
	}
	return found
}

// Idle is how long the expiry of snapshots, and the deletion of orphans, may each be put off.
func (r Retention) Idle() int64 { return r.Age / 4 }

// NeedsIdleExpiry reports whether a table with a floor needs a snapshot that only expires others, so that no file stays
// much longer than the retention. Such snapshots are no reason for further ones.
func NeedsIdleExpiry(m *format.Metadata, floor int64, r Retention, now int64) bool {
	if s := m.Current(); s == nil || s.Time > now-r.Idle() {
		return false
	}
	expired, next := Expire(m, r, now)
	return slices.ContainsFunc(m.Snapshots, func(s format.Snapshot) bool {
		if s.Sequence < floor { // it had a tag
			return slices.Contains(expired, s.ID)
		}
		return s.Sequence > floor && s.Sequence <= next && s.Summary[ExpiryKey] == ""
	})
}

// Dated returns the random part of a DataName with a time in Unix milliseconds. That of a data file is when it was
// written, and that of a delete file is when the first of its rows was deleted.
func Dated(random string, time int64) string { return fmt.Sprintf("%s_%d", random, time) }

var datedName = regexp.MustCompile(`^troupe-.*_(\d+)\.parquet$`)

// DateOf returns the time from Dated in the name of a file, or 0.
func DateOf(file string) (time int64) {
	if m := datedName.FindStringSubmatch(path.Base(file)); m != nil {
		time, _ = strconv.ParseInt(m[1], 10, 64)
	}
	return time
}
