// Package remotelog reads the object store of tiered storage without a broker, and never changes it. A cluster may use
// the store meanwhile. docs/tiered-storage-format.md describes the objects.
package remotelog

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Store is the reading half of env.ObjectStore, with methods that block.
type Store interface {
	Read(key string, limit int64) ([]byte, error)
	ReadAt(key string, offset int64, into []byte) error
	List(prefix, after string, limit int) ([]env.Object, error)
}

// ErrNoCatalog says that no cluster has used the store.
var ErrNoCatalog = errors.New("the store has no catalog of tiered storage")

// keysListed is the size of one listing.
const keysListed = 1000

// Reader reads one store. It is not safe for concurrent use.
type Reader struct {
	store   Store
	catalog *tiering.Catalog
	backups Backups // may be nil
}

// Open reads the catalog at the top of a store. After a restore, that may not be the Current cluster's.
func Open(store Store) (*Reader, error) { return OpenCluster(store, Original) }

// OpenCluster reads the catalog of one of the Clusters.
func OpenCluster(store Store, name string) (*Reader, error) {
	r := &Reader{store: storeOf(store, name)}
	return r, r.load()
}

// Backups opens the stores of backups.
type Backups interface {
	// OpenBackup is called for each object.
	OpenBackup(url string) (Store, error)
}

// UseBackups lets Read return the records that a restore has not copied out of its backup.
func (r *Reader) UseBackups(b Backups) { r.backups = b }

// load reads the entries from the last snapshot on.
func (r *Reader) load() error {
	last, _, err := listCatalog(r.store)
	if err != nil || r.catalog != nil && r.catalog.Sequence == last {
		return err
	}
	var entries []*tiering.Entry
	for sequence := last; len(entries) == 0 || !entries[0].Snapshot; sequence-- {
		key := tiering.EntryKey(sequence)
		data, err := r.store.Read(key, tiering.EntryBytesMax)
		if err != nil {
			return err
		}
		e, err := tiering.DecodeEntry(sequence, data)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		entries = append([]*tiering.Entry{e}, entries...)
	}
	c, err := tiering.Apply(nil, entries...)
	if err == nil {
		r.catalog = c
	}
	return err
}

// listCatalog returns the sequence of the last entry, and when the entries were written.
func listCatalog(store Store) (last int64, written Cluster, _ error) {
	last = -1
	for after := ""; ; {
		objects, err := store.List(tiering.CatalogPrefix, after, keysListed)
		if err != nil {
			return 0, written, err
		}
		for _, o := range objects {
			if sequence, ok := tiering.ParseEntryKey(o.Key); ok {
				if last < 0 {
					written.earliest = o.Modified
				}
				last = sequence
				written.Latest = o.Modified
			}
			after = o.Key
		}
		if len(objects) < keysListed && last < 0 {
			return 0, written, ErrNoCatalog
		} else if len(objects) < keysListed {
			return last, written, nil
		}
	}
}

// Log is a range of a partition's offsets in the store.
type Log struct {
	Topic     string
	Partition protocol.TopicPartition
	// Start and End bound the offsets. End is exclusive.
	Start, End int64
	// Bytes is the size of the record batches. It may include some below Start.
	Bytes int64
	// SetAside says that these are not part of the partition: a later leader has used their offsets again.
	SetAside bool

	head    *tiering.Head
	extents []tiering.Extent
}

// Logs lists them by topic ID and partition, without those of deleted topics.
func (r *Reader) Logs() (logs []Log) {
	for _, h := range r.catalog.Heads() {
		if h.Deleted {
			continue
		}
		logs = append(logs, logOf(h))
		for _, s := range h.SetAside {
			l := logOf(h)
			l.Start, l.End, l.Bytes, l.SetAside = s.From, s.End(), tiering.Summarize(s.Extents).Bytes, true
			l.extents = s.Extents
			logs = append(logs, l)
		}
	}
	return logs
}

func logOf(h *tiering.Head) Log {
	return Log{
		Topic: h.Topic, Partition: h.Partition, Start: h.Start, End: h.End, Bytes: h.Bytes(),
		head: h, extents: h.Extents,
	}
}

// Read passes the chunks of a log from an offset on to visit, in order and without a gap. It ends with the first error
// of visit or of the store. A damaged object is no error, but a Chunk that says so.
func (r *Reader) Read(l Log, from int64, visit func(Chunk) error) error {
	for next := max(from, l.Start); next < l.End; {
		err := r.walk(l, l.extents, &next, visit)
		if !errors.Is(err, errHeadChanged) {
			return err
		}
		h := r.catalog.Head(l.Partition)
		if h == nil || h.Deleted || h.Generation != l.head.Generation {
			h = &tiering.Head{Start: l.End, End: l.End}
		}
		if h.End < l.End {
			return fmt.Errorf("the log was truncated to offset %d meanwhile", h.End)
		}
		l.head, l.extents = h, h.Extents
		if h.Start > next {
			if err := visit(Chunk{Start: next, End: min(h.Start, l.End), Err: ErrExpired}); err != nil {
				return err
			}
			next = h.Start
		}
	}
	return nil
}

// errHeadChanged says that an object is gone, and that the catalog no longer has the head which named it.
var errHeadChanged = errors.New("the partition has changed")

// walk visits the chunks below some extents from next on, and moves next.
func (r *Reader) walk(l Log, extents []tiering.Extent, next *int64, visit func(Chunk) error) error {
	for _, e := range extents[tiering.Find(extents, *next):] {
		if *next >= l.End {
			break
		}
		c := Chunk{Start: *next, End: min(e.End, l.End)}
		below, err := r.download(l, e, &c)
		if errors.Is(err, fs.ErrNotExist) && !l.SetAside {
			if err := r.load(); err != nil {
				return err
			}
			if h := r.catalog.Head(l.Partition); h == nil || h.Version != l.head.Version {
				return errHeadChanged
			}
		}
		switch {
		case err == nil && e.IsPage():
			err = r.walk(l, below, next, visit)
		case err == nil || isDamage(err):
			c.Err, *next = err, c.End
			err = visit(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
