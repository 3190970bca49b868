//go:build !linux

package osenv

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

const noAccessTime = 0

func boot() string { return "" }

func blockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }

func outOfInodes(*unix.Statfs_t) bool { return false }

// WritevAt implements env.File by one pwrite a buffer.
func (f *file) WritevAt(bufs [][]byte, off int64) (int64, error) {
	return writev(func(bufs [][]byte, off int64) (int, error) { return f.f.WriteAt(bufs[0], off) }, bufs, off)
}

// Reserve implements env.File.
func (f *file) Reserve(int64, int64) error { return env.ErrUnsupported }

// Sync implements env.File by fsync (F_FULLFSYNC on darwin).
func (f *file) Sync() error { return f.f.Sync() }

// lockRecords has nothing to do: there flock is in the way of a JVM's locks, too.
func lockRecords(*os.File) error { return nil }

// repairFailedWrites has nothing to do: macOS drops the pages of a failed write, and FreeBSD keeps them dirty.
func repairFailedWrites(func(flag int) (*os.File, error), int64) (int64, error) { return 0, nil }

func syncAll(*os.File) error { return env.ErrUnsupported }

// OpenDurable implements env.FS.
func (r *rooted) OpenDurable(name string) (env.DurableFile, error) {
	return env.SyncEach(r.Open(name, true))
}
