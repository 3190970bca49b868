package instance

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
)

// A partition is not fetched while its task holds more than laneMost records or laneBytes bytes of it.
const laneMost, laneBytes = 20_000, 4 << 20

// lane is what was read of one partition of a task and not processed yet.
type lane struct {
	records []streams.Input
	bytes   int   // of records
	next    int64 // the offset after the last that was read
	end     int64 // where the partition ended when somebody looked
	from    int64 // where the group is: what is read again after an abort; -1 while nothing was read
	time    int64 // the timestamp of the last that was read

	memory   []streams.Input // that of records, from its start
	upstream chan int64      // see awaitUpstream: it gets the offset up to which to wait; nil once that is known
	backlog  backlog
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

	list      []*lane       // the lanes, which is faster to go through
	extractor *streams.Task // for timestamp extractors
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
	if len(q.list) != len(q.lanes) {
		q.list = slices.Collect(maps.Values(q.lanes))
	}
	var at *lane
	turn := streams.Turn{Task: q.extractor}
	for _, l := range q.list {
		if l.awaitsUpstream() {
			return nil
		}
		if turn.Offer(l.records, l.next < l.end) {
			at = l
		}
	}
	if !turn.Come(now, &q.waiting) || slices.ContainsFunc(q.list, (*lane).awaitsBacklog) {
		return nil
	}
	in := &at.records[0]
	at.records, at.bytes = at.records[1:], at.bytes-weight(in.Key, in.Value, in.Headers)
	return in
}

// weight is the size of a record's data.
func weight(key, value []byte, headers []streams.Header) int {
	n := len(key) + len(value)
	for _, h := range headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}
