package remotelog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// ErrExpired is the Err of a chunk whose records a running cluster has deleted since the log was listed.
var ErrExpired = errors.New("the records were deleted meanwhile")

var (
	errLost     = errors.New("the records are in neither tier")
	errBorrowed = errors.New("a restore has not copied the records out of its backup yet")
)

// Chunk is the records with the offsets [Start, End), or the reason why they cannot be read.
type Chunk struct {
	Start, End int64
	Err        error

	stored tiering.Chunk
}

// Batches yields the record batches, whose checksums are verified. The first may begin below Start.
func (c Chunk) Batches(yield func(record.Batch) bool) {
	for _, b := range c.stored.Each {
		if b.NextOffset() > c.Start && b.BaseOffset() < c.End && !yield(b) {
			return
		}
	}
}

// Aborted reports whether one of the batches belongs to an aborted transaction.
func (c Chunk) Aborted(b record.Batch) bool {
	return b.IsTransactional() && slices.ContainsFunc(c.stored.Aborted, func(t format.AbortedTxn) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= t.LastOffset
	})
}

// download returns the extents of a page, or fills c.
func (r *Reader) download(l Log, e tiering.Extent, c *Chunk) (below []tiering.Extent, err error) {
	if e.IsLost() {
		return nil, errLost
	}
	tp, data := l.Partition, make([]byte, e.Size)
	if err := r.readExtent(l, e, data); err != nil {
		return nil, err
	}
	if e.IsPage() {
		below, err = tiering.DecodePage(e, data)
	} else {
		c.stored, err = verifiedChunk(tp, e, data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.Key(tp), err)
	}
	return tiering.Before(below, e.End), nil
}

func (r *Reader) readExtent(l Log, e tiering.Extent, into []byte) error {
	key, from := e.Key(l.Partition), l.head.Restored
	if !e.IsBorrowed() {
		return r.store.ReadAt(key, int64(e.Position), into)
	}
	if r.backups == nil || from.URL == "" {
		return errBorrowed
	}
	store, err := r.backups.OpenBackup(from.URL)
	if err == nil {
		_, key, _ = strings.Cut(key, "/")
		err = store.ReadAt(points.Root+from.Series+"/"+key, int64(e.Position), into)
	}
	if err != nil {
		return fmt.Errorf("%w, and reading %s fails: %w", errBorrowed, from.URL, err)
	}
	return nil
}

func verifiedChunk(tp protocol.TopicPartition, e tiering.Extent, data []byte) (none tiering.Chunk, _ error) {
	c, err := tiering.DecodeChunk(tp, e, data)
	if err != nil {
		return none, err
	}
	for _, b := range c.Each {
		if err := b.Verify(); err != nil {
			return none, fmt.Errorf("%w: the batch at offset %d: %w", tiering.ErrCorrupt, b.BaseOffset(), err)
		}
	}
	return c, nil
}

// isDamage reports whether an error is about one object, and not about the access to the store.
func isDamage(err error) bool {
	return errors.Is(err, tiering.ErrCorrupt) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errLost) || errors.Is(err, errBorrowed)
}
