//go:build !linux

package socket

import "net"

// LimitUnsent does nothing on this platform.
func LimitUnsent(*net.TCPConn, int) {}

func receiveBufferSize(*net.TCPConn) (bytes int, known bool) { return 0, false }
