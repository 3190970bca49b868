package archiver

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// A store that has lost a series looks like a new one, as does the mount point of a disk that is not mounted. So the
// cluster metadata remembers the series and its URL. The backup continues in another series, and reports the loss until
// the series is back or an operator has deleted that memory.

// memory is the value of backup.series.
type memory struct{ series, url string }

func remembered(meta Metadata) (m memory) {
	m.series, m.url, _ = strings.Cut(meta.Remembered, " ")
	return m
}

// remember records the current series once it has a restore point, unless the recorded one is missing or broken.
func (a *attempt) remember(done func(error)) {
	was, now := remembered(a.meta), memory{a.series.Name, a.config.URL}
	conclude := func(err error) {
		switch {
		case IsDamage(err):
			a.noteLost(was, err)
		case err == nil:
			a.lost = nil
			if was != now && a.catalog.Latest.Point > 0 {
				a.config.Remember(now.series + " " + now.url)
			}
		}
		done(ofStore(exceptDamage(err)))
	}
	if _, own := points.SeriesNumber(a.meta.Cluster, was.series); !own || was.series == now.series {
		conclude(nil)
		return
	}
	left := Open(a.root, was.series)
	left.Last(func(e *points.Entry, err error) {
		if e == nil {
			conclude(cmp.Or(err, left.Named(tiering.CatalogPrefix, ErrMissing)))
			return
		}
		left.Load(nil, e.Sequence, func(_ *points.Catalog, err error) { conclude(err) })
	})
}

func (a *attempt) noteLost(was memory, cause error) {
	remedy := "mount its disk or put it back"
	if was.url != a.config.URL {
		remedy = "it was last in " + was.url
	}
	known := a.lost != nil
	a.lost = fmt.Errorf("the store has lost the series %s, or some of its restore points (%w): %s; "+
		"to accept the loss, run 'troupe config alter cluster --unset backup.series'", was.series, cause, remedy)
	if !known {
		a.ctx.Logger().Error("the backup has a problem", "error", a.lost)
	}
}
