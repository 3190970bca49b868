package osenv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

// repairWindow is the size of the largest folio. The kernel evicts a folio only if the request covers all of it.
const repairWindow = 2 << 20

var errStillUnstored = errors.New("the disk lacks data that the page cache has, although it was written again: " +
	"check the disk, and mount it again")

// repairFailedWrites implements [env.FS.RepairFailedWrites] for the file that open opens.
//
// It compares the cached pages with the disk. Evicting them would be simpler, but loses their content, and the kernel
// skips pages that a socket still refers to. A plain rewrite is not enough either: on ext4 the cached page no longer
// knows that its extent is unwritten, so the block would still read as zeros.
func repairFailedWrites(open func(flag int) (*os.File, error), from int64) (repaired int64, err error) {
	f, err := open(os.O_RDONLY)
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	r := &repair{open: open, cache: f, size: info.Size()}
	defer r.close()
	page := int64(os.Getpagesize())
	for from = from / page * page; from < r.size; {
		to := min(r.size, (from/repairWindow+1)*repairWindow)
		n, err := r.window(from, to)
		if errors.Is(err, unix.EIO) || errors.Is(err, unix.ENOSPC) {
			n, err = r.window(from, to) // a sync also reports, once, an earlier write that failed
		}
		if err != nil {
			return repaired, fmt.Errorf("comparing %s with the disk at byte %d: %w", f.Name(), from, err)
		}
		repaired += n
		from = to
	}
	return repaired, nil
}

// repair is one run of repairFailedWrites.
type repair struct {
	open  func(flag int) (*os.File, error)
	cache *os.File
	size  int64

	disk           *os.File // nil until a window has cached pages
	direct         bool     // disk bypasses the cache
	cached, stored []byte
}

// window repairs the bytes [from, to), and returns how many it wrote.
func (r *repair) window(from, to int64) (int64, error) {
	if !anyCached(r.cache, from, to) {
		return 0, nil
	}
	if err := r.prepare(from); err != nil {
		return 0, err
	}
	want := r.cached[:to-from]
	if _, err := r.cache.ReadAt(want, from); err != nil {
		return 0, err
	}
	stored, err := r.isStored(want, from)
	if err != nil || stored && !r.endsInZeros(want, to) {
		return 0, err
	}
	if err := r.rewrite(want, from); err != nil || stored {
		return 0, err
	}
	if stored, err = r.isStored(want, from); err == nil && !stored {
		err = errStillUnstored
	}
	return to - from, err
}

func (r *repair) prepare(from int64) (err error) {
	if r.disk != nil {
		return nil
	}
	size := wholeBlocks(int(min(repairWindow, r.size-from)))
	r.cached, r.stored = make([]byte, size), alignedBlocks(size)
	r.disk, err = r.open(os.O_RDONLY | unix.O_DIRECT)
	r.direct = err == nil
	if errors.Is(err, unix.EINVAL) { // the file system has no direct I/O
		r.disk, err = r.open(os.O_RDONLY)
	}
	return err
}

// isStored reports whether the disk has these bytes, or will get them because their pages are still dirty.
func (r *repair) isStored(want []byte, from int64) (bool, error) {
	if !r.direct {
		if err := r.evict(from); err != nil {
			return false, err
		}
	}
	var n int
	err := uninterrupted(func() (err error) {
		n, err = unix.Pread(int(r.disk.Fd()), r.stored[:wholeBlocks(len(want))], from)
		return err
	})
	if errors.Is(err, unix.EIO) { // a block whose write has failed may be unreadable
		return false, nil
	}
	if err == nil && n < len(want) {
		err = io.ErrUnexpectedEOF
	}
	return bytes.Equal(want, r.stored[:len(want)]), err
}

// endsInZeros reports whether the file's last block is all zeros. So is one that never reached the disk, and the next
// append continues in it.
func (r *repair) endsInZeros(b []byte, to int64) bool {
	last := b[wholeBlocks(len(b))-env.BlockSize:]
	return to == r.size && len(bytes.TrimLeft(last, "\x00")) == 0
}

func (r *repair) rewrite(b []byte, from int64) error {
	f, err := r.open(os.O_WRONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // the sync reports what fails
	if err := r.evict(from); err != nil {
		return err
	}
	if _, err := f.WriteAt(b, from); err != nil {
		return err
	}
	return f.Sync()
}

// evict drops the clean pages of the window that contains a byte.
func (r *repair) evict(at int64) error {
	return unix.Fadvise(int(r.cache.Fd()), at/repairWindow*repairWindow, repairWindow, unix.FADV_DONTNEED)
}

func (r *repair) close() {
	if r.disk != nil {
		_ = r.disk.Close() // it was only read
	}
}

// anyCached reports whether a page of the range may be in the page cache. After a reboot none is.
func anyCached(f *os.File, from, to int64) bool {
	mapped, err := unix.Mmap(int(f.Fd()), from, int(to-from), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return true
	}
	defer func() { _ = unix.Munmap(mapped) }()
	pages := make([]byte, (len(mapped)-1)/os.Getpagesize()+1)
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	return errno != 0 || slices.ContainsFunc(pages, func(state byte) bool { return state&1 == 1 })
}

func wholeBlocks(n int) int { return (n + env.BlockSize - 1) / env.BlockSize * env.BlockSize }
