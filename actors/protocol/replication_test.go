package protocol

import "testing"

// BenchmarkRecordsPulled encodes and decodes a response with small batches of several partitions.
func BenchmarkRecordsPulled(b *testing.B) {
	m := &RecordsPulled{Partitions: make([]PulledPartition, 8)}
	for i := range len(m.Partitions) / 2 {
		m.Partitions[i].Batches = make([]byte, 600)
	}
	table := Table()
	var frame []byte
	var err error
	b.ReportAllocs()
	for b.Loop() {
		if frame, err = table.Encode(frame[:0], m, 0); err != nil {
			b.Fatal(err)
		}
		if _, err = table.Decode(frame, len(frame), 0); err != nil {
			b.Fatal(err)
		}
	}
}
