package instance

import (
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// laneMost is how many records a task holds of one partition before that is not read any more.
	laneMost = 20_000
	// patience bounds the wait for records that should come, and do not.
	patience = time.Second
)

// lane is what was read of one partition of a task and not processed yet.
type lane struct {
	records []streams.Input
	next    int64 // the offset after the last that was read
	end     int64 // where the partition ended when somebody looked
	from    int64 // where the group is: what is read again after an abort; -1 while nothing was read
	time    int64 // the timestamp of the last that was read
}

// position is the offset up to which everything is processed.
func (l *lane) position() int64 {
	if len(l.records) > 0 {
		return l.records[0].Offset
	}
	return l.next
}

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

// queue puts the records of a task in order: of those that are there the one with the lowest timestamp is next, and if a partition should have more and
// nothing has come of it yet, that is waited for. So joins see records as they happened, as far as that is known. Source: PartitionGroup, KIP-695.
type queue struct {
	lanes   map[partition]*lane
	waiting time.Time // since when; zero: not at all
}

// pop takes the next record, nil if there is none or one is waited for.
func (q *queue) pop(now time.Time) *streams.Input {
	var at *lane
	var first partition
	wait := false
	for p, l := range q.lanes {
		switch {
		case len(l.records) == 0:
			wait = wait || l.next < l.end
		case at == nil || l.records[0].Timestamp < at.records[0].Timestamp || l.records[0].Timestamp == at.records[0].Timestamp && p.topic < first.topic:
			at, first = l, p
		}
	}
	switch {
	case at == nil:
		return nil
	case !wait:
		q.waiting = time.Time{}
	case q.waiting.IsZero():
		q.waiting = now
		return nil
	case now.Sub(q.waiting) < patience:
		return nil
	}
	in := &at.records[0]
	at.records = at.records[1:]
	return in
}
