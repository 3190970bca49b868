package native

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// A node that is cut off from the others answers its clients for ever that there is no news.
func TestAClientLeavesAHomeThatIsBehind(t *testing.T) {
	for offset, home := range map[int64]protocol.NodeID{9: 1, 10: 1, 11: 2} { // of node 2
		f := &follower{Client: &Client{}}
		f.known.Store(&routes{offset: 10, home: protocol.NoNode})
		h := actortest.New(t, f)
		first := actortest.Take[*protocol.FollowRoutes](t, h.Deliver(&peer.Changed{Node: 1, Up: true, Peer: peer.Identity{Node: 1}}))
		h.Deliver(&peer.Changed{Node: 2, Up: true, Peer: peer.Identity{Node: 2}})
		h.Advance(followWait)
		other, _ := f.known.Load().router(2)
		for _, e := range h.Deliver(&protocol.RoutesFollowed{Answer: protocol.Answer{ID: first.ID}, Offset: 10}) {
			if r, ok := e.(actortest.Requested); ok && r.To.Equal(other) {
				h.Deliver(&protocol.RoutesFollowed{Answer: protocol.Answer{ID: r.ID}, Offset: offset})
			}
		}
		if now := f.known.Load(); now.home != home || now.offset != max(10, offset) {
			t.Errorf("with node 2 at %d it asks node %d, and is at %d", offset, now.home, now.offset)
		}
	}
}
