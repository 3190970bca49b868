package ensemble

import (
	"slices"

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
	bytes     int  // of records
	used      int  // of those that are taken
	rewound   bool // by truncate since the last commit: committed may be beyond the position
}

// newLane begins at the offset that the group has committed.
func newLane(t client.Topic, partition int32, at protocol.CommitOffset) *lane {
	l := &lane{topic: t.Name, committed: at.Offset}
	l.Partition, l.Next = protocol.TopicPartition{Topic: t.ID, Partition: partition}, at.Offset
	if at.Offset < 0 {
		l.Next = protocol.OffsetEarliest
	}
	l.TrackEpochs(at.LeaderEpoch)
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

func inputOf(topic string, partition int32, r *protocol.Record) streams.Input {
	in := streams.Input{
		Topic: topic, Partition: partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value,
	}
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, streams.Header(h))
	}
	return in
}

func (l *lane) add(records []protocol.Record) {
	l.records = slices.Grow(l.records, len(records))
	for i := range records {
		in := inputOf(l.topic, l.Partition.Partition, &records[i])
		l.records, l.bytes = append(l.records, in), l.bytes+weigh(in.Key, in.Value, in.Headers)
	}
}

// truncate discards the records from Next on, which the log has lost.
func (l *lane) truncate() {
	for n := len(l.records) - 1; n >= 0 && l.records[n].Offset >= l.Next; n-- {
		weight := weigh(l.records[n].Key, l.records[n].Value, l.records[n].Headers)
		if l.bytes -= weight; n < l.taken {
			l.taken, l.used = n, l.used-weight
		}
		l.records[n], l.records = streams.Input{}, l.records[:n]
	}
	l.Truncated, l.rewound = 0, true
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
	return l.Next + l.Truncated // until truncate
}

// moved reports that there is an offset to commit.
func (l *lane) moved() bool { return l.rewound || l.position() > max(l.committed, 0) }

// keep forgets what was taken: it is committed, with an offset.
func (l *lane) keep(offset int64) {
	clear(l.records[:l.taken])
	l.committed, l.records, l.bytes = offset, l.waiting(), l.bytes-l.used
	l.taken, l.used, l.rewound = 0, 0, false
	l.ForgetEpochs(offset)
}

// rewind has what was taken wait again.
func (l *lane) rewind() {
	if !mutation.Is(mutation.AbortSkipsRecords) {
		l.taken, l.used = 0, 0
	}
}
