package storage

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// abortedTail has the entries that a transaction index file lacks. A flush writes them. Until then a crash loses them,
// and recovery finds their markers in the log.
type abortedTail struct {
	// mu is not held during I/O.
	mu sync.Mutex
	// stored is the size of the file. Invariant: entries only grows at its end, so a copy of the slice stays valid.
	stored  int64
	entries []byte
}

func (a *abortedTail) load() (stored int64, entries []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stored, a.entries
}

// appendAborted adds an encoded entry in memory.
func (s *segment) appendAborted(entry []byte) {
	a := s.abortedTail.Load()
	if a == nil {
		a = &abortedTail{stored: int64(s.aborted.Load()) * format.AbortedSize}
		s.abortedTail.Store(a)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.entries = append(a.entries, entry...)
}

// storeAborted writes the entries that the transaction indexes of some segments lack, unless the log was truncated
// since: the names may then be those of other segments. Blocks.
func (sh *shared) storeAborted(segments []*segment, truncations uint64) error {
	if sh.tail == nil || len(segments) == 0 {
		return nil
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if truncations != sh.truncations.Load() {
		return nil
	}
	for _, s := range segments {
		if err := s.storeAborted(); err != nil {
			return fmt.Errorf("writing %q: %w", s.path(txnIndexSuffix), err)
		}
	}
	return nil
}

func (s *segment) storeAborted() error {
	a := s.abortedTail.Load()
	if a == nil || s.file.isGone() {
		return nil
	}
	stored, entries := a.load()
	if len(entries) == 0 {
		return nil
	}
	f, err := openOrCreate(s.file.files.fs, s.path(txnIndexSuffix))
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // a sync follows
	if _, err := f.WriteAt(entries, stored); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stored += int64(len(entries))
	a.entries = slices.Clone(a.entries[len(entries):])
	return nil
}

// abortedIndex reads the first count entries of a transaction index, from its file and from memory.
type abortedIndex struct {
	count   int
	file    env.File // nil if stored is 0
	stored  int64
	entries []byte
}

func (s *segment) openAborted() (*abortedIndex, error) {
	// The count is read first, because an entry is counted after it was added.
	x := &abortedIndex{count: int(s.aborted.Load())}
	x.stored = int64(x.count) * format.AbortedSize
	if a := s.abortedTail.Load(); a != nil {
		x.stored, x.entries = a.load()
	}
	if x.stored == 0 {
		return x, nil
	}
	f, err := s.file.files.fs.Open(s.path(txnIndexSuffix), false)
	if err != nil {
		return nil, fmt.Errorf("opening %q: %w", s.path(txnIndexSuffix), err)
	}
	x.file = f
	return x, nil
}

// ReadAt implements io.ReaderAt.
func (x *abortedIndex) ReadAt(b []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, io.EOF
	}
	if off < x.stored {
		n, err = readFull(x.file, b[:min(int64(len(b)), x.stored-off)], off)
		if err != nil {
			return n, err
		}
	}
	skipped := min(max(off-x.stored, 0), int64(len(x.entries)))
	n += copy(b[n:], x.entries[skipped:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (x *abortedIndex) close() {
	if x.file != nil {
		_ = x.file.Close() // it was only read
	}
}

// abortedBytes returns the whole transaction index. Blocks.
func (s *segment) abortedBytes() ([]byte, error) {
	a := s.abortedTail.Load()
	if a == nil {
		return ReadFile(s.file.files.fs, s.path(txnIndexSuffix))
	}
	stored, entries := a.load()
	if stored == 0 {
		return entries, nil
	}
	b, err := ReadFile(s.file.files.fs, s.path(txnIndexSuffix))
	if err != nil || int64(len(b)) < stored {
		return b, err
	}
	return append(b[:stored], entries...), nil
}
