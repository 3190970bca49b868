package kafka

import (
	"sync"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// restAfter is how long the sender of a busy connection waits for work at least before it gives up its goroutine and its buffer, of up to outKeep. A goroutine
// for every answer would have to grow its stack each time; that is for connections which have had none for as long.
const restAfter = 500 * time.Millisecond

// atOnce is a ticker that has always ticked.
var atOnce = func() <-chan time.Time {
	ticks := make(chan time.Time)
	close(ticks)
	return ticks
}()

// firstBuffer is the size in bytes of the buffer that a sender borrows to begin with: who asks something small now and then leaves no garbage.
const firstBuffer = 2 << 10

var firstBuffers = sync.Pool{New: func() any { return new([firstBuffer]byte) }}

// wake has the sender look at the session. Safe on any thread.
func (c *conn) wake() {
	poke(c.wakes)
	if c.resting.Load() && c.resting.CompareAndSwap(true, false) {
		go c.send()
	}
}

// send runs the sender until it rests or the connection ends.
func (c *conn) send() {
	rests := false
	defer func() {
		if !rests {
			c.listener.open.Done()
		}
	}()
	defer c.recovered()
	first := firstBuffers.Get().(*[firstBuffer]byte)
	defer firstBuffers.Put(first)
	var o wire.Out
	o.Buf = first[:0]
	defer o.Reset(0)
	look := atOnce
	if time.Since(time.Unix(0, c.lastSent.Load())) < restAfter {
		ticker := time.NewTicker(restAfter)
		defer ticker.Stop()
		look = ticker.C
	}
	for worked := false; ; {
		select {
		case <-c.stop:
			return
		case <-c.wakes:
			worked = true
			if err := c.sendReady(&o); err != nil {
				c.end(err)
				return
			}
		case <-look:
			if rests = !worked && c.rest(); rests {
				return
			}
			worked = false
		}
	}
}

// rest reports whether the sender's goroutine may go. wake pokes, or end stops, and then looks whether it rests; this says so and then looks for them: so one
// sees the other, and of both only one takes resting back.
func (c *conn) rest() bool {
	c.resting.Store(true)
	return len(c.wakes) == 0 && !c.stopped() || !c.resting.CompareAndSwap(true, false)
}
