package instance

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
)

// laneMost is how many records a task holds of one partition before that is not read any more.
const laneMost = 20_000

// lane is what was read of one partition of a task and not processed yet.
type lane struct {
	records []streams.Input
	next    int64 // the offset after the last that was read
	end     int64 // where the partition ended when somebody looked
	from    int64 // where the group is: what is read again after an abort; -1 while nothing was read
	time    int64 // the timestamp of the last that was read

	memory []streams.Input // that of records, from its start
}

// grow makes room for more records, where those were that are processed. What pop has returned is good until then.
func (l *lane) grow(n int) {
	if cap(l.records)-len(l.records) >= n {
		return
	}
	l.memory = slices.Grow(append(l.memory[:0], l.records...), n)
	clear(l.memory[len(l.memory):cap(l.memory)]) // or they would keep what they were fetched with
	l.records = l.memory
}

// position is the offset up to which everything is processed.
func (l *lane) position() int64 {
	if len(l.records) > 0 {
		return l.records[0].Offset
	}
	return l.next
}

// moved reports whether there is an offset to commit.
func (l *lane) moved() bool { return l.from >= 0 && l.position() != l.from }

// lag is how many offsets are not processed.
func (l *lane) lag() int64 { return max(0, l.end-l.position()) }

// age is that of the next record, or of the one before it if it has not come yet; 0 if there is none.
func (l *lane) age(now time.Time) time.Duration {
	at := l.time
	if len(l.records) > 0 {
		at = l.records[0].Timestamp
	}
	if l.lag() == 0 || at <= 0 {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(at)))
}

// queue puts the records of a task in order, by streams.Turn.
type queue struct {
	lanes   map[partition]*lane
	waiting time.Time // since when; zero: not at all
}

// moved reports whether any lane has.
func (q *queue) moved() bool {
	for _, l := range q.lanes {
		if l.moved() {
			return true
		}
	}
	return false
}

// pop takes the next record, nil if there is none or one is waited for.
func (q *queue) pop(now time.Time) *streams.Input {
	var at *lane
	var turn streams.Turn
	for _, l := range q.lanes {
		if turn.Offer(l.records, l.next < l.end) {
			at = l
		}
	}
	if !turn.Come(now, &q.waiting) {
		return nil
	}
	in := &at.records[0]
	at.records = at.records[1:]
	return in
}
