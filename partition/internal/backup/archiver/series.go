package archiver

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// keysListed is the size of one listing, and readsAtOnce bounds the downloads of entries.
const keysListed, readsAtOnce = 1000, 16

// Series reads one.
type Series struct {
	Name  string
	Store bucket.Client
}

// Open returns a series in a store, without any request.
func Open(root bucket.Client, name string) Series {
	return Series{name, root.Under(points.SeriesPrefix(name))}
}

// ListSeries returns the names of those in a store.
func ListSeries(root bucket.Client, then func([]string, error)) {
	var names []string
	var next func(after string)
	next = func(after string) {
		root.List(points.Root, after, 1, func(objects []env.Object, err error) {
			if err != nil || len(objects) == 0 {
				then(names, err)
				return
			}
			name, _, inSeries := strings.Cut(strings.TrimPrefix(objects[0].Key, points.Root), "/")
			if inSeries && (len(names) == 0 || names[len(names)-1] != name) {
				names = append(names, name)
			}
			next(max(objects[0].Key, points.SeriesPrefix(name)+"~"))
		})
	}
	next("")
}

// IsDamage reports whether an error is about an object, and not about the access to the store.
func IsDamage(err error) bool {
	kind := bucket.KindOf(err)
	return err != nil && (kind == bucket.Corrupt || kind == bucket.Missing || errors.Is(err, tiering.ErrBrokenChain) ||
		errors.Is(err, env.ErrArchived))
}

// Named makes an error name its object.
func (s Series) Named(key string, err error) error {
	switch path := s.Store.Path(key); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w", path, ErrMissing)
	case err != nil && !strings.Contains(err.Error(), path):
		return fmt.Errorf("%s: %w", path, err)
	}
	return err
}

type missing struct{}

func (missing) Error() string { return "the object is missing" }
func (missing) Unwrap() error { return fs.ErrNotExist }

// ErrMissing is fs.ErrNotExist for an object of a backup.
var ErrMissing error = missing{}

// Each passes the objects under a prefix to visit, a listing at a time.
func (s Series) Each(prefix, after string, visit func([]env.Object, func(error)), then func(error)) {
	s.Store.List(prefix, after, keysListed, func(objects []env.Object, err error) {
		if err != nil {
			then(err)
			return
		}
		visit(objects, func(err error) {
			if err != nil || len(objects) < keysListed {
				then(err)
				return
			}
			s.Each(prefix, objects[len(objects)-1].Key, visit, then)
		})
	})
}

// Sequences lists those of the entries from one on.
func (s Series) Sequences(from int64, then func([]int64, error)) {
	after := ""
	if from > 0 {
		after = tiering.EntryKey(from - 1)
	}
	s.numbered(tiering.CatalogPrefix, after, tiering.ParseEntryKey, then)
}

func (s Series) numbered(prefix, after string, parse func(key string) (int64, bool), then func([]int64, error)) {
	var all []int64
	s.Each(prefix, after, func(objects []env.Object, next func(error)) {
		for _, o := range objects {
			if sequence, ok := parse(o.Key); ok {
				all = append(all, sequence)
			}
		}
		next(nil)
	}, func(err error) { then(all, err) })
}

// Entry downloads one.
func (s Series) Entry(sequence int64, then func(*points.Entry, error)) {
	key := tiering.EntryKey(sequence)
	s.Store.Read(key, tiering.EntryBytesMax, func(data []byte, err error) {
		if err != nil {
			then(nil, s.Named(key, err))
			return
		}
		var e *points.Entry
		s.Store.Offload(func() (err error) {
			e, err = points.DecodeEntry(sequence, data)
			return err
		}, func(err error) { then(e, s.Named(key, err)) })
	})
}

// Last downloads the last entry. It is nil if there is none.
func (s Series) Last(then func(*points.Entry, error)) {
	s.Written(func(all []int64, err error) {
		if err != nil || len(all) == 0 {
			then(nil, err)
			return
		}
		s.Entry(all[len(all)-1], then)
	})
}

// Written lists the sequences of all entries. It ends with the last that has a receipt, even if that entry is missing.
func (s Series) Written(then func([]int64, error)) {
	s.receipts(func(receipts []int64, err error) {
		if err != nil {
			then(nil, err)
			return
		}
		s.Sequences(0, func(all []int64, err error) {
			if n := len(receipts); n > 0 && (len(all) == 0 || all[len(all)-1] < receipts[n-1]) {
				all = append(all, receipts[n-1])
			}
			then(all, err)
		})
	})
}

func (s Series) receipts(then func([]int64, error)) {
	s.numbered(points.ReceiptsPrefix, "", points.ParseReceiptKey, then)
}

// Load returns the catalog after an entry. known, which may be nil, saves downloads if it is a little earlier.
func (s Series) Load(known *points.Catalog, sequence int64, then func(*points.Catalog, error)) {
	s.Entry(sequence, func(last *points.Entry, err error) {
		if err != nil {
			then(nil, err)
			return
		}
		from := last.Snapshot
		if known != nil && from <= known.Sequence && known.Sequence < sequence {
			from = known.Sequence + 1
		} else {
			known = nil
		}
		var entries []*points.Entry
		bucket.Each(int(sequence-from), readsAtOnce, func(i int, done func(error)) {
			entries = append(entries, nil) // a corrupt entry could ask for any number
			s.Entry(from+int64(i), func(e *points.Entry, err error) {
				entries[i] = e
				done(err)
			})
		}, func(err error) {
			if err != nil {
				then(nil, err)
				return
			}
			var c *points.Catalog
			s.Store.Offload(func() (err error) {
				c, err = points.Apply(known, append(entries, last)...)
				return err
			}, func(err error) {
				if err != nil && known != nil {
					s.Load(nil, sequence, then)
					return
				}
				then(c, s.Named(tiering.CatalogPrefix, err))
			})
		})
	})
}

// Search returns the last restore point at or before a time, or zero if the oldest is later. If a damaged entry may be
// a better one, the error says so beside the result.
func (s Series) Search(last points.Header, at int64, then func(points.Ref, error)) {
	switch {
	case last.Latest.Time <= at:
		then(last.Latest, nil)
		return
	case last.Oldest.Time > at:
		then(points.Ref{}, nil)
		return
	}
	// Invariant: the entry low has best as its last point, and none from high on is known to have an earlier one.
	best, low, high := last.Oldest, last.Oldest.Point, last.Latest.Point
	var doubt error
	var probe func(middle, sequence int64, damage error)
	probe = func(middle, sequence int64, damage error) {
		if sequence >= high && middle < high {
			high, doubt = middle, damage
			middle, damage = (low+high+1)/2, nil
			sequence = middle
		}
		if high-low <= 1 {
			then(best, doubt)
			return
		}
		s.Entry(sequence, func(e *points.Entry, err error) {
			switch {
			case IsDamage(err):
				probe(middle, sequence+1, errors.Join(damage, err))
			case err != nil:
				then(points.Ref{}, err)
			case e.Latest.Time > at:
				probe(middle, high, damage)
			default:
				best, low = e.Latest, sequence
				probe((low+high+1)/2, (low+high+1)/2, nil)
			}
		})
	}
	probe((low+high+1)/2, (low+high+1)/2, nil)
}

// Walk passes the pages and chunks of a log to visit in order, each page before what it lists. A page comes with the
// error of its download, after which the walk can go on.
func (s Series) Walk(l *points.Log, visit func(e tiering.Extent, failure error, next func(error)), then func(error)) {
	var walk func(extents []tiering.Extent, then func(error))
	walk = func(extents []tiering.Extent, then func(error)) {
		bucket.Each(len(extents), 1, func(i int, done func(error)) {
			e := extents[i]
			if !e.IsPage() {
				visit(e, nil, done)
				return
			}
			s.Store.Page(l.Partition, e, func(below []tiering.Extent, failure error) {
				visit(e, s.Named(e.Key(l.Partition), failure), func(err error) {
					if err != nil {
						done(err)
						return
					}
					walk(below, done)
				})
			})
		}, then)
	}
	walk(l.Extents, then)
}

// Chunk downloads and verifies one of a log, and passes it to use outside the loop. It is valid during that call.
func (s Series) Chunk(
	l *points.Log, e tiering.Extent, keys points.Keys, use func(tiering.Chunk) error, then func(error),
) {
	s.Store.Extent(l.Partition, e, func(err error) { then(s.Named(e.Key(l.Partition), err)) }, func(data []byte) error {
		c, err := l.Decode(e, data, keys)
		if err != nil {
			return err
		}
		return use(c)
	})
}

// Pins lists all, also those that have expired.
func (s Series) Pins(then func([]points.Pin, error)) {
	var pins []points.Pin
	s.Each(points.PinsPrefix, "", func(objects []env.Object, next func(error)) {
		for _, o := range objects {
			if pin, ok := points.ParsePin(o.Key); ok {
				pins = append(pins, pin)
			}
		}
		next(nil)
	}, func(err error) { then(pins, err) })
}
