package client

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// holder reads one partition on and on.
type holder struct {
	Reader
	at Cursor
}

func (h *holder) Receive(ctx *actors.Context, msg any) {
	h.Reader.Receive(ctx, msg)
	h.Read(ctx, &h.at, true)
}

// TestACursorNeverGoesBack: it passes what was deleted, and waits for a log that is too short.
func TestACursorNeverGoesBack(t *testing.T) {
	for start, want := range map[int64]int64{3: 10, 20: 20} {
		h := actortest.New(t, &holder{Reader{Routes: &paths{}}, Cursor{Next: 10}})
		m := actortest.Take[*protocol.FetchRecords](t, h.Start())
		h.Deliver(m.Failed(protocol.OffsetOutOfRange))
		if m = actortest.Take[*protocol.FetchRecords](t, h.Advance(retryWait)); m.Offset != protocol.OffsetEarliest {
			t.Fatalf("%+v", m)
		}
		after := h.Deliver(&protocol.RecordsFetched{Answer: protocol.Answer{ID: m.ID}, Offset: start, Next: start + 1})
		if len(actortest.Messages(after)) == 0 {
			after = h.Advance(retryWait)
		}
		if m = actortest.Take[*protocol.FetchRecords](t, after); m.Offset != want || !m.Committed {
			t.Errorf("in a log that begins at %d: %+v", start, m)
		}
	}
}
