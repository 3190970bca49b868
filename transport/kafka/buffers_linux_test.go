package kafka

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

func socketOption(t *testing.T, tcp *net.TCPConn, level, name int) (value int) {
	t.Helper()
	raw, err := tcp.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	closed := raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), level, name) })
	if closed != nil || err != nil {
		t.Fatal(closed, err)
	}
	return value
}

func TestOnlyRemoteClientsWithoutASetSizeAreAutotuned(t *testing.T) {
	const size = 5000
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
	for _, c := range []struct{ remote, set, fixed bool }{
		{remote: true}, {remote: true, set: true, fixed: true}, {fixed: true}, {set: true, fixed: true},
	} {
		config := ListenerConfig{SendBuffer: size, ReceiveBuffer: size}
		if !c.set {
			config.AutotuneSend = true
			config.ReceiveGrowth = wire.NewMemory(1 << 30)
		}
		tcp := dial(t, l).(*net.TCPConn)
		config.sizeBuffers(tcp, c.remote)
		send := socketOption(t, tcp, unix.SOL_SOCKET, unix.SO_SNDBUF)
		receive := socketOption(t, tcp, unix.SOL_SOCKET, unix.SO_RCVBUF)
		unsent := socketOption(t, tcp, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		if (send == 2*size) != c.fixed || (receive == 2*size) != c.fixed || (unsent == size) == c.fixed {
			t.Errorf("%+v: send buffer %d, receive buffer %d, unsent limit %d", c, send, receive, unsent)
		}
	}
}

func TestReceiveBuffersGrowWithinTheirBudget(t *testing.T) {
	const base, budget = 10_000, 100_000
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
	config := ListenerConfig{ReceiveBuffer: base, ReceiveGrowth: wire.NewMemory(budget)}
	grow := func(tcp *net.TCPConn, excess int) { _ = tcp.SetReadBuffer(base + excess/2) } // as autotuning would
	expect := func(tcp *net.TCPConn, excess int, charged int64) {
		t.Helper()
		got := socketOption(t, tcp, unix.SOL_SOCKET, unix.SO_RCVBUF) - 2*base
		if got != excess || config.ReceiveGrowth.InUse() != charged {
			t.Fatalf("excess %d, charged %d; want %d and %d", got, config.ReceiveGrowth.InUse(), excess, charged)
		}
	}
	first := dial(t, l).(*net.TCPConn)
	grow(first, 0)
	growth := config.sizeBuffers(first, true)
	grow(first, 80_000)
	growth.Received(1 << 20)
	expect(first, 80_000, 80_000)

	second := dial(t, l).(*net.TCPConn)
	grow(second, 40_000)
	config.sizeBuffers(second, true)
	expect(second, 0, 80_000)

	grow(first, 120_000)
	growth.Received(1 << 20)
	expect(first, 80_000, 80_000)
	growth.Release()
	expect(first, 80_000, 0)
}
