package producer

import (
	"maps"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// SkipGap says that batches after the state were deleted before they could be replayed. Any producer may have gone on
// there, so it becomes unknown: its next sequence is accepted, under the rules for a new producer. Retries of the
// batches that the state has are still recognized, until the next restart. Mirrored IDs keep their stricter rules.
func (s *State) SkipGap() {
	invariant.Check(len(s.undo) == 0, "a gap with %d changes not committed", len(s.undo))
	s.ForgetOpen()
	s.beforeGap = map[protocol.ProducerID]*entry{}
	for id, e := range s.entries {
		if !s.needsDigests(id) {
			s.beforeGap[id] = e
			delete(s.entries, id)
		}
	}
}

// checkBeforeGap recognizes a duplicate or a fenced epoch by what was known before a gap.
func (s *State) checkBeforeGap(h Header) Verdict {
	earlier, current := s.beforeGap[h.ProducerID], s.entries[h.ProducerID]
	if earlier == nil || current != nil && current.count == WindowBatches { // no retry is older than a full window
		return Verdict{}
	}
	if b, ok := earlier.find(h, 0); ok {
		return Verdict{Duplicate: true, BaseOffset: b.lastOffset - int64(b.delta), Timestamp: b.timestamp}
	}
	if h.Epoch < earlier.epoch {
		return refuse(protocol.InvalidProducerEpoch, "epoch %d of producer %d is older than its epoch %d",
			h.Epoch, h.ProducerID, earlier.epoch)
	}
	return Verdict{}
}

// expireBeforeGap is Expire for what was known before a gap.
func (s *State) expireBeforeGap(now int64, after time.Duration) {
	maps.DeleteFunc(s.beforeGap, func(_ protocol.ProducerID, e *entry) bool {
		return !e.used && now-e.timestamp >= after.Milliseconds()
	})
	for _, e := range s.beforeGap {
		e.used = false
	}
}
