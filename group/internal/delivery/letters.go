package delivery

import (
	"errors"
	"strconv"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// Dead are the records that wait for their dead letters, in order.
func (p *Partition) Dead() (out []protocol.ShareRun) {
	for i := range p.runs {
		if p.runs[i].fate == dead {
			out = append(out, p.runs[i].stored())
		}
	}
	return out
}

// Buried says that those before next, of what Dead had said, have their letters, or need none any more: they are done.
func (p *Partition) Buried(runs []protocol.ShareRun, next int64) {
	if mutation.Is(mutation.LetterOfAll) {
		runs = p.Dead()
	}
	var edits []edit
	for _, r := range runs {
		if r.First < next {
			edits = append(edits, edit{r.First, min(r.Last, next-1), finish})
		}
	}
	p.edit(edits)
}

// Letters makes the dead letters of one share-partition: a record for each, whose headers say where it was and why it was given up. Source: KIP-1191;
// ShareGroupDLQStateManager.
type Letters struct {
	Group, Topic string // that gave the records up, and has them
	Partition    int32
	Now          int64        // milliseconds: their timestamp
	BytesMax     int          // of a batch in the dead-letter topic
	Large        record.Turns // as of record.Unpacking

	builder *record.Builder
	left    []protocol.ShareRun
	next    int64 // all before it have their letter
}

// causes are in the words that readers of Kafka's dead letters know.
var causes = map[protocol.Cause]string{protocol.CauseRejected: "Offset rejected by client.", protocol.CauseExhausted: "Offset delivery count exceeded the threshold."}

// unpackedSmall is up to how many bytes a batch is unpacked without taking turns.
const unpackedSmall = 8 << 20

// Write makes one batch, of the letters of the dead before next: at least the first, and as many more as fit and are in part, which begins with the first. They
// have key and value of their records, but for those that part does not have, that cannot be read, or that are too large for any batch. It takes its time: never
// in an actor's turn.
func (l *Letters) Write(dead []protocol.ShareRun, part *Part) (batch record.Batch, next int64, err error) {
	l.builder, l.left, l.next = record.NewBuilder(record.Options{}), dead, dead[0].First
	end, unpacked := max(part.Next, l.next+1), 0
	for _, b := range part.Batches {
		if unpacked > unpackedMax || !l.bare(b.First) {
			end = l.next
			break
		}
		if b.Last < l.next {
			continue
		}
		n, err := l.copy(b.bytes, unpackedSmall)
		if errors.Is(err, record.ErrTooLarge) {
			n, err = l.copyLarge(b.bytes)
		}
		if unpacked += n; err == errEnough || !l.bare(b.Last+1) {
			end = l.next
			break
		}
	}
	l.bare(end)
	batch, err = l.builder.Build()
	return batch, l.next, err
}

// copy adds the letters for the records of a batch, and says about how many bytes these have.
func (l *Letters) copy(b record.Batch, limit int) (bytes int, err error) {
	err = b.Each(&record.Decoder{Limit: limit}, func(r record.Record) error {
		if !l.bare(r.Offset) || r.Offset == l.next && !l.add(r.Key, r.Value) {
			return errEnough
		}
		bytes += weight(r.Key, r.Value, r.Headers)
		return nil
	})
	return bytes, err
}

// weight is the most bytes that a record takes.
func weight(key, value []byte, headers []record.Header) int {
	const ofRecord, ofHeader = 32, 10 // lengths, timestamp and offset
	n := ofRecord + len(key) + len(value)
	for _, h := range headers {
		n += ofHeader + len(h.Key) + len(h.Value)
	}
	return n
}

func (l *Letters) copyLarge(b record.Batch) (bytes int, err error) {
	if l.Large != nil {
		l.Large.Lock()
		defer l.Large.Unlock()
	}
	_, err = l.copy(b, record.DecompressedMax)
	return record.DecompressedMax, err
}

// bare adds letters without key and value for the dead before an offset; false if there is no room or need for more.
func (l *Letters) bare(before int64) bool {
	for len(l.left) > 0 && l.next < before {
		if !l.add(nil, nil) {
			return false
		}
	}
	return len(l.left) > 0
}

// add adds the next letter; false if the batch is full.
func (l *Letters) add(key, value []byte) bool {
	of := l.left[0]
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	headers := []record.Header{
		{Key: "__dlq.errors.topic", Value: []byte(l.Topic)}, {Key: "__dlq.errors.partition", Value: number(int64(l.Partition))},
		{Key: "__dlq.errors.offset", Value: number(l.next)}, {Key: "__dlq.errors.group", Value: []byte(l.Group)},
		{Key: "__dlq.errors.delivery.count", Value: number(int64(of.Count))}, {Key: "__dlq.errors.message", Value: []byte(causes[of.Dead])},
	}
	if l.builder.Size()+weight(key, value, headers) > l.BytesMax {
		if l.builder.Len() > 0 {
			return false
		}
		key, value = nil, nil
	}
	l.builder.Append(l.Now, key, value, headers)
	if l.next++; l.next > of.Last {
		if l.left = l.left[1:]; len(l.left) > 0 {
			l.next = l.left[0].First
		}
	}
	return true
}
