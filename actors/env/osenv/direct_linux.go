package osenv

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

// SupportsDirect implements env.DirectFS.
func (r *rooted) SupportsDirect() bool { return r.support().direct }

// WriteDirect implements env.DirectFile. O_DIRECT would also apply to the readers of the file's descriptor, so it opens
// a second one.
func (f *file) WriteDirect(bufs [][]byte, off int64) (int64, error) {
	if !f.support().direct {
		return 0, env.ErrUnsupported
	}
	if f.direct == nil {
		// This path leads to the open file, even if it was renamed or deleted.
		opened, err := os.OpenFile("/proc/self/fd/"+strconv.Itoa(f.fd), os.O_WRONLY|unix.O_DIRECT, 0)
		if err != nil {
			return 0, fmt.Errorf("%w: %w", env.ErrUnsupported, pathError("open with O_DIRECT", f.f, err))
		}
		f.direct = &file{f: opened, fd: int(opened.Fd())}
	}
	n, err := writev(f.direct.pwritev, bufs, off)
	runtime.KeepAlive(f.direct)
	err = pathError("pwritev", f.f, err)
	if errors.Is(err, unix.EINVAL) { // the device has larger blocks
		return 0, fmt.Errorf("%w: %w", env.ErrUnsupported, err)
	}
	return n, err
}

// MapHugePage implements env.HugePages. Older kernels do not align a mapping, so it maps twice the size. The half that
// is never touched takes no memory.
func (*rooted) MapHugePage() (memory []byte, unmap func(), err error) {
	const size = env.HugePageSize
	mapped, err := unix.Mmap(-1, 0, 2*size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return nil, nil, err
	}
	skip := -uintptr(unsafe.Pointer(unsafe.SliceData(mapped))) % size
	_ = unix.Madvise(mapped, unix.MADV_HUGEPAGE) // ordinary pages work too
	return mapped[skip:][:size:size], func() { _ = unix.Munmap(mapped) }, nil
}
