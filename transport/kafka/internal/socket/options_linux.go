package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// LimitUnsent makes writes wait while the socket holds this many bytes that it has not transmitted yet. An autotuned
// send buffer then grows only by the bytes in flight. Without the limit, a client that stops reading would hold several
// MiB, and a slow one would seem to have stopped: a full socket becomes writable only when a third of it is free.
func LimitUnsent(tcp *net.TCPConn, bytes int) {
	control(tcp, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
}

func receiveBufferSize(tcp *net.TCPConn) (bytes int, known bool) {
	control(tcp, func(fd int) {
		size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF)
		bytes, known = size, err == nil
	})
	return bytes, known
}

// control calls f unless the socket is closed.
func control(tcp *net.TCPConn, f func(fd int)) {
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
