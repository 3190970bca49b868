package backup

import (
	"maps"

	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
)

// Audited has the restore points that cannot be restored.
type Audited struct {
	// Damaged has the reason for each one that needs a missing, corrupt or archived object.
	Damaged map[int64]error
	// Locked need another key than the reader's. It is empty if the reader has none.
	Locked map[int64]bool
}

// Audit checks the restore points from first to last, as Verify does without Download. Points that have expired
// meanwhile are not reported as damaged.
func (r *Reader) Audit(series string, first, last int64, then func(Audited, error)) {
	audit := &archiver.Audit{Keys: r.keys}
	Steps(func(err error) {
		result := Audited{Damaged: audit.Failed}
		if len(r.keys) > 0 {
			result.Locked = audit.Locked
		}
		then(result, err)
	}, func(done func(error)) {
		r.header(series, func(h points.Header, _, err error) {
			audit.Inventory = archiver.NewInventory(archiver.Open(r.root, series), h.Damage)
			done(err)
		})
	}, func(done func(error)) {
		audit.Run(first, last, done)
	}, func(done func(error)) {
		r.header(series, func(h points.Header, _, err error) {
			maps.DeleteFunc(audit.Failed, func(point int64, _ error) bool { return point < h.Oldest.Point })
			done(err)
		})
	})
}
