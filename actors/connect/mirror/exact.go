package mirror

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/record"
)

// keeps reports whether copies have the offsets of their topics. That takes a target that is a troupe.
func (f *flow) keeps() bool { return f.config.Bool(keepOffsets) }

const (
	keepOffsets = "keep.offsets"
)

// origin is what record.MirrorSource says: ALIAS/TOPIC, and the id of the topic if the source knows ids.
func (f *flow) origin(topic string, id kadm.TopicID) string {
	out := f.source + "/" + topic
	if id != (kadm.TopicID{}) {
		out += "/" + id.String()
	}
	return out
}

// exact is a partition whose copy has the same offsets.
type exact struct {
	connect.Partition        // at the source
	remote            string // its topic at the target
	from, to          int32  // the brokers that lead it
	fromEpoch         int32  // the leader epoch at the source
	forked            bool   // see survey
	fromID, toID      kadm.TopicID
	next              int64 // where the copy ends with everything that was read
	at                int64 // where to read on: behind next only where the source has nothing any more
	start             int64 // of the copy
}

// begin decides where to go on in a partition, given both logs as they are now. filler is an empty batch if the source has nothing left, but offsets that are used; it makes
// the copy end where the source does. An error says why the partition cannot be copied any more.
func (e *exact) begin(source, target log) (filler record.Batch, err error) {
	e.next, e.at, e.start = target.end, max(target.end, source.start), target.start
	if source.end < target.end {
		return nil, fmt.Errorf("the source ends at offset %d, but the mirror topic at %d: data loss in an unclean leader election, or a different source topic; delete the mirror topic to start over, or promote it", source.end, target.end)
	}
	if e.forked {
		return nil, fmt.Errorf("source and mirror topic diverge at offset %d: data loss in an unclean leader election, or a different source topic; delete the mirror topic to start over, or promote it", target.end-1)
	}
	if source.start == source.end && source.end > target.end {
		return hole(source.end - 1), nil
	}
	return nil, nil
}

// hole is a batch without records that ends with an offset, as compaction leaves them.
func hole(last int64) record.Batch {
	b := record.NewBuilder(record.Options{})
	b.Append(record.NoTimestamp, nil, nil, nil)
	one, err := b.Build()
	if err != nil {
		panic(err) // there is a record
	}
	out := one.Emptied()
	out.SetBaseOffset(last)
	return out
}

// read takes what a broker gave from at on, and answers the whole batches, which follow what ends at after. A broker may cut off the last one.
func (e *exact) read(answer []byte) (batches []byte, after int64, err error) {
	after, rest := e.next, answer
	for len(rest) > 0 {
		size, bad := record.Peek(rest)
		if bad == record.ErrShort {
			break
		}
		if bad != nil {
			return nil, after, fmt.Errorf("batch after offset %d: %w", e.next, bad)
		}
		b := record.Batch(rest[:size])
		if b.BaseOffset() < e.next {
			return nil, after, fmt.Errorf("a batch starts at offset %d, but the mirror topic ends at %d", b.BaseOffset(), e.next)
		}
		e.next, e.at, rest = b.NextOffset(), b.NextOffset(), rest[size:]
	}
	return answer[:len(answer)-len(rest)], after, nil
}

// anew reports whether a copy is that of a topic which was deleted and made anew since. has is its record.MirrorSource. A source that knew no ids then, or knows none now,
// does not tell.
func (f *flow) anew(has, topic string, id kadm.TopicID) bool {
	return id != (kadm.TopicID{}) && has != f.origin(topic, id) && strings.HasPrefix(has, f.origin(topic, kadm.TopicID{})+"/")
}
