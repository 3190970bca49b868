package osenv

import (
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
)

// sendBufferMax bounds the send buffer that a connection requests, in bytes. Only unacknowledged bytes use memory.
const sendBufferMax = 32 << 20

// sendBufferRequest is the value for SO_SNDBUF on this host. It is 0 without Linux's settings.
var sendBufferRequest = sync.OnceValue(func() int {
	autotuned, _ := os.ReadFile("/proc/sys/net/ipv4/tcp_wmem")
	explicit, _ := os.ReadFile("/proc/sys/net/core/wmem_max")
	return chooseSendBuffer(string(autotuned), string(explicit))
})

// enlargeSendBuffer gives a socket the largest send buffer that the host allows. A connection sends at most one buffer
// in a round trip.
func enlargeSendBuffer(socket *net.TCPConn) {
	if bytes := sendBufferRequest(); bytes > 0 {
		_ = socket.SetWriteBuffer(bytes) // autotuning then remains
	}
}

// chooseSendBuffer returns the value for SO_SNDBUF, or 0 if autotuning reaches at least as much. Linux autotunes up to
// the last value of tcp_wmem. SO_SNDBUF turns that off, is capped at wmem_max, and is then doubled: see socket(7).
func chooseSendBuffer(tcpWmem, wmemMax string) int {
	autotuned := lastNumber(tcpWmem)
	request := min(lastNumber(wmemMax), sendBufferMax/2)
	if autotuned == 0 || 2*request <= autotuned {
		return 0
	}
	return request
}

// lastNumber returns 0 unless the last field of a text is a number.
func lastNumber(text string) (n int) {
	for field := range strings.FieldsSeq(text) {
		n, _ = strconv.Atoi(field)
	}
	return n
}
