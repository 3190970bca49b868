package storage

import (
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
)

// blocks is a file system that can reserve, with as much free as a test says.
type blocks struct {
	*memFS
	free     int64
	reserved map[string]int64 // where the blocks of a file end that has some beyond its end
}

type blocksFile struct {
	env.File
	b    *blocks
	name string
}

func (b *blocks) Space() (int64, int64, error) { return b.free, 1 << 40, nil }

func (b *blocks) Create(name string) (env.File, error) {
	f, err := b.memFS.Create(name)
	return &blocksFile{f, b, name}, err
}

func (b *blocks) Open(name string, write bool) (env.File, error) {
	f, err := b.memFS.Open(name, write)
	return &blocksFile{f, b, name}, err
}

func (f *blocksFile) Reserve(off, length int64) error {
	if f.b.free == 0 {
		return syscall.ENOSPC
	}
	f.b.reserved[f.name] = off + length
	return nil
}

func (f *blocksFile) Truncate(size int64) error {
	delete(f.b.reserved, f.name)
	return f.File.Truncate(size)
}

func newBlocks(t *testing.T, ahead int64) (*fixture, *blocks) {
	t.Helper()
	b := &blocks{memFS: newMemFS(), free: 1 << 40, reserved: map[string]int64{}}
	o := testOptions(b)
	o.Config.SegmentBytes, o.Ahead = 64<<20, ahead
	l, err := Create(o)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{t: t, fs: b.memFS, l: l, ts: 1_600_000_000_000}, b
}

// While little is free no log reserves.
func TestAShortFileSystemIsLeftItsBlocks(t *testing.T) {
	x, b := newBlocks(t, 0)
	b.free = reserveFree - 1
	x.mustAppend(200<<10, 200<<10)
	if len(b.reserved) != 0 {
		t.Fatalf("reserved %v", b.reserved)
	}
	b.free = reserveFree
	for len(b.reserved) == 0 && x.l.EndOffset() < 100 {
		x.mustAppend(200 << 10)
	}
	if len(b.reserved) != 1 {
		t.Fatal("nothing was reserved when there was space again")
	}
	x.check()
}

// A log that must go on has blocks ahead from its first batch, whatever is free.
func TestALogThatMustGoOnHasBlocks(t *testing.T) {
	const ahead = 1 << 20
	x, b := newBlocks(t, ahead)
	b.free = reserveFree - 1
	x.mustAppend(100)
	name := x.l.active.path(logSuffix)
	if got := b.reserved[name]; got < ahead {
		t.Fatalf("blocks up to %d", got)
	}
	b.free = 0
	had := b.reserved[name]
	x.mustAppend(600<<10, 100)
	if got := b.reserved[name]; got != had {
		t.Errorf("blocks up to %d on a full disk, %d before", got, had)
	}
	b.free = reserveFree
	x.mustAppend(100)
	if got, want := b.reserved[name], x.l.active.size+ahead/2; got < want {
		t.Errorf("blocks up to %d, want %d and more", got, want)
	}
	if err := x.l.settle(); err != nil {
		t.Fatal(err)
	}
	if b.reserved[name] == 0 {
		t.Error("a clean stop gives the blocks back; the start may find the disk full")
	}
	x.check()
}
