package api

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Pipelined produce requests reach their partitions in groups of up to this size and age, so that each partition
// appends, replicates and flushes its share at once.
const (
	heldBytesMax = 1 << 20
	heldTimeMax  = time.Millisecond
)

// heldProduces are batches that wait for the requests that have arrived behind them. It belongs to the goroutine that
// prepares and handles the connection's requests.
type heldProduces struct {
	enabled bool
	batches []heldProduce
	bytes   int
	since   time.Duration // arrival of the first
}

type heldProduce struct {
	to  actors.PID
	msg *protocol.Produce
}

// HoldProduces lets the connection delay batches while more requests are at hand. The caller must then call
// SendProduces before it waits for anything, and before it closes the connection.
func (c *Conn) HoldProduces() { c.held.enabled = true }

// SendProduces sends the held batches to their partitions, in order.
func (c *Conn) SendProduces() {
	h := &c.held
	for _, b := range h.batches {
		c.System.Send(b.to, b.msg)
	}
	clear(h.batches)
	h.batches, h.bytes = h.batches[:0], 0
}

// hold queues a batch of a request that arrived at the given time.
func (h *heldProduces) hold(to actors.PID, m *protocol.Produce, arrived time.Duration) {
	if len(h.batches) == 0 {
		h.since = arrived
	}
	h.batches, h.bytes = append(h.batches, heldProduce{to, m}), h.bytes+len(m.Batch)
}

// full reports whether the held batches must leave as soon as their request is handled.
func (h *heldProduces) full() bool { return !h.enabled || h.bytes >= heldBytesMax }

// mayWaitFor reports whether the held batches may wait while a request is prepared and handled.
func (h *heldProduces) mayWaitFor(c *Call) bool {
	return c.Row.Key == keyProduce && c.Arrived-h.since < heldTimeMax
}

// produceUnpacking is Unpacking with a meter that sends the held batches before it may wait.
func (c *Conn) produceUnpacking() record.Unpacking {
	u := c.Unpacking
	if u.Meter != nil {
		u.Meter = sendingMeter{c}
	}
	return u
}

type sendingMeter struct{ conn *Conn }

// Take implements record.Meter.
func (m sendingMeter) Take(n int) error {
	m.conn.SendProduces()
	return m.conn.Unpacking.Meter.Take(n)
}
