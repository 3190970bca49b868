package storage

import (
	"cmp"
	"errors"
	"io"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/tail"
)

// sendFileMin is the size from which a span is better sent from the page cache than copied from the tail.
const sendFileMin = 32 << 10

// laggingShare: a consumer lags if it is more than 1/laggingShare of the directory's memory behind the log end.
const laggingShare = 16

var errReadOnly = errors.New("the segment is open for reading")

// fileTail is the end of one segment file in memory.
type fileTail struct {
	*tail.Buffer
	of *Tail
	// directEnd is where the last direct write ended. The written bytes after it are in the page cache.
	directEnd atomic.Int64
	// unreadEnd is where the last write ended that was not cached, because the log had no readers.
	unreadEnd atomic.Int64
}

// holdsDirect reports whether some of the cached bytes are not in the page cache.
func (b *fileTail) holdsDirect() bool { return b.directEnd.Load() > b.Bounds().Start }

// pin keeps the segment readable until unpin, and returns a reader of all its bytes, whether they are in the file or
// in the tail. errGone if it was removed.
func (x *file) pin() (env.File, error) {
	if x.absent.Load() {
		return x.pinUnopened(x.absent.Load)
	}
	f, err := x.pinFile()
	if err != nil || x.tail.Load() == nil {
		return f, err
	}
	return tailedFile{x}, nil
}

// pinFrom is pin for a reader of the bytes from pos on. It does not open the file for those that are unwritten.
func (x *file) pinFrom(pos int64) (env.File, error) {
	buffer := x.tail.Load()
	if buffer == nil {
		return x.pin()
	}
	return x.pinUnopened(func() bool { return pos >= buffer.Bounds().Written })
}

// pinUnopened pins x, and leaves it closed if a write is still to come. That write opens it, and the pin then keeps it
// open beyond its deletion.
func (x *file) pinUnopened(awaitsWrite func() bool) (env.File, error) {
	open, err := x.hold()
	if err != nil {
		return nil, err
	}
	if open || awaitsWrite() {
		return tailedFile{x}, nil
	}
	defer x.unpin()
	if _, err := x.pinFile(); err != nil {
		return nil, err
	}
	return tailedFile{x}, nil
}

// readMemory fills b from pos on, if the tail has all of it.
func (x *file) readMemory(b []byte, pos int64) bool {
	buffer := x.tail.Load()
	if buffer == nil {
		return false
	}
	lease := buffer.Lease(pos, pos+int64(len(b)))
	defer lease.Release()
	complete := lease.To-lease.From == int64(len(b))
	if complete {
		lease.CopyTo(b)
	}
	return complete
}

// preferFile gives a span the plain file, which sendfile takes, unless the tail is the better source.
func (s *Span) preferFile() {
	if _, tailed := s.f.(tailedFile); !tailed {
		return
	}
	buffer := s.file.tail.Load()
	b, end := buffer.Bounds(), s.Pos+int64(s.Len)
	inPageCache := s.Pos >= buffer.directEnd.Load() && end <= b.Written
	if end > b.Start && (!inPageCache || s.Len <= sendFileMin) {
		return
	}
	if f := s.file.descriptor(); f != nil {
		s.f = f
	}
}

// noteReader has the next writes stay in memory. The tail may be nil.
func (t *Tail) noteReader() {
	if t != nil && t.read.Load() != readerSweeps {
		t.read.Store(readerSweeps)
	}
}

// noteConsumer keeps the log in the page cache for a while if a consumer's span is not in the tail. With direct writes,
// that consumer would read every byte back from the disk.
func (v *View) noteConsumer(s Span) {
	if v.tail == nil || !v.tail.dir.config.Adaptive || s.file == nil {
		return
	}
	buffer := s.file.tail.Load()
	if buffer == nil || s.Pos >= buffer.Bounds().Start {
		return
	}
	far, behind := v.tail.dir.config.Account.Share()/laggingShare, -s.Pos
	for i := v.segmentOf(s.FirstOffset); i < v.segments() && behind <= far; i++ {
		behind += v.piece(i).size
	}
	evicted := s.Pos >= buffer.unreadEnd.Load() && s.Pos < buffer.directEnd.Load()
	if behind > far || evicted {
		v.tail.lagging.Store(readerSweeps)
	}
}

// tailedFile reads a pinned segment from its tail and its file. It is an env.File and an env.TailedFile.
type tailedFile struct{ x *file }

// ReadAt implements io.ReaderAt.
func (r tailedFile) ReadAt(b []byte, off int64) (int, error) {
	lease := r.x.tail.Load().Lease(off, off+int64(len(b)))
	onDisk, found := int(lease.From-off), int(lease.To-off)
	lease.CopyTo(b[onDisk:])
	lease.Release()
	if onDisk > 0 {
		f := r.x.descriptor()
		if f == nil {
			return 0, r.missing()
		}
		if n, err := f.ReadAt(b[:onDisk], off); n < onDisk {
			return n, err
		}
	}
	if found < len(b) {
		return found, r.missing()
	}
	return found, nil
}

// Visit implements env.TailedFile.
func (r tailedFile) Visit(off int64, length int, memory func([][]byte), disk func(env.File, int)) error {
	lease := r.x.tail.Load().Lease(off, off+int64(length))
	onDisk := int(lease.From - off)
	if onDisk == 0 && lease.To > off {
		defer lease.Release()
		memory(lease.Parts)
		return nil
	}
	lease.Release()
	f := r.x.descriptor()
	if onDisk == 0 || f == nil {
		return r.missing()
	}
	disk(f, onDisk)
	return nil
}

// missing is the error for bytes that are in neither place.
func (r tailedFile) missing() error {
	if r.x.isGone() {
		return errGone
	}
	return cmp.Or(r.x.tail.Load().of.lost(), io.EOF)
}

// Size implements env.File.
func (r tailedFile) Size() (int64, error) { return r.x.tail.Load().Bounds().End, nil }

// WriteAt, and the other methods that would change the file, fail.
func (tailedFile) WriteAt([]byte, int64) (int, error)      { return 0, errReadOnly }
func (tailedFile) WritevAt([][]byte, int64) (int64, error) { return 0, errReadOnly }
func (tailedFile) Truncate(int64) error                    { return errReadOnly }
func (tailedFile) Reserve(int64, int64) error              { return errReadOnly }
func (tailedFile) Sync() error                             { return errReadOnly }
func (tailedFile) Close() error                            { return errReadOnly }
