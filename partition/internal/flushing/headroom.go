package flushing

import "time"

const (
	// journalLogIdleMax replaces journalLogMax while the disk has headroom. One frame then ends sooner than a sync of
	// each segment, although the bytes are written twice.
	journalLogIdleMax = 512 << 10
	// The disk has no headroom while the average backlog exceeds backlogMax bytes, or for congestedTime after the
	// journal's average latency exceeded congestedLatency.
	backlogMax       = 1 << 20
	congestedLatency = 4 * time.Millisecond
	congestedTime    = time.Second
)

// headroom estimates whether the disk can afford to write records twice.
type headroom struct {
	pending   int64 // bytes of the flushes that have not ended
	backlog   int64 // moving average of pending
	congested bool
	until     time.Duration // monotonic: the end of congested
}

// add notes a new flush, and returns the size up to which it should go to the journal.
func (h *headroom) add(bytes int64) (limit int64) {
	h.pending += bytes
	h.backlog += (h.pending - h.backlog) / 8
	if h.congested || max(h.backlog, h.pending/2) > backlogMax {
		return journalLogMax
	}
	return journalLogIdleMax
}

// wrote notes the journal's average latency after a frame.
func (h *headroom) wrote(now, latency time.Duration) {
	h.congested = latency > congestedLatency
	if h.congested {
		h.until = now + congestedTime
	}
}

// tick lets the journal try again, since only a frame measures its latency.
func (h *headroom) tick(now time.Duration) { h.congested = h.congested && now < h.until }
