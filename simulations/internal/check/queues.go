package check

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Queue is the settings of a share group that promise something.
type Queue struct {
	Deliveries  int16
	DeadLetters bool
	KeyOrder    bool
	Backoff     int64 // after the first delivery; it doubles up to BackoffMax
	BackoffMax  int64
}

// Queues holds share groups to what their settings promise beside what Shares does.
//
// Why it suffices. Dead letters: a record ends accepted or given up, and members know whenever they said that they accept; so every other one must have a
// letter in the end, and a letter must be the last word about its record. Key order: of two records of a key the later may be delivered only when the earlier
// is done. Members know when that cannot be, but for one way: it was given up after deliveries whose answers were lost, and then its letter says so.
// Back-off: a record came back no sooner than it was asked for, so that is the earliest from which its rest counts.
type Queues struct {
	Of      map[string]Queue // by group
	records map[sharedAt]*queued
	lines   map[sharedAt][]*queued // the records that were seen of a key, which stands in the place of the offset
	open    map[sharedAt]int64     // by group and partition: Left has nothing to say of those before
}

type queued struct {
	offset             int64
	value              int64
	first              int64           // when it was first seen
	asked, got         map[int16]int64 // when, by delivery
	highest            int16
	accepted, rejected bool // somebody said so, whatever became of that
	overtaken          bool // the next of its key came although nobody had
	letter             *Letter
}

// Given is a record as a member was given it, by a request sent at Asked and answered at Got.
type Given struct {
	Group         string
	Partition     protocol.TopicPartition
	Offset, Value int64
	Count         int16
	Asked, Got    int64
}

// Letter is a record of a dead-letter topic. Value is -1 if it is no copy.
type Letter struct {
	Group         string
	Partition     protocol.TopicPartition
	Offset, Value int64
	Count         int16
	Rejected      bool
}

func (q *Queues) at(group string, key protocol.TopicPartition, offset int64) *queued {
	at := sharedAt{group, key, offset}
	if q.records == nil {
		q.records, q.lines, q.open = map[sharedAt]*queued{}, map[sharedAt][]*queued{}, map[sharedAt]int64{}
	}
	if q.records[at] == nil {
		q.records[at] = &queued{offset: offset, asked: map[int16]int64{}, got: map[int16]int64{}}
	}
	return q.records[at]
}

// Delivered notes a delivery, and says what is wrong with it; empty: nothing.
func (q *Queues) Delivered(d Given) string {
	r, of := q.at(d.Group, d.Partition, d.Offset), q.Of[d.Group]
	line := sharedAt{d.Group, d.Partition, KeyOf(d.Value)}
	if r.highest == 0 {
		r.value, r.first, q.lines[line] = d.Value, d.Got, append(q.lines[line], r)
	}
	r.asked[d.Count], r.got[d.Count], r.highest = d.Asked, d.Got, max(r.highest, d.Count)
	if asked, ok := r.asked[d.Count-1]; ok && d.Got-asked < of.rest(d.Count-1) {
		return fmt.Sprintf("delivery %d of offset %d came %d ns after the one before was asked for", d.Count, d.Offset, d.Got-asked)
	}
	if of.KeyOrder {
		for _, o := range q.lines[line] {
			if o.offset > r.offset && o.first < d.Asked {
				return fmt.Sprintf("offset %d was delivered after offset %d of the same key", r.offset, o.offset)
			}
			o.overtaken = o.overtaken || o.offset < r.offset && !o.accepted && !o.rejected
		}
	}
	return r.disagrees(of)
}

// rest is how long a record is kept back after so many deliveries at least, by a clock that may be 5 % fast.
func (of Queue) rest(deliveries int16) int64 {
	return min(of.Backoff<<(deliveries-1), of.BackoffMax) * 95 / 100
}

// Said notes that a member is about to say something of a record.
func (q *Queues) Said(group string, key protocol.TopicPartition, offset int64, what protocol.AckType) {
	r := q.at(group, key, offset)
	r.accepted, r.rejected = r.accepted || what == protocol.AckAccept, r.rejected || what == protocol.AckReject
}

// Read notes a dead letter, and says what is wrong with it; empty: nothing. It may come more than once.
func (q *Queues) Read(l Letter) string {
	r := q.at(l.Group, l.Partition, l.Offset)
	if was := r.letter; was != nil && *was != l {
		return fmt.Sprintf("offset %d has the letters %+v and %+v", l.Offset, *was, l)
	}
	r.letter = &l
	return r.disagrees(q.Of[l.Group])
}

// disagrees says how the letter of a record does with what members know of it.
func (r *queued) disagrees(of Queue) string {
	switch l := r.letter; {
	case l == nil:
	case l.Rejected && !r.rejected:
		return fmt.Sprintf("offset %d has a letter as rejected, which nobody did", r.offset)
	case !l.Rejected && l.Count < of.Deliveries:
		return fmt.Sprintf("offset %d was given up after %d deliveries", r.offset, l.Count)
	case r.highest > l.Count:
		return fmt.Sprintf("offset %d was given up with delivery %d, and had delivery %d", r.offset, l.Count, r.highest)
	case r.highest > 0 && l.Value >= 0 && l.Value != r.value:
		return fmt.Sprintf("offset %d is %d, and its letter has %d", r.offset, r.value, l.Value)
	}
	return ""
}

// Left describes the first record of a partition below end of which something is still to be seen; empty if there is none.
func (q *Queues) Left(group string, key protocol.TopicPartition, end int64) string {
	at, of := sharedAt{group, key, 0}, q.Of[group]
	for offset := q.open[at]; offset < end; offset++ {
		r := q.at(group, key, offset)
		q.open[at] = offset
		exhausted := r.highest >= of.Deliveries || r.letter != nil && !r.letter.Rejected
		switch {
		case r.overtaken && !exhausted:
			return fmt.Sprintf("offset %d was not done when the next of its key was delivered", offset)
		case of.DeadLetters && !r.accepted && r.letter == nil:
			return fmt.Sprintf("offset %d is neither accepted nor has it a dead letter", offset)
		}
	}
	return ""
}
