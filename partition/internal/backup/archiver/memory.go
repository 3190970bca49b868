package archiver

import (
	"fmt"
	"slices"
	"strings"
)

// A store that has lost a series looks like a new one, as does the mount point of a disk that is not mounted. So the
// cluster metadata remembers the series and its URL. The backup continues in another series, and reports the loss until
// the series is back or an operator has deleted that memory.

// remembered returns the series that the cluster has last recorded under its present URL, or nothing.
func (c *coordinator) remembered(meta Metadata) string {
	if series, url, _ := strings.Cut(meta.Remembered, " "); url == c.config.URL {
		return series
	}
	return ""
}

// remember records the current series once it has a restore point, unless the recorded one is missing.
func (a *attempt) remember(done func(error)) {
	was := a.remembered(a.meta)
	if was == a.series.Name {
		a.lost = nil
		done(nil)
		return
	}
	ListSeries(a.root, func(names []string, err error) {
		known := a.lost != nil
		a.lost = nil
		switch {
		case err != nil:
			err = storeError{err}
		case was != "" && !slices.Contains(names, was):
			a.lost = fmt.Errorf("the store has lost the series %s with the earlier restore points: "+
				"mount its disk or put it back; to accept the loss, run "+
				"'troupe config alter cluster --unset backup.series'", was)
			if !known {
				a.ctx.Logger().Error("the backup has a problem", "error", a.lost)
			}
		case a.catalog.Latest.Point > 0:
			a.config.Remember(a.series.Name + " " + a.config.URL)
		}
		done(err)
	})
}
