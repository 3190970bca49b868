//go:build unix

package osenv

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

// flock takes the exclusive lock of an open file, or fails with env.ErrLocked: also that which a JVM takes, as Apache Kafka does.
func flock(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return env.ErrLocked
	}
	if err != nil {
		return pathError("flock", f, err)
	}
	return lockRecords(f)
}

// links is how many names a file has.
func links(info fs.FileInfo) int {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(s.Nlink)
	}
	return 0
}

// space tells what an unprivileged process may still use, and the size of the file system.
func space(dir *os.File) (available, total int64, err error) {
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &st); err != nil {
		return 0, 0, pathError("fstatfs", dir, err)
	}
	block := int64(st.Bsize)
	return int64(st.Bavail) * block, int64(st.Blocks) * block, nil
}

// writeNow gives a socket what it has room for, without waiting, and is how many bytes that were: none after an error.
func writeNow(socket syscall.RawConn, b []byte) (n int) {
	_ = socket.Write(func(fd uintptr) bool {
		n, _ = syscall.Write(int(fd), b)
		return true
	})
	return max(n, 0)
}
