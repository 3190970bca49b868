package scenarios

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
)

// What a node acknowledged is on its medium when the answer comes, unless it had a reason to let go of it on the way. Of cluster seed 31.
func TestAuditKnowsWhatANodeMayLetGoOf(t *testing.T) {
	key := protocol.TopicPartition{Topic: protocol.TopicID{1}}
	for name, tc := range map[string]struct {
		op    check.Op
		disk  int // livesBefore
		fails bool
	}{
		"as it was":              {op: check.Op{Server: check.Server{Node: 1, Life: 3}}, fails: true},
		"another one led":        {op: check.Op{Server: check.Server{Node: 1, Life: 3}, Replaced: true}},
		"a new disk since":       {op: check.Op{Server: check.Server{Node: 1, Life: 3}}, disk: 4},
		"a new disk long before": {op: check.Op{Server: check.Server{Node: 1, Life: 3}}, disk: 2, fails: true},
	} {
		r := newRun(1, Plan{Nodes: 1, LogDirs: "one"}, nil)
		r.nodes[0].livesBefore = tc.disk
		tc.op.Key, tc.op.Values = key, []int64{1}
		for range 4 { // it takes samples
			r.audit(&workload.Topic{}, &tc.op)
		}
		if failures := r.world.Failures(); len(failures) > 0 != tc.fails {
			t.Errorf("%s: %v", name, failures)
		}
	}
}
