package disk

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

var errUnwritable = errors.New("cannot write to disk (free up space or repair it; all state is safe in the changelogs)")

// guard is the disk as one database sees it. Pebble ends the process, from goroutines of its own, when its log or its manifest cannot be written; so it never hears of that.
// From the first error on nothing on the disk changes, which is then as after a crash at that moment, and new files are in memory until the database is closed. To refuse
// these would have pebble try again without a rest, and a commit that waits for room in it wait for ever.
type guard struct {
	vfs.FS
	spill   *vfs.MemFS // by base name
	failure atomic.Pointer[error]
}

// err is the first error of the disk. Any goroutine may ask.
func (g *guard) err() error {
	if err := g.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// change does something to the disk unless that has failed, and reports whether it is done.
func (g *guard) change(do func() error) bool { return g.err() == nil && g.note(do()) }

// note remembers an error if it is the first, and reports whether there is none.
func (g *guard) note(err error) bool {
	if err != nil {
		g.failure.CompareAndSwap(nil, new(fmt.Errorf("%w: %w", errUnwritable, err)))
	}
	return err == nil
}

// Create implements vfs.FS.
func (g *guard) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return g.create(name, func() (vfs.File, error) { return g.FS.Create(name, c) })
}

// ReuseForWrite implements vfs.FS.
func (g *guard) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return g.create(name, func() (vfs.File, error) { return g.FS.ReuseForWrite(old, name, c) })
}

func (g *guard) create(name string, onDisk func() (vfs.File, error)) (vfs.File, error) {
	f := &guarded{by: g, table: strings.HasSuffix(name, ".sst")}
	if g.change(func() (err error) { f.File, err = onDisk(); return err }) {
		return f, nil
	}
	return g.spill.Create(g.PathBase(name), vfs.WriteCategoryUnspecified)
}

// Open implements vfs.FS.
func (g *guard) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	if f, err := g.spill.Open(g.PathBase(name)); err == nil {
		return f, nil
	}
	return g.FS.Open(name, options...)
}

// Stat implements vfs.FS.
func (g *guard) Stat(name string) (vfs.FileInfo, error) {
	if info, err := g.spill.Stat(g.PathBase(name)); err == nil {
		return info, nil
	}
	return g.FS.Stat(name)
}

// OpenDir implements vfs.FS.
func (g *guard) OpenDir(name string) (vfs.File, error) {
	f, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &guarded{File: f, by: g}, nil
}

// Rename implements vfs.FS. Pebble renames nothing that it reads before it is opened again.
func (g *guard) Rename(old, name string) error {
	g.change(func() error { return g.FS.Rename(old, name) })
	return nil
}

// Remove implements vfs.FS. Pebble gets along with its errors.
func (g *guard) Remove(name string) error {
	if g.err() == nil {
		return g.FS.Remove(name)
	}
	_ = g.spill.Remove(g.PathBase(name)) // one on the disk stays: the manifest there may still name it
	return nil
}

// guarded is a file on the disk that is written.
type guarded struct {
	vfs.File
	by    *guard
	table bool
}

// told is what pebble hears. A table is the one file that it reads while it is open, and it makes one again that could not be written.
func (f *guarded) told(done bool) error {
	if done || !f.table {
		return nil
	}
	return f.by.err()
}

// Write implements vfs.File.
func (f *guarded) Write(b []byte) (int, error) {
	if err := f.told(f.by.change(func() error { _, err := f.File.Write(b); return err })); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Sync implements vfs.File.
func (f *guarded) Sync() error { return f.told(f.by.change(f.File.Sync)) }

// SyncData implements vfs.File.
func (f *guarded) SyncData() error { return f.told(f.by.change(f.File.SyncData)) }

// SyncTo implements vfs.File.
func (f *guarded) SyncTo(length int64) (full bool, err error) {
	done := f.by.change(func() (err error) { full, err = f.File.SyncTo(length); return err })
	return full, f.told(done)
}

// Close implements vfs.File.
func (f *guarded) Close() error { return f.told(f.by.note(f.File.Close())) }
