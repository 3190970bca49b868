package archiver

import (
	"time"

	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Uploads that start together take every CPU until they end, and produce requests queue behind them. So a round starts
// its objects one by one, at the rate that clears the backlog in a quarter of the interval, or in paceSpanMax. Under a
// steady load that is about the producers' rate, and a large backlog is not slowed down.
const (
	paceSpanMax = 5 * time.Second
	paceMin     = 64 << 20 // bytes per second
)

// Reading a whole object at once also delays the log's writes, at the disk and at the CPU. So it is read in steps, with
// pauses that make up to readOverlap objects share the round's rate. Steps grow with the rate: timers are coarse.
const (
	stepBytesMin = 256 << 10
	stepsMax     = 1000 // per second
	readOverlap  = 3
)

func stepBytes(pace int64) int {
	return int(min(max(stepBytesMin, pace/stepsMax), tiering.ObjectBytesMax))
}

// readInSteps completes a chunk from an offset on, and passes it to use outside the actor.
func (a *agent) readInSteps(
	log *storage.View, c *tiering.Chunk, from, pace int64, use func(tiering.Chunk), then func(error),
) {
	before := len(c.Batches)
	a.root.Offload(func() (err error) {
		from, err = uploader.ReadMore(log, c, from, stepBytes(pace))
		if err == nil && from >= c.End {
			use(*c)
		}
		return err
	}, func(err error) {
		if err != nil || from >= c.End {
			then(err)
			return
		}
		atOnce, _ := a.config.Uploads()
		overlap := min(readOverlap, max(atOnce/2, 1)) // the others are being uploaded
		seconds := float64((len(c.Batches)-before)*overlap) / float64(pace)
		pause := time.Duration(seconds * float64(time.Second))
		a.root.After(pause, func() { a.readInSteps(log, c, from, pace, use, then) })
	})
}

// paceOf returns the rate for a backlog, in bytes per second.
func paceOf(backlog int64, interval time.Duration) int64 {
	span := min(interval/4, paceSpanMax)
	return max(paceMin, int64(float64(backlog)/span.Seconds()))
}

// paced calls start when it is an object's turn.
func (a *agent) paced(p *plan, o *object, start func()) {
	rate := paceOf(a.pending.Load(), a.config.Interval)
	if s := p.session; s != nil { // its rounds do not slow down as the backlog shrinks
		s.pace = max(s.pace, rate)
		rate = s.pace
	}
	o.pace = rate
	a.root.After(a.pacer.Reserve(a.ctx.Mono(), o.bytes, rate), start)
}
