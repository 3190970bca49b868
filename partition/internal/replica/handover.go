package replica

import (
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// pauseMax is how long a handover holds back batches without progress while there is no controller to end it.
	pauseMax = protocol.HandoverTimeout + 500*time.Millisecond
	// progressEvery is the least time between two reports that the successor is catching up.
	progressEvery = protocol.HandoverTimeout / 4
	// responseGrace is how long a handover waits for responses that depend on other replicas than the successor.
	// A producer that gets an error instead sends its batch again, which duplicates it unless it is idempotent.
	responseGrace = 200 * time.Millisecond
)

// handover is a leader's part in a planned leader change. Times are on the monotonic clock.
type handover struct {
	pending   bool
	successor protocol.NodeID
	pauseEnd  time.Duration // 0 once it has passed
	graceEnd  time.Duration // likewise

	began, reportedAt time.Duration
	reported          int64 // the successor's position at reportedAt
}

// HandOver takes the controller's pending handover of a leader, or nil if there is none. It follows every Lead.
func (m *Machine) HandOver(now time.Duration, successor *protocol.NodeID) {
	if m.role != Leading {
		return
	}
	h := &m.leader.handover
	if successor == nil {
		*h = handover{}
		return
	}
	if !h.pending {
		*h = handover{pauseEnd: now + pauseMax, graceEnd: now + responseGrace, began: now, reportedAt: now}
	}
	if !h.pending || h.successor != *successor {
		h.pending, h.successor = true, *successor
		h.reported = m.leader.handedOver()
	}
}

// Paused reports whether the actor must hold back batches, so that the successor can catch up.
func (m *Machine) Paused(now Now) bool {
	return m.role == Leading && m.leader.handover.pauses(now)
}

func (h *handover) pauses(now Now) bool {
	controlled := !now.OutOfTouch && now.Mono < h.began+protocol.HandoverMax
	return h.pauseEnd != 0 && (now.Mono < h.pauseEnd || controlled)
}

// expire notes which waits are over.
func (h *handover) expire(now Now) {
	switch {
	case !h.pauses(now):
		h.pauseEnd = 0
	case h.pauseEnd <= now.Mono:
		h.pauseEnd = now.Mono + progressEvery // when to look again
	}
	if h.graceEnd <= now.Mono {
		h.graceEnd = 0
	}
}

// handedOver is how much of the log would survive the pending handover, exclusive. No acks=1 response passes it, so a
// confirmation stays true however late the controller acts on it.
func (l *Leader) handedOver() int64 {
	successor := l.replica(l.handover.successor)
	if !l.handover.pending || successor == nil || mutation.Is(mutation.HandoverUndrained) {
		return l.LogEnd()
	}
	return l.position(successor)
}

// reportHandover returns what the controller is to be told now, if anything: that the successor has the whole log, or
// that it is catching up. It takes the place of Ask, because the ISR does not change during a handover.
func (l *Leader) reportHandover(now time.Duration) (handedOver, catchingUp bool) {
	if l.asked || now < l.askAt {
		return false, false
	}
	h, position := &l.handover, l.handedOver()
	responding := l.parked.all.len()+l.parked.leader.len() > 0 && h.graceEnd != 0
	handedOver = position >= l.LogEnd() && !responding
	catchingUp = !handedOver && h.pauseEnd != 0 && position > h.reported &&
		now >= h.reportedAt+progressEvery && now < h.began+protocol.HandoverMax
	if catchingUp {
		h.reported, h.reportedAt, h.pauseEnd = position, now, now+pauseMax
	}
	l.asked, l.askAt = handedOver || catchingUp, 0
	return handedOver, catchingUp
}

// nextTimer is when the leader has to act although nothing has happened, or Never.
func (l *Leader) nextTimer() time.Duration {
	if !l.handover.pending {
		return l.due()
	}
	at := Never
	for _, t := range [...]time.Duration{l.handover.pauseEnd, l.handover.graceEnd, l.askAt} {
		if t != 0 {
			at = min(at, t)
		}
	}
	return at
}
