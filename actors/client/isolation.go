package client

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// decodedMax bounds the records that are taken out of one read, in bytes, but for their last batch: that may unpack to as much as a broker lets in.
const decodedMax = 64 << 20

// decode takes the records at or after from out of what a fetch brought: no control records and, if aborted transactions are named,
// none of theirs. The records alias batches. rest is the offset from which on they were left to another read; math.MaxInt64 if none were.
// An error of package record if they cannot be read.
// Source: CompletedFetch.nextFetchedRecord, consumeAbortedTransactionsUpTo.
func decode(batches []byte, from int64, aborted []protocol.AbortedTransaction) (out []protocol.Record, rest int64, err error) {
	var open []protocol.ProducerID // of aborted transactions whose marker is still to come
	out = slices.Grow(out, countRecords(batches))
	for bytes := 0; len(batches) > 0; {
		size, err := record.Peek(batches)
		if err != nil {
			return nil, 0, err
		}
		if size > len(batches) {
			return nil, 0, record.ErrShort
		}
		b := record.Batch(batches[:size])
		if bytes >= decodedMax {
			return out, b.BaseOffset(), nil
		}
		batches = batches[size:]
		for len(aborted) > 0 && aborted[0].FirstOffset <= b.LastOffset() {
			open = append(open, aborted[0].ProducerID)
			aborted = aborted[1:]
		}
		id := protocol.ProducerID(b.ProducerID())
		if b.IsControl() {
			if commit, _, ok := b.Marker(); ok && !commit {
				open = slices.DeleteFunc(open, func(p protocol.ProducerID) bool { return p == id })
			}
			continue
		}
		if b.IsTransactional() && slices.Contains(open, id) {
			continue
		}
		n := len(out)
		if out, err = appendRecords(out, b, from); err != nil {
			return nil, 0, err
		}
		for ; n < len(out); n++ {
			bytes += out[n].Size()
		}
	}
	return out, math.MaxInt64, nil
}

// countRecords estimates the records of a fetch. A corrupt count adds little.
func countRecords(batches []byte) (n int) {
	for {
		size, err := record.Peek(batches)
		if err != nil || size > len(batches) {
			return n
		}
		n += max(0, min(int(record.Batch(batches).NumRecords()), size/8))
		batches = batches[size:]
	}
}

// appendRecords appends the records of one batch. They keep the decoder's memory, so each batch has its own.
func appendRecords(out []protocol.Record, b record.Batch, from int64) ([]protocol.Record, error) {
	err := b.Each(&record.Decoder{}, func(r record.Record) error {
		if r.Offset < from {
			return nil
		}
		p := protocol.Record{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			p.Headers = append(p.Headers, protocol.RecordHeader{Key: h.Key, Value: h.Value})
		}
		out = append(out, p)
		return nil
	})
	return out, err
}

// Decode returns the records of a successful fetch as a consumer sees them, and the offset of the next fetch.
func Decode(m *protocol.RecordsFetched) (records []protocol.Record, next int64, err error) {
	records, rest, err := decode(m.Batches, m.Offset, m.Aborted)
	return records, min(m.Next, rest), err
}
