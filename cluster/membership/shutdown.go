package membership

import (
	"context"
	"encoding/binary"
	"log/slog"
	"sync/atomic"

	msgpack "github.com/hashicorp/go-msgpack/v2/codec"
)

// memberlist's Shutdown does not end a probe in flight: its goroutine waits up to 40 s for the ack. The carrier ends it
// by delivering that ack itself.

const (
	// Source: messageType in memberlist's net.go.
	kindPing = 0
	kindAck  = 2
	// pingsInFlightMax is how many of the latest pings a shutdown acknowledges. An older one times out.
	pingsInFlightMax = 256
)

// recentPings remembers the sequence numbers of the latest pings. It is safe for concurrent use.
type recentPings struct {
	count   atomic.Uint32
	numbers [pingsInFlightMax]atomic.Uint32 // 0: unused
}

// note takes a packet that the local memberlist has encoded, in which a ping is always the first message.
func (p *recentPings) note(b []byte) {
	if b[0] == kindChecksum {
		b = b[5:]
	}
	if b[0] == kindCompound {
		b = b[2+2*int(b[1]):]
	}
	var ping struct{ SeqNo uint32 }
	if b[0] == kindPing && msgpack.NewDecoderBytes(b[1:], &msgpack.MsgpackHandle{}).Decode(&ping) == nil {
		p.numbers[p.count.Add(1)%pingsInFlightMax].Store(ping.SeqNo)
	}
}

// numbered encodes a ping or an ack: its kind, then the MessagePack map {"SeqNo": number}.
func numbered(kind byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(append([]byte{kind}, "\x81\xa5SeqNo\xce"...), number)
}

// Shutdown implements memberlist.Transport. memberlist calls it once, while it still reads packets. It waits only until
// those in memory are handled.
func (c *carrier) Shutdown() error {
	c.stopped.Store(true)
	c.flush() // a queued request for an indirect probe causes another ping
	for i := range c.pings.numbers {
		if number := c.pings.numbers[i].Load(); number != 0 {
			c.inject(numbered(kindAck, number))
		}
	}
	c.flush()
	return nil
}

// untilStopped drops what memberlist's timers log after a shutdown, when the log's writer may be closed.
type untilStopped struct {
	slog.Handler
	stopped *atomic.Bool
}

// Enabled implements slog.Handler.
func (h untilStopped) Enabled(ctx context.Context, level slog.Level) bool {
	return !h.stopped.Load() && h.Handler.Enabled(ctx, level)
}
