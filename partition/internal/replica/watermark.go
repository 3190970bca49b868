package replica

import (
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// HighWatermark is the exclusive end of the committed records.
func (l *Leader) HighWatermark() int64 { return l.hw }

// Contested reports whether a member may still have records of an earlier term behind the leader's log end. They are not committed, but would be if it led
// next: until it has cut them off, that something is not in the log proves nothing. Source: Raft's rule for entries of earlier terms (Ongaro 2014, 3.6.2).
func (l *Leader) Contested() bool {
	for i := range l.members {
		if l.members[i].end == unknown {
			return true
		}
	}
	return false
}

// advance moves the high watermark to what every member of the maximal in-sync set has. It is the only place that moves it.
// Source: Partition.maybeIncrementLeaderHW.
func (l *Leader) advance() {
	if l.sealed || len(l.term.ISR) < l.term.MinISR && !mutation.Is(mutation.CommitBelowMinISR) {
		return
	}
	low := l.replicated()
	if mutation.Is(mutation.WatermarkOfSome) {
		low = l.position(&l.members[l.self])
	}
	if low > l.hw {
		l.checkMove(low)
		l.hw = low
	}
}

// replicated is how much of the log every member of the maximal ISR has, exclusive.
func (l *Leader) replicated() int64 {
	low := l.position(&l.members[0])
	for i := 1; i < len(l.members); i++ {
		low = min(low, l.position(&l.members[i]))
	}
	return low
}

// position is how far a member counts.
func (l *Leader) position(m *member) int64 {
	if l.term.Durability == protocol.DurabilityDisk && !mutation.Is(mutation.WatermarkBeforeFlush) {
		return m.flushed
	}
	if m.node == l.term.Self && l.term.Durability != protocol.DurabilityDisk && !mutation.Is(mutation.AckBeforeWrite) {
		return min(m.end, l.written)
	}
	return m.end
}

// checkMove asserts what must hold of a high watermark, from the facts and not from how advance came to it. The arguments of a Check
// are allocated, so what may be called in every turn makes them only to fail.
func (l *Leader) checkMove(hw int64) {
	if l.term.MinISR > len(l.term.ISR) && !mutation.Is(mutation.CommitBelowMinISR) || len(l.members) < len(l.term.ISR) {
		invariant.Check(false, "I-MINISR: high watermark to %d with %d in sync, %d needed", hw, len(l.term.ISR), l.term.MinISR)
	}
	if me := &l.members[l.self]; me.node != l.term.Self || hw > me.end {
		invariant.Check(false, "I-HW: high watermark to %d, the log ends at %d", hw, me.end)
	}
	for i := range l.members {
		m := &l.members[i]
		if hw > m.end && !mutation.Is(mutation.WatermarkOfSome) {
			invariant.Check(false, "I-HW: high watermark to %d, node %d is at %d", hw, m.node, m.end)
		}
		if l.term.Durability == protocol.DurabilityDisk && hw > m.flushed && !mutation.Is(mutation.WatermarkOfSome) {
			invariant.Check(false, "I-HWDUR: high watermark to %d, node %d has %d on disk", hw, m.node, m.flushed)
		}
	}
}
