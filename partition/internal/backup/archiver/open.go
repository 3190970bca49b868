package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// A cluster continues a series only if its metadata includes the position in the last entry. A copy of the cluster, or
// the cluster after a rollback of its metadata, therefore begins another one, as does a cluster whose entries are
// damaged. Nothing changes the series that it has left.

// open brings the catalog up to date.
func (a *attempt) open(done func(error)) {
	if f := a.auditOf(a.series.Name); f != nil && f.entries && f != a.doubted {
		a.catalog = nil
		a.doubted = f
	}
	known := a.catalog
	if known == nil {
		a.discover(done)
		return
	}
	a.series.Sequences(known.Snapshot, func(all []int64, err error) {
		switch n := int64(len(all)); {
		case err != nil:
			done(storeError{err})
		case n == known.Sequence-known.Snapshot+1 && all[n-1] == known.Sequence:
			done(nil)
		case n == 0 || all[n-1] < known.Sequence:
			a.noteRollback(known.Sequence, done)
		default:
			a.discover(done)
		}
	})
}

// noteRollback keeps a series from being continued if the store has gone back to an earlier state of it.
func (a *attempt) noteRollback(sequence int64, done func(error)) {
	bucket.Steps(done, func(done func(error)) {
		a.series.Sequences(0, func(all []int64, err error) {
			if err != nil || len(all) == 0 {
				done(ofStore(err))
				return
			}
			a.writeReceipt(sequence, func(err error) { done(ofStore(err)) })
		})
	}, a.discover)
}

// discover chooses among the cluster's series.
func (a *attempt) discover(done func(error)) {
	var found []candidate
	highest := 0
	if number, own := points.SeriesNumber(a.meta.Cluster, remembered(a.meta).series); own {
		highest = number // the name of a lost series is not used again
	}
	ListSeries(a.root, func(names []string, err error) {
		if err == nil {
			err = a.checkOwnStore(names)
		}
		if err != nil {
			done(storeError{err})
			return
		}
		bucket.Each(len(names), 1, func(i int, next func(error)) {
			number, own := points.SeriesNumber(a.meta.Cluster, names[i])
			if !own {
				next(nil)
				return
			}
			s := Open(a.root, names[i])
			highest = max(highest, number)
			s.Last(func(e *points.Entry, err error) {
				if e != nil {
					found = append(found, candidate{s, e.Header})
				}
				next(a.unlessDamage(s, err))
			})
		}, func(err error) {
			if err != nil {
				done(storeError{err})
				return
			}
			slices.SortStableFunc(found, func(x, y candidate) int { return cmp.Compare(y.Time, x.Time) })
			a.choose(found, highest, done)
		})
	})
}

// checkOwnStore keeps a branch out of the backup of its original, whichever copy of that it was restored from. A second
// series there would make the original's restore commands ambiguous.
func (a *attempt) checkOwnStore(series []string) error {
	if !a.meta.OwnBackup || len(series) == 0 || len(seriesOf(a.meta.Cluster, slices.Clone(series))) > 0 {
		return nil
	}
	return fmt.Errorf("this branch writes no backup to %s, which has the series %s of another cluster: "+
		"give it its own backup.url, or set backup.enable=false", a.config.URL, series[0])
}

type candidate struct {
	Series
	points.Header
}

func (a *attempt) unlessDamage(s Series, err error) error {
	if IsDamage(err) {
		a.ctx.Logger().Error("a backup series is corrupt or incomplete and cannot be continued",
			"series", s.Name, "error", err)
		return nil
	}
	return err
}

// choose takes the first of some series that the cluster can continue, or begins another.
func (a *attempt) choose(found []candidate, highest int, done func(error)) {
	if len(found) == 0 {
		a.create(points.SeriesName(a.meta.Cluster, highest+1), done)
		return
	}
	c, meta := found[0], a.config.Metadata()
	if !meta.Includes(protocol.MetadataPosition(c.Metadata)) {
		if tiering.MayBeAhead(c.Metadata, meta.Position) && !a.isForeign(c, meta) {
			done(errors.New("the backup was last written with metadata that this node does not have"))
			return
		}
		a.choose(found[1:], highest, done)
		return
	}
	c.Load(nil, c.Sequence, func(catalog *points.Catalog, err error) {
		if err == nil {
			a.series = c.Series
			a.catalog = catalog
			clear(a.lags)
			done(nil)
			return
		}
		if err := a.unlessDamage(c.Series, err); err != nil {
			done(storeError{err})
			return
		}
		a.choose(found[1:], highest, done)
	})
}

func (a *attempt) isForeign(c candidate, meta Metadata) bool {
	lag := a.lags[c.Name]
	foreign := lag.Foreign(c.Metadata, meta.Includes, meta.Sync)
	a.lags[c.Name] = lag
	return foreign
}

func (a *attempt) create(name string, done func(error)) {
	e := &points.Entry{Format: tiering.FormatVersion, Header: points.Header{
		ID: fmt.Sprintf("%016x", a.ctx.Rand()), Time: a.ctx.Now().UnixMilli(),
		Cluster: a.meta.Cluster, Metadata: tiering.Position(a.meta.Position),
	}}
	empty, err := encodeEntry(nil, nil, e, nil)
	if err != nil {
		done(err)
		return
	}
	a.series = Open(a.root, name)
	a.catalog = nil
	clear(a.lags)
	a.commit(empty, func(err error) {
		if err == nil {
			a.ctx.Logger().Info("began a backup series", "series", name, "url", a.config.URL)
		}
		done(err)
	})
}
