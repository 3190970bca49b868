package peer

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Gossip shares its lane with the snapshots of raft.
func TestALargeMessageIsPassedOnTheWayToOtherRoutersAlone(t *testing.T) {
	w, a, b := linked(t)
	w.Wire(a.Host, b.Host).Bandwidth = 4 << 20
	var order []string
	b.route = func(ctx *actors.Context, msg any) {
		if m, ok := msg.(*protocol.DescribeGroup); ok {
			order = append(order, m.GroupID[:1])
			ctx.Send(m.ReplyTo, &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}})
		}
	}
	send := func(router, name string, size int) {
		a.sys.Ask(b.self.Router(router), &protocol.DescribeGroup{GroupID: strings.Repeat(name, size)}, 0, func(any, error) {})
	}
	send("router", "A", 16<<20)
	send("router", "b", 1)
	send("other", "1", 1)
	w.RunFor(time.Second)
	send("router", "C", 1<<20)
	send("other", "2", 1)
	send("router", "d", 1)
	send("other", "3", 1)
	if w.RunFor(time.Second); !slices.Equal(order, []string{"1", "2", "3"}) {
		t.Errorf("%v have passed", order)
	}
	if w.RunFor(10 * time.Second); !slices.Equal(order, []string{"1", "2", "3", "A", "b", "C", "d"}) {
		t.Errorf("they came in the order %v", order)
	}
}
