package batches

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// batchOfTen encodes a batch that covers ten offsets. It is empty, or has a record at the first.
func batchOfTen(base int64, empty bool) []byte {
	batch := kmsg.RecordBatch{FirstOffset: base, Magic: 2, LastOffsetDelta: 9, ProducerID: -1}
	if !empty {
		record := kmsg.Record{Length: 6}
		batch.NumRecords, batch.Records = 1, record.AppendTo(nil)
	}
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[8:], uint32(len(data)-12))
	binary.BigEndian.PutUint32(data[17:], crc32.Checksum(data[21:], crc32.MakeTable(crc32.Castagnoli)))
	return data
}

func TestScanPassesOnlyEmptyBatches(t *testing.T) {
	type response = kmsg.FetchResponseTopicPartition
	corrupt := batchOfTen(10, false)
	corrupt[len(corrupt)-1]++
	for name, test := range map[string]struct {
		second     response // the first is an empty batch
		records    int
		from, next int64
		fails      bool
	}{
		"empty to the end": {second: response{RecordBatches: batchOfTen(10, true)}, from: 20, next: 20},
		"record":           {second: response{RecordBatches: batchOfTen(10, false)}, records: 1, from: 10, next: 20},
		"no batch":         {from: 10, next: 10},
		"corrupt":          {second: response{RecordBatches: corrupt}, from: 10, next: 10, fails: true},
		"deleted":          {second: response{ErrorCode: kerr.OffsetOutOfRange.Code}, from: 10, next: 10, fails: true},
	} {
		responses := map[int64]*response{0: {RecordBatches: batchOfTen(0, true)}, 10: &test.second}
		scan := Scan{Span: Span{To: 20}, Fetch: func(offset int64) (*response, error) { return responses[offset], nil }}
		records, next, err := scan.Read()
		if len(records) != test.records || scan.From != test.from || next != test.next || (err != nil) != test.fails {
			t.Errorf("%s: %d records, From %d, next %d, error %v", name, len(records), scan.From, next, err)
		}
	}
}
