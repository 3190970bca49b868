package record

import (
	"encoding/binary"
)

// BuildSparse returns a batch that spans the offsets [base, next), as compaction leaves one. The records must be in
// that range and in order. They keep their offsets if the batch is appended at base.
func BuildSparse(o Options, records []Record, base, next int64) (Batch, error) {
	b := NewBuilder(o)
	for _, r := range records {
		if b.count == 0 {
			b.base = r.Timestamp
		}
		b.max = max(b.max, r.Timestamp)
		b.records = appendRecord(b.records, r.Timestamp-b.base, int32(r.Offset-base), r.Key, r.Value, r.Headers)
		b.count++
	}
	batch, err := b.Build()
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(batch[LastOffsetDeltaAt:], uint32(next-1-base))
	batch.SealCRC()
	return batch, nil
}
