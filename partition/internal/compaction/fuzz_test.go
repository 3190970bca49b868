package compaction

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/record"
)

// FuzzBatch: a batch whose checksum is right and whose records are not, as a mirror or Kafka may have brought it, is called unreadable or stays at its offsets.
func FuzzBatch(f *testing.F) {
	for _, b := range []record.Batch{
		batchAt(f, 7, record.Options{}, "a", "1", "b", "-", "a", "2"), batchAt(f, 7, record.Options{Codec: record.Snappy}, "a", "1", "a", "-"),
		batchAt(f, 7, transactional(1), "a", "1"), marker(7, 1, true), marker(7, 1, false),
	} {
		f.Add([]byte(b), false)
		f.Add([]byte(b), true)
	}
	fuzztest.Usual.Plus(unpackedMax).Run(f, func(t *testing.T, in []byte, last bool) {
		if size, err := record.Peek(in); err != nil || size != len(in) {
			return
		}
		b := record.Batch(in)
		b.SealCRC()
		r := &Round{keys: NewOffsetMap(0, 0), txns: newTransactions()}
		r.filter = filter{keys: r.keys, mapped: b.NextOffset(), txns: newTransactions(), decoder: record.Decoder{Limit: unpackedMax / 8}}
		if r.noteBatch(b) != nil {
			return
		}
		next := b.NextOffset()
		if !last {
			next++
		}
		for range 2 { // in the second round the time of tombstones and markers is over
			out, _, err := r.filter.batch(b, next)
			if err != nil || out == nil {
				return
			}
			if err := out.Verify(); err != nil || out.BaseOffset() != b.BaseOffset() || out.LastOffset() != b.LastOffset() {
				t.Fatalf("[%d, %d] has become [%d, %d], %v", b.BaseOffset(), b.LastOffset(), out.BaseOffset(), out.LastOffset(), err)
			}
			b = out
		}
	})
}

// unpackedMax is room for the coders of a compressed batch, and for what it unpacks to.
const unpackedMax = 32 << 20
