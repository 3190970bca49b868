package replication

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestNodesAreWalkedInOrder(t *testing.T) {
	var b byNode[string]
	for _, node := range []protocol.NodeID{5, 1, 3, 1, 9} {
		name := string(rune('a' + node))
		b.put(node, &name)
	}
	last := protocol.NodeID(0)
	for _, e := range b {
		if e.node <= last || *e.of != string(rune('a'+e.node)) || b.get(e.node) != e.of {
			t.Errorf("after %d comes %d with %q", last, e.node, *e.of)
		}
		last = e.node
	}
	if len(b) != 4 || b.get(2) != nil {
		t.Errorf("%d nodes, and %v for one that was not put", len(b), b.get(2))
	}
}
