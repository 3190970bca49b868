package native

import (
	"io"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

func TestAnOutageIsReportedOnceForEachChangeOfItsCause(t *testing.T) {
	var o outage
	for i, step := range []struct {
		node protocol.NodeID
		end  peer.End
		news bool
	}{
		{1, peer.EndedGone, true}, {2, peer.EndedReset, false}, {1, peer.EndedSecret, true}, {2, peer.EndedGone, false},
		{1, peer.EndedSecret, false}, {2, peer.EndedSecret, false}, {1, peer.EndedGone, true},
	} {
		if o.failed(&peer.Dialed{Node: step.node, End: step.end, Err: io.EOF}) != step.news {
			t.Errorf("step %d: want %v", i, step.news)
		}
	}
	if !o.end() {
		t.Error("the end is not reported")
	}
	if o.end() {
		t.Error("the end is reported twice")
	}
}

func TestAWarningIsRepeatedAfterItsInterval(t *testing.T) {
	w, m := warnings{}, &peer.Dialed{Address: "a", Err: io.EOF}
	if !w.due(m, 0) || w.due(m, warningInterval-1) || !w.due(m, warningInterval) {
		t.Error(w)
	}
}
