package tiering

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestAPositionIsForeignOnlyIfASyncAfterItsReadDoesNotBringIt(t *testing.T) {
	var check LagCheck
	var requests uint64
	request := func() uint64 {
		requests++
		return requests
	}
	for i, step := range []struct {
		stored, own int64
		synced      uint64
		foreign     bool
	}{
		{5, 1, 0, false}, {6, 2, 0, false}, {7, 4, 0, false}, // however long the sync takes
		{8, 5, 1, false}, {9, 8, 2, false}, // the node stays behind, but gets what it has lacked
		{9, 8, 3, true}, {12, 8, 3, true},
	} {
		includes := func(p protocol.MetadataPosition) bool { return p.Changes <= step.own }
		got := check.Foreign(Position{Changes: step.stored}, includes, Sync{Request: request, Done: step.synced})
		if got != step.foreign {
			t.Errorf("step %d: foreign is %v", i, got)
		}
	}
	if requests != 3 {
		t.Errorf("%d requests", requests)
	}
}
