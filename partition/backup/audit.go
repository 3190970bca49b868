package backup

import (
	"maps"

	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
)

// Audit returns the reason for each restore point from first to last that needs a missing, corrupt or archived object.
// It checks what Verify does without Download. Points that have expired meanwhile are left out.
func (r *Reader) Audit(series string, first, last int64, then func(map[int64]error, error)) {
	audit := &archiver.Audit{Keys: r.keys}
	Steps(func(err error) { then(audit.Failed, err) }, func(done func(error)) {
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
