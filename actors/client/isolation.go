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

// DecodeInSteps is Decode within a bound on memory. It calls visit with a few records at a time, which are valid until
// that returns. It returns record.ErrTooLarge for a batch that decompresses to more than batchMax bytes.
func DecodeInSteps(m *protocol.RecordsFetched, batchMax int, visit func([]protocol.Record) error,
) (next int64, _ error) {
	const stepRecords, stepBytes = 1024, 1 << 20
	d, err := newDecoding(m.Batches, m.Offset, m.Aborted)
	if err != nil {
		return 0, err
	}
	d.batchMax, d.takeMax = batchMax, stepBytes
	var records []protocol.Record
	for bytes := 0; ; {
		clear(records)
		if records, next, err = d.take(records[:0], stepRecords); err != nil {
			return 0, err
		} else if err := visit(records); err != nil {
			return 0, err
		}
		for i := range records {
			bytes += records[i].Size()
		}
		if next == math.MaxInt64 || bytes >= decodedMax && d.cursor.Left() == 0 {
			return min(m.Next, next), nil
		}
	}
}
