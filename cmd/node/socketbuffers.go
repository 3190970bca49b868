package node

import (
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// A cgroup also counts socket buffers. Below tightMemoryLimit, each receive buffer gets one fraction of the limit, and
// those of remote clients share another to grow into.
const (
	tightMemoryLimit     = 4 << 30 // bytes
	receiveBufferDivisor = 8192
	receiveGrowthDivisor = 16
)

// socketBuffers are the fields of kafka.ListenerConfig that size socket buffers.
type socketBuffers struct {
	send, receive int
	autotuneSend  bool
	receiveGrowth *wire.Memory
}

// newSocketBuffers lets the kernel size the buffers that the operator has not set.
func newSocketBuffers(settings *config.Broker) socketBuffers {
	static := settings.Values().Static
	_, sendSet := config.Find(static, "socket.send.buffer.bytes")
	_, receiveSet := config.Find(static, "socket.receive.buffer.bytes")
	b := socketBuffers{
		send: settings.SocketSendBufferBytes, receive: settings.SocketReceiveBufferBytes, autotuneSend: !sendSet,
	}
	limit := settings.Int("memory.limit.bytes")
	if !receiveSet && limit > 0 && limit < tightMemoryLimit {
		b.receive = int(limit / receiveBufferDivisor)
		b.receiveGrowth = wire.NewMemory(limit / receiveGrowthDivisor)
	}
	return b
}
