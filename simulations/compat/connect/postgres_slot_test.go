package connect_test

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/simulations/process"
)

// slotIsMeasured: in the middle of a snapshot, and while nobody polls.
func slotIsMeasured(t *testing.T, db *process.Postgres) {
	f := newFollower(t, db, "measured", connect.Config{"max.batch.size": "1"}, "CREATE TABLE measured AS SELECT generate_series(1, 3) AS id")
	f.expect(1)
	retained := func() int64 {
		bytes, err := f.source.(connect.Retainer).Retained(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return bytes
	}
	before := retained()
	f.exec("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 1 << 20))")
	if after := retained(); before < 0 || after < before+1<<20 || after > 16<<20 {
		t.Errorf("%d bytes, and %d after a MiB more", before, after)
	}
	f.expect(2, 3)
	if f.dropSlot(); retained() >= 0 {
		t.Error("log is kept for a slot that is not there")
	}
}
