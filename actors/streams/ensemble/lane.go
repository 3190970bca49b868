package ensemble

import (
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// lane is one partition that a task reads:
//
//	committed <= ... records[:taken] ... <= position <= ... records[taken:] ... <= Next
//
// Records stay until they are committed, so that nothing has to be read again after an abort.
type lane struct {
	client.Cursor
	topic     string
	committed int64 // -1: nothing ever was
	records   []streams.Input
	taken     int
	bytes     int // of records
	used      int // of those that are taken
}

// newLane begins where a group is.
func newLane(t client.Topic, partition int32, committed int64) *lane {
	l := &lane{Cursor: client.Cursor{Partition: protocol.TopicPartition{Topic: t.ID, Partition: partition}, Next: committed}, topic: t.Name, committed: committed}
	if committed < 0 {
		l.Next = protocol.OffsetEarliest
	}
	return l
}

// recordWeight is what a record costs beside its bytes.
const recordWeight = 64

func weigh(key, value []byte, headers []streams.Header) int {
	n := recordWeight + len(key) + len(value)
	for _, h := range headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

func (l *lane) add(records []protocol.Record) {
	for _, r := range records {
		in := streams.Input{Topic: l.topic, Partition: l.Partition.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			in.Headers = append(in.Headers, streams.Header(h))
		}
		l.records, l.bytes = append(l.records, in), l.bytes+weigh(in.Key, in.Value, in.Headers)
	}
}

func (l *lane) waiting() []streams.Input { return l.records[l.taken:] }

func (l *lane) take() *streams.Input {
	in := &l.records[l.taken]
	l.taken, l.used = l.taken+1, l.used+weigh(in.Key, in.Value, in.Headers)
	return in
}

// position is the offset before which everything is processed; negative while nobody knows where the partition begins.
func (l *lane) position() int64 {
	if l.taken < len(l.records) {
		return l.records[l.taken].Offset
	}
	return l.Next
}

// moved reports that there is an offset to commit.
func (l *lane) moved() bool { return l.position() > max(l.committed, 0) }

// keep forgets what was taken: it is committed, with an offset.
func (l *lane) keep(offset int64) {
	clear(l.records[:l.taken])
	l.committed, l.records, l.bytes = offset, l.waiting(), l.bytes-l.used
	l.taken, l.used = 0, 0
}

// rewind has what was taken wait again.
func (l *lane) rewind() {
	if !mutation.Is(mutation.AbortSkipsRecords) {
		l.taken, l.used = 0, 0
	}
}
