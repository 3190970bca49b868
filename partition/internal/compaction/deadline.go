package compaction

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

// checksPerRoll is how often a log is looked at within the time after which its segment is closed.
const checksPerRoll = 4

// Deadline keeps max.compaction.lag.ms for one log by the broker's clock, so that it holds for an idle log and for any
// timestamps. It learns when records arrived from the log's end at each check. The zero value has seen nothing.
type Deadline struct {
	arrivals []arrival // oldest first; a few for each roll time, down to the first dirty offset
	checked  int64     // when Check was last called
}

// arrival says that the records from the end of the previous one up to end came after a time, in Unix milliseconds.
type arrival struct{ end, after int64 }

// CheckInterval is how often Check must be called to keep the deadline; ok is false if there is none.
func CheckInterval(c *protocol.LogConfig) (every time.Duration, ok bool) {
	roll, _, ok := c.CompactionSchedule()
	return roll / checksPerRoll, ok
}

// Check reports whether the active segment is to be closed, and whether the records from firstDirty on are to be
// compacted. segments are those of the log, with their times.
func (d *Deadline) Check(
	segments []storage.Segment, firstDirty int64, c *protocol.LogConfig, now int64,
) (roll, due bool) {
	rollAge, dueAge, ok := c.CompactionSchedule()
	if !ok {
		return false, false
	}
	d.observe(segments, rollAge.Milliseconds()/checksPerRoll, now)
	for len(d.arrivals) > 0 && d.arrivals[0].end <= firstDirty {
		d.arrivals = d.arrivals[1:]
	}
	if len(d.arrivals) == 0 {
		return false, false
	}
	active := segments[len(segments)-1]
	roll = active.Size > 0 && d.age(active.Base, now) >= rollAge.Milliseconds()
	return roll, d.age(firstDirty, now) >= dueAge.Milliseconds()
}

// observe notes the records that are new since the last check, to a resolution in milliseconds.
func (d *Deadline) observe(segments []storage.Segment, resolution, now int64) {
	previous := d.checked
	d.checked = now
	if len(segments) == 0 {
		d.arrivals = nil
		return
	}
	if previous == 0 { // only timestamps tell of the time before
		for _, s := range segments {
			after := now
			if s.First >= 0 {
				after = min(now, s.First)
			}
			d.arrivals = append(d.arrivals, arrival{s.Next, after})
		}
		return
	}
	end, last := segments[len(segments)-1].Next, len(d.arrivals)-1
	switch {
	case last >= 0 && end <= d.arrivals[last].end: // after a truncation, new records count as old as those they replace
	case last >= 0 && previous-d.arrivals[last].after < resolution:
		d.arrivals[last].end = end
	default:
		d.arrivals = append(d.arrivals, arrival{end, previous})
	}
}

// age is at most how long ago the record at an offset arrived, in milliseconds.
func (d *Deadline) age(offset, now int64) int64 {
	for _, a := range d.arrivals {
		if offset < a.end {
			return now - a.after
		}
	}
	return 0
}
