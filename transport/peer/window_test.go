package peer

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestResponsesToANodeFillItsWindowWithoutCredit(t *testing.T) {
	const responseBytes, fit = 1 << 20, nodeWindow >> 20
	w, a, b := linked(t)
	var requests []*protocol.PullRecords
	b.route = func(_ *actors.Context, msg any) {
		if m, ok := msg.(*protocol.PullRecords); ok {
			requests = append(requests, m)
		}
	}
	received := 0
	for range fit + 2 {
		a.sys.Ask(b.self.Router("router"), &protocol.PullRecords{}, 0, func(reply any, _ error) {
			received += reply.(*protocol.RecordsPulled).Size() / responseBytes
		})
	}
	w.RunFor(time.Second / 10)

	w.Wire(a.Host, b.Host).Cut = true
	parts := []protocol.PulledPartition{{Batches: make([]byte, responseBytes)}}
	for _, m := range requests {
		b.sys.Send(m.ReplyTo, &protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}, Partitions: parts})
	}
	w.RunFor(time.Second / 2)
	if received != fit {
		t.Errorf("without credit: %d responses, want %d", received, fit)
	}

	w.Wire(a.Host, b.Host).Cut = false
	w.RunFor(time.Second)
	if received != fit+2 {
		t.Errorf("with credit: %d responses, want %d", received, fit+2)
	}
}
