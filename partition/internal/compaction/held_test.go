package compaction

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

func TestAHeldTombstoneOutlivesItsDeleteHorizon(t *testing.T) {
	b := batchAt(t, 7, record.Options{}, "k", "-")
	pass := func(now int64, held bool) int32 {
		p := NewPass(&protocol.LogConfig{}, now, 0, 0)
		p.Hold(func(next, horizon int64) bool { return held && next == 8 && horizon == 5000 })
		batches := func(yield func(int, record.Batch) bool) { yield(0, b) }
		_, err := p.Note(batches, nil, 8)
		if err == nil {
			b, _, err = p.Rewrite(nil, batches, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		return b.NumRecords()
	}
	first, held, free := pass(5000, false), pass(6000, true), pass(7000, false)
	if first != 1 || held != 1 || free != 0 {
		t.Errorf("the passes leave %d, %d and %d records", first, held, free)
	}
}
