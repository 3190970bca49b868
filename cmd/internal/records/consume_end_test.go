package records

import (
	"context"
	"io"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// TestProbeFinishesPartitionsWithNothingLeft asks for ends directly: the client itself never says that it passed a gap.
func TestProbeFinishesPartitionsWithNothingLeft(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "probe")
	clitest.WithTransactions(t, addr)
	c, err := clitest.AppFor(addr, io.Discard).Connect(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, test := range []struct {
		next, to  int64
		committed bool
		open      bool
	}{
		{0, 5, true, true},   // records to come
		{2, 5, true, false},  // a marker, an aborted record and its marker
		{2, 5, false, true},  // the aborted record is to come
		{4, 5, false, false}, // a marker
		{5, 9, false, true},  // the log has not grown to the bound
	} {
		tr := NewTracker([]admin.PartitionRange{{Topic: "t", Partition: 0, End: 5, From: test.next, To: test.to}})
		if err := tr.probeEnds(context.Background(), c, test.committed); err != nil {
			t.Fatal(err)
		}
		if open := len(tr.Open) > 0; open != test.open {
			t.Errorf("%+v: open %v", test, open)
		}
	}
}
