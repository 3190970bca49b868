package client

import (
	"cmp"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// decoding is decode in steps. A consumer decodes only what it delivers next: the records of a whole fetch would be
// scanned by every garbage collection while they wait.
type decoding struct {
	batches  []byte // not yet begun
	from     int64  // the next record has at least this offset
	aborted  []protocol.AbortedTransaction
	open     []protocol.ProducerID // of aborted transactions whose marker is still to come
	cursor   record.Cursor
	estimate int  // of the records that are left
	full     bool // take has stopped at decodedMax, and leaves the rest to another fetch
	batchMax int  // bytes of a decompressed batch; 0 is record.DecompressedMax
	takeMax  int  // replaces decodedMax, unless it is 0
}

// newDecoding checks that batches has only whole batches.
func newDecoding(batches []byte, from int64, aborted []protocol.AbortedTransaction) (*decoding, error) {
	d := &decoding{batches: batches, from: from, aborted: aborted}
	for len(batches) > 0 {
		size, err := record.Peek(batches)
		if err != nil {
			return nil, err
		}
		if size > len(batches) {
			return nil, record.ErrShort
		}
		d.estimate += max(0, min(int(record.Batch(batches).NumRecords()), size)) // a corrupt count adds little
		batches = batches[size:]
	}
	return d, nil
}

// take returns up to n records, and fewer once they have decodedMax bytes. rest is the offset from which records are
// left, or math.MaxInt64. out is empty, and its capacity is zeroed.
func (d *decoding) take(out []protocol.Record, n int) (_ []protocol.Record, rest int64, err error) {
	const reservedMax = 1 << 16
	out = slices.Grow(out, max(0, min(n, d.estimate, reservedMax)))
	for bytes := 0; ; {
		for d.cursor.Left() > 0 {
			if len(out) == n {
				return out, d.from, nil
			}
			out, err = d.appendNext(out, &bytes)
			if err != nil {
				return nil, 0, err
			}
		}
		if err := d.cursor.End(); err != nil {
			return nil, 0, err
		}
		b := d.visibleBatch()
		if b == nil {
			return out, math.MaxInt64, nil
		}
		d.full = bytes >= cmp.Or(d.takeMax, decodedMax)
		if len(out) == n || d.full {
			return out, b.BaseOffset(), nil
		}
		d.batches = d.batches[len(b):]
		d.cursor, err = b.Cursor(&record.Decoder{Limit: d.batchMax}) // the records keep the memory of its decoder
		if err != nil {
			return nil, 0, err
		}
	}
}

func (d *decoding) appendNext(out []protocol.Record, bytes *int) ([]protocol.Record, error) {
	var r record.Record
	d.estimate--
	if err := d.cursor.Next(&r); err != nil || r.Offset < d.from {
		return out, err
	}
	d.from = r.Offset + 1
	out = slices.Grow(out, 1)[:len(out)+1]
	added := &out[len(out)-1] // filled in place, which is cheaper than a copy
	added.Offset, added.Timestamp, added.Key, added.Value = r.Offset, r.Timestamp, r.Key, r.Value
	for _, h := range r.Headers {
		added.Headers = append(added.Headers, protocol.RecordHeader{Key: h.Key, Value: h.Value})
	}
	*bytes += added.Size()
	return out, nil
}

// visibleBatch skips markers and aborted batches, and returns the batch that is first then, or nil.
func (d *decoding) visibleBatch() record.Batch {
	for len(d.batches) > 0 {
		b := record.Batch(d.batches)
		b = b[:b.Length()]
		for len(d.aborted) > 0 && d.aborted[0].FirstOffset <= b.LastOffset() {
			d.open = append(d.open, d.aborted[0].ProducerID)
			d.aborted = d.aborted[1:]
		}
		id := protocol.ProducerID(b.ProducerID())
		switch {
		case b.IsControl():
			if commit, _, ok := b.Marker(); ok && !commit {
				d.open = slices.DeleteFunc(d.open, func(p protocol.ProducerID) bool { return p == id })
			}
		case !b.IsTransactional() || !slices.Contains(d.open, id):
			return b
		}
		d.batches = d.batches[len(b):]
	}
	return nil
}

// spareBatches is zeroed memory for deliverMax records each.
type spareBatches [][]protocol.Record

func (s *spareBatches) put(records []protocol.Record) {
	const most = 16
	if len(*s) < most {
		clear(records)
		*s = append(*s, records[:0])
	}
}

// get returns nil for a few records.
func (s *spareBatches) get(records int) (memory []protocol.Record) {
	last := len(*s) - 1
	switch {
	case records < deliverMax/4:
	case last < 0:
		memory = make([]protocol.Record, 0, deliverMax)
	default:
		memory = (*s)[last]
		*s = slices.Delete(*s, last, last+1)
	}
	return memory
}
