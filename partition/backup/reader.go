package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/status"
)

// readsAtOnce bounds the small requests in flight.
const readsAtOnce = 16

// choicesNamed bounds the restore points in an error.
const choicesNamed = 10

var (
	// ErrNoPoint is in the error for a series, restore point or topic that the store does not have.
	ErrNoPoint = status.ErrNoPoint
	// ErrAmbiguous is in the error for a store with several series, of which none was chosen.
	ErrAmbiguous = errors.New("the store has several backup series")
	// ErrSeveralTopics is in the error for a name that several topics have had, if no point was chosen.
	ErrSeveralTopics = errors.New("the backup has several topics of this name")
)

// Reader reads the backups in a store, and changes nothing but pins. It must be used in its loop.
type Reader struct {
	root bucket.Client
	keys points.Keys
}

// NewReader returns a reader. Without keys, it can only list.
func NewReader(store env.ObjectStore, loop Loop, keys []string) *Reader {
	return &Reader{bucket.NewLoopClient(loop, &bucket.Bucket{Store: store}), points.NewKeys(keys)}
}

// Series is the backup of one cluster.
type Series struct {
	Name, Cluster string
	// Oldest and Latest are zero without a restore point.
	Oldest, Latest Ref
	// Err is why its last entry cannot be read. The rest is then from the last one that can.
	Err error
}

// Series lists those in the store.
func (r *Reader) Series(then func([]Series, error)) {
	archiver.ListSeries(r.root, func(names []string, err error) {
		if err != nil {
			then(nil, err)
			return
		}
		all := make([]Series, len(names))
		bucket.Each(len(names), readsAtOnce, func(i int, done func(error)) {
			r.header(names[i], func(h points.Header, damage, err error) {
				all[i] = Series{names[i], h.Cluster, h.Oldest, h.Latest, damage}
				done(err)
			})
		}, func(err error) { then(all, err) })
	})
}

// headersTried bounds the search for an entry that can be read.
const headersTried = 256

// header returns that of a series' last readable entry. damage is why later ones are not.
func (r *Reader) header(name string, then func(h points.Header, damage, err error)) {
	r.headerAfter(archiver.Open(r.root, name), -1, then)
}

// headerAfter lists again if an entry above last is missing, because it may have expired since the listing.
func (r *Reader) headerAfter(s archiver.Series, last int64, then func(h points.Header, damage, err error)) {
	s.Written(func(all []int64, err error) {
		var damage error
		var try func(i int)
		try = func(i int) {
			if i < max(0, len(all)-headersTried) {
				then(points.Header{}, damage, err)
				return
			}
			s.Entry(all[i], func(e *points.Entry, err error) {
				switch {
				case err == nil:
					then(e.Header, damage, nil)
				case !archiver.IsDamage(err):
					then(points.Header{}, damage, err)
				case errors.Is(err, archiver.ErrMissing) && all[i] > last:
					r.headerAfter(s, all[len(all)-1], then)
				case damage == nil:
					damage = err
					fallthrough
				default:
					try(i - 1)
				}
			})
		}
		if err != nil {
			all = nil
		}
		try(len(all) - 1)
	})
}

// Choose returns the series of a name, or the only one with restore points if the name is empty.
func (r *Reader) Choose(name string, then func(string, error)) {
	if name != "" && (strings.ContainsAny(name, "/\\") || strings.Trim(name, ".") == "") {
		then("", fmt.Errorf("%w: %q is not the name of a series", ErrNoPoint, name))
		return
	} else if name != "" {
		then(name, nil)
		return
	}
	r.Series(func(all []Series, err error) {
		var names []string
		all = slices.DeleteFunc(all, func(s Series) bool { return s.Latest.Point == 0 && s.Err == nil })
		for _, s := range all {
			names = append(names, fmt.Sprintf("%s (last point %s)", s.Name, FormatTime(s.Latest.Time)))
		}
		switch {
		case err != nil:
			then("", err)
		case len(all) == 0:
			then("", fmt.Errorf("%w: the store has no restore point under %s", ErrNoPoint, points.Root))
		case len(all) > 1:
			then("", fmt.Errorf("%w; choose one with --series: %s", ErrAmbiguous, strings.Join(names, ", ")))
		default:
			then(all[0].Name, nil)
		}
	})
}

// FormatTime shows Unix milliseconds in a form that --at accepts.
func FormatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// Listed is a restore point in a list.
type Listed struct {
	Ref
	Topics, Partitions int
	Bytes              int64
	// Err says that the entry cannot be read. Only its number is known then, and it may be no restore point.
	Err error
	// Omitted is what the point does not have. It is nil with Err.
	Omitted *Omissions
}

// Points lists the restore points of a series, newest first. A positive limit bounds their number.
func (r *Reader) Points(series string, limit int, then func([]Listed, error)) {
	s := archiver.Open(r.root, series)
	s.Written(func(all []int64, err error) {
		if err != nil {
			then(nil, err)
			return
		}
		var out []Listed
		var next func(from, oldest int64)
		next = func(from, oldest int64) {
			if from < oldest || limit > 0 && len(out) >= limit {
				out = slices.DeleteFunc(out, func(l Listed) bool { return l.Point < oldest })
				if limit > 0 {
					out = out[:min(len(out), limit)]
				}
				then(out, nil)
				return
			}
			found := make([]Listed, min(readsAtOnce, from-oldest+1))
			bucket.Each(len(found), readsAtOnce, func(i int, done func(error)) {
				s.Entry(from-int64(i), func(e *points.Entry, err error) {
					if archiver.IsDamage(err) {
						found[i] = Listed{Ref: Ref{Point: from - int64(i)}, Err: err}
						err = nil
					} else if err == nil && e.Point != nil {
						found[i] = Listed{Ref: e.Latest, Topics: e.Topics, Partitions: e.Partitions, Bytes: e.Bytes}
						found[i].Omitted = &e.Point.Omitted
						oldest = max(oldest, e.Oldest.Point)
					}
					done(err)
				})
			}, func(err error) {
				if err != nil {
					then(nil, err)
					return
				}
				out = append(out, slices.DeleteFunc(found, func(l Listed) bool { return l.Point == 0 })...)
				next(from-readsAtOnce, oldest)
			})
		}
		if len(all) == 0 {
			then(nil, fmt.Errorf("%w: the store has no series %s", ErrNoPoint, series))
			return
		}
		r.header(series, func(h points.Header, _, err error) { // the oldest entries may be missing
			if err != nil {
				then(nil, err)
				return
			}
			next(all[len(all)-1], cmp.Or(h.Oldest.Point, max(all[0], 1)))
		})
	})
}

// Selector chooses a restore point. The zero value is the latest of the only series.
type Selector struct {
	Series string
	// Point is its number. Otherwise it is the last one that has nothing from after At.
	Point int64
	At    time.Time
	// Topic makes the default the last point that has a topic of this name.
	Topic string
	// Pinned accepts a point that has expired.
	Pinned bool
}

// Open loads a restore point and decrypts its metadata.
func (r *Reader) Open(sel Selector, then func(*Point, error)) {
	p := &Point{reader: r}
	var last points.Header
	bucket.Steps(func(err error) {
		switch {
		case err == nil:
			then(p, nil)
		case IsDamage(err) && !sel.Pinned && p.Point != 0:
			p.UnlessExpired(err, func(err error) { then(nil, err) })
		default:
			then(nil, err)
		}
	}, func(done func(error)) {
		r.Choose(sel.Series, func(name string, err error) {
			p.Series = name
			p.series = archiver.Open(r.root, name)
			done(err)
		})
	}, func(done func(error)) {
		r.header(p.Series, func(h points.Header, damage, err error) {
			last = h
			p.known = h.Damage
			p.Damaged = h.Damage.From(h.Oldest.Point)
			p.Latest = h.Latest
			p.Oldest = h.Oldest
			switch {
			case err != nil:
				done(err)
			case damage != nil && sel.Point == 0 && (sel.At.IsZero() || sel.At.UnixMilli() >= h.Latest.Time):
				done(fmt.Errorf("%w; the last restore point before it is %d, which --point chooses", damage,
					h.Latest.Point))
			case h.Latest.Point == 0 && sel.Point == 0:
				done(fmt.Errorf("%w: the store has no restore point of the series %s", ErrNoPoint, p.Series))
			default:
				done(nil)
			}
		})
	}, func(done func(error)) { p.find(sel, last, done) }, func(done func(error)) {
		p.series.Settings(p.catalog.Settings, r.keys, func(data []byte, err error) {
			p.Settings = data
			done(err)
		})
	})
}

func (p *Point) find(sel Selector, last points.Header, done func(error)) {
	span := fmt.Sprintf("the series %s has the points %d (%s) to %d (%s)", p.Series,
		last.Oldest.Point, FormatTime(last.Oldest.Time), last.Latest.Point, FormatTime(last.Latest.Time))
	switch {
	case sel.Point != 0 && !sel.Pinned && (sel.Point < last.Oldest.Point || sel.Point > last.Latest.Point):
		done(fmt.Errorf("%w: there is no restore point %d: %s", ErrNoPoint, sel.Point, span))
	case sel.Point != 0:
		p.load(sel.Point, done)
	case !sel.At.IsZero():
		p.series.Search(last, sel.At.UnixMilli(), func(found Ref, err error) {
			switch {
			case archiver.IsDamage(err):
				p.Point = last.Oldest.Point // the first that the search may have needed
				done(fmt.Errorf("%w; the last restore point before it is %d, which --point chooses", err, found.Point))
			case err != nil:
				done(err)
			case found.Point == 0:
				done(fmt.Errorf("%w: no restore point is as early as %s: %s",
					ErrNoPoint, FormatTime(sel.At.UnixMilli()), span))
			default:
				p.load(found.Point, done)
			}
		})
	default:
		p.load(last.Latest.Point, func(err error) {
			if err != nil || sel.Topic == "" {
				done(err)
				return
			}
			p.findTopic(sel.Topic, last, done)
		})
	}
}

// findTopic goes back from the latest point to the last one that has a topic.
func (p *Point) findTopic(name string, last points.Header, done func(error)) {
	var found []Ref
	for _, d := range p.Deleted {
		if d.Topic == name && d.Last.Point >= last.Oldest.Point {
			found = append(found, d.Last)
		}
	}
	if len(p.Partitions(name)) > 0 {
		found = append(found, p.Ref)
	}
	switch {
	case len(found) > 1: // typically, a client has created an empty one after a deletion
		var choices []string
		for _, r := range found[max(0, len(found)-choicesNamed):] {
			choices = append(choices, fmt.Sprintf("%d (%s)", r.Point, FormatTime(r.Time)))
		}
		done(fmt.Errorf("%w: %s was deleted and created again; choose with --point or --at among their last points %s",
			ErrSeveralTopics, name, strings.Join(choices, ", ")))
	case len(found) == 1 && found[0] != p.Ref:
		p.load(found[0].Point, done)
	default:
		done(nil)
	}
}
