package cache

import (
	"cmp"
	"errors"
	"io"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
)

var errRevoked = errors.New("the remote cache has dropped the records: it is short of memory and cannot write files")

// content is where the batches of a chunk are: first in memory, and then in a file.
type content struct {
	memory   *buffer.Buffer
	spilling bool
	file     string
	lent     int      // open loans
	opened   env.File // for the loans, once the memory is gone
}

// open opens a chunk that was ready a moment ago.
func (c *Cache) open(en *entry) (env.File, error) {
	c.lock()
	if en.memory != nil {
		defer c.unlock()
		return c.lend(en), nil
	}
	name := en.file
	c.unlock()
	if name == "" {
		return nil, ErrPending
	}
	f, err := c.FS.Open(name, false)
	if errors.Is(err, fs.ErrNotExist) {
		c.discard(en)
		return nil, ErrPending
	}
	return f, err
}

// loan is a read-only env.File of a chunk in memory. It follows the chunk to the disk, so a slow client pins no memory.
type loan struct {
	cache *Cache
	entry *entry
}

// lend needs the lock.
func (c *Cache) lend(en *entry) *loan {
	en.lent++
	return &loan{c, en}
}

// Visit implements env.TailedFile.
func (l *loan) Visit(off int64, length int, memory func([][]byte), disk func(env.File, int)) error {
	en := l.entry
	length = min(length, en.index.bytes-int(off))
	if length <= 0 {
		return io.EOF
	}
	l.cache.lock()
	b, f := en.memory, en.opened
	if b != nil {
		b.Retain()
		defer b.Release()
	}
	l.cache.unlock()
	switch {
	case b != nil:
		memory([][]byte{b.Bytes()[off:][:length]})
	case f != nil:
		disk(f, length)
	default:
		return errRevoked
	}
	return nil
}

func (l *loan) ReadAt(p []byte, off int64) (n int, err error) {
	failure := l.Visit(off, len(p),
		func(parts [][]byte) { n = copy(p, parts[0]) },
		func(f env.File, _ int) { n, err = f.ReadAt(p, off) })
	if n == len(p) {
		return n, nil
	}
	return n, cmp.Or(failure, err, io.EOF)
}

func (l *loan) Close() error {
	c, en := l.cache, l.entry
	var unused env.File
	c.lock()
	en.lent--
	if en.lent == 0 {
		unused, en.opened = en.opened, nil
		c.changed = c.changed || en.state == evicted
	}
	c.unlock()
	if unused != nil {
		return unused.Close()
	}
	return nil
}

func (l *loan) Size() (int64, error)                  { return int64(l.entry.index.bytes), nil }
func (*loan) WriteAt([]byte, int64) (int, error)      { return 0, errors.ErrUnsupported }
func (*loan) WritevAt([][]byte, int64) (int64, error) { return 0, errors.ErrUnsupported }
func (*loan) Truncate(int64) error                    { return errors.ErrUnsupported }
func (*loan) Reserve(_, _ int64) error                { return errors.ErrUnsupported }
func (*loan) Sync() error                             { return errors.ErrUnsupported }
