package browse

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	forward = iota
	backward
	live
	timed // forward, within since and until
)

// cursor is the position of a scan. Its text is base64 of the topic ID and these varints: mode, turn, the
// times if timed, and the partition, start and size of each span. It grants no access, so it needs no signature.
type cursor struct {
	mode, turn uint64 // turn is the partition to start with, since a page may not reach them all
	spans      []span
	since      int64 // Unix milliseconds; 0 is open
	until      int64 // exclusive
}

func (c cursor) isForward() bool { return c.mode == forward || c.mode == timed }

// excludes reports whether a timestamp is outside the time range.
func (c cursor) excludes(timestamp int64) bool {
	return c.mode == timed && (c.since > 0 && timestamp < c.since || timestamp >= c.until)
}

// span is what remains of a partition.
type span struct {
	partition int32
	from, to  int64 // to is exclusive; 0 <= from <= to

	// These last for one page.
	window int64 // offsets in the next backward step
	rank   int64 // of the latest match
	full   bool  // the next match does not fit the page
}

func (p span) size() int64 { return p.to - p.from }

func (c cursor) encode(topic kadm.TopicID) string {
	b := binary.AppendUvarint(binary.AppendUvarint(topic[:], c.mode), c.turn)
	if c.mode == timed {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.since)), uint64(c.until))
	}
	for _, p := range c.spans {
		if p.size() > 0 || c.mode == live {
			for _, n := range []int64{int64(p.partition), p.from, p.size()} {
				b = binary.AppendUvarint(b, uint64(n))
			}
		}
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// IsLive reports whether a cursor belongs to a live tail.
func IsLive(text string) bool {
	b, _ := base64.RawURLEncoding.DecodeString(text)
	return len(b) > len(kadm.TopicID{}) && b[len(kadm.TopicID{})] == live
}

func parseCursor(text string, topic kadm.TopicDetail) (cursor, error) {
	invalid := problem.Usage("start again without the cursor",
		"the cursor is not valid for this query, or topic %q was created again", topic.Topic)
	b, err := base64.RawURLEncoding.DecodeString(text)
	b, ok := bytes.CutPrefix(b, topic.ID[:])
	next := func(limit uint64) uint64 {
		n, size := binary.Uvarint(b)
		b, ok = b[max(size, 0):], ok && size > 0 && n <= limit
		return n
	}
	c, seen := cursor{mode: next(timed), turn: next(math.MaxUint64)}, map[int32]bool{}
	if c.mode == timed {
		c.since, c.until = int64(next(math.MaxInt64)), int64(next(math.MaxInt64))
	}
	for ok && len(b) > 0 {
		p := span{partition: int32(next(math.MaxInt32)), from: int64(next(math.MaxInt64))}
		p.to = p.from + int64(next(uint64(math.MaxInt64-p.from)))
		if _, exists := topic.Partitions[p.partition]; !exists || seen[p.partition] {
			return c, invalid
		}
		c.spans, seen[p.partition] = append(c.spans, p), true
	}
	if err != nil || !ok {
		return c, invalid
	}
	return c, nil
}
