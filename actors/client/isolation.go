package client

import (
	"math"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// decodedMax bounds the records that are taken out of one read, in bytes, but for their last batch: that may unpack to as much as a broker lets in.
const decodedMax = 64 << 20

// decode takes the records at or after from out of what a fetch brought: no control records and, if aborted transactions are named,
// none of theirs. The records alias batches. rest is the offset from which on they were left to another read; math.MaxInt64 if none were.
// An error of package record if they cannot be read.
// Source: CompletedFetch.nextFetchedRecord, consumeAbortedTransactionsUpTo.
func decode(batches []byte, from int64, aborted []protocol.AbortedTransaction) (out []protocol.Record, rest int64, err error) {
	d, err := newDecoding(batches, from, aborted)
	if err != nil {
		return nil, 0, err
	}
	return d.take(nil, math.MaxInt)
}

// Decode returns the records of a successful fetch as a consumer sees them, and the offset of the next fetch.
func Decode(m *protocol.RecordsFetched) (records []protocol.Record, next int64, err error) {
	records, rest, err := decode(m.Batches, m.Offset, m.Aborted)
	return records, min(m.Next, rest), err
}
