package osenv

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

// durable is an env.DurableFile. Whole blocks go to the disk by one O_DIRECT write with O_DSYNC, which neither touches the page cache nor
// looks for dirty pages of the file: two thirds of the processor time of write and fdatasync. Anything else, and everything on file systems
// without O_DIRECT, is written and synced.
type durable struct {
	env.DurableFile          // the other way
	direct          *os.File // nil: there is none
	block           []byte   // aligned scratch
	contiguous      []byte   // mapped scratch for large writes; nil until there is one
}

// OpenDurable implements env.FS.
func (r *rooted) OpenDurable(name string) (env.DurableFile, error) {
	synced, err := env.SyncEach(r.Open(name, true))
	if err != nil || !r.support().direct {
		return synced, err
	}
	direct, err := r.root.OpenFile(filepath.FromSlash(name), os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, fileMode)
	if err != nil { // EINVAL where there is no O_DIRECT
		return synced, nil
	}
	return &durable{DurableFile: synced, direct: direct}, nil
}

// WriteAt implements env.DurableFile.
func (d *durable) WriteAt(p []byte, off int64) (int, error) {
	if d.direct == nil || len(p) == 0 || len(p)%env.BlockSize != 0 || off%env.BlockSize != 0 {
		return d.DurableFile.WriteAt(p, off)
	}
	inHugePage := uintptr(unsafe.Pointer(unsafe.SliceData(p)))%env.HugePageSize == 0
	if !inHugePage && len(p) >= contiguousFrom && len(p) <= contiguousSize && d.mapContiguous() {
		p = d.contiguous[:copy(d.contiguous, p)]
	} else if !aligned(p) {
		if len(d.block) < len(p) {
			d.block = alignedBlocks(len(p))
		}
		p = d.block[:copy(d.block, p)]
	}
	n, err := d.direct.WriteAt(p, off)
	runtime.KeepAlive(p)
	if errors.Is(err, unix.EINVAL) { // it wants larger blocks
		_ = d.direct.Close()
		d.direct = nil
		return d.DurableFile.WriteAt(p, off)
	}
	return n, err
}

// Close implements env.DurableFile.
func (d *durable) Close() error {
	err := d.DurableFile.Close()
	if d.direct != nil {
		err = errors.Join(err, d.direct.Close())
	}
	if d.contiguous != nil {
		err = errors.Join(err, unix.Munmap(d.contiguous))
		d.contiguous = nil
	}
	return err
}

func aligned(p []byte) bool { return uintptr(unsafe.Pointer(unsafe.SliceData(p)))%env.BlockSize == 0 }

// alignedBlocks returns at least size bytes, in whole blocks that begin at a multiple of their size.
func alignedBlocks(size int) []byte {
	b := make([]byte, size+env.BlockSize)
	skip := -int(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) & (env.BlockSize - 1)
	return b[skip : skip+size]
}

// Writes between these sizes are copied to a huge page: the device then gets one memory segment, not one per page.
const (
	contiguousFrom = 32 << 10
	contiguousSize = 2 << 20
)

func (d *durable) mapContiguous() bool {
	if d.contiguous == nil {
		b, err := unix.Mmap(-1, 0, contiguousSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
		if err != nil {
			return false
		}
		_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // ordinary pages work too
		d.contiguous = b
	}
	return true
}
