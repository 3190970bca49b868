package osenv

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// ReadCached implements env.CachedFile by preadv2. A file system without RWF_NOWAIT refuses the call.
func (f *file) ReadCached(p []byte, off int64) bool {
	n, err := unix.Preadv2(f.fd, [][]byte{p}, off, unix.RWF_NOWAIT)
	runtime.KeepAlive(f.f)
	return err == nil && n == len(p)
}
