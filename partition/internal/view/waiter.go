package view

import (
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// waitersMax bounds the readers that wait at one Handle, because Publish visits every slot. Others wait in the actor.
const waitersMax = 16

// waiters holds the waiting readers of one Handle. The goroutine that clears a slot decides whether to wake its reader.
type waiters [waitersMax]atomic.Pointer[Waiter]

// Waiter is a reader that waits for the next records of a partition. It is immutable once it is in its slot.
type Waiter struct {
	slot      *atomic.Pointer[Waiter]
	offset    int64
	committed bool
	role      role // when the wait began

	system  *actors.System
	replyTo actors.PID
	reply   protocol.RecordsReady
}

// role is the part of a View that decides whether a reader is served here.
type role struct {
	err            protocol.Code
	leader, inSync bool
	leaderID       protocol.NodeID
	leaderEpoch    protocol.LeaderEpoch
}

func (v *View) role() role { return role{v.Err, v.Leader, v.InSync, v.LeaderID, v.LeaderEpoch} }

// Await does what sending m to h.PID does, without a turn of the actor, and ignores m.Deadline. It returns nil if the
// caller has to send m after all: the offset is not at the end of a readable log, or too many readers wait. Safe on any
// goroutine.
func (h *Handle) Await(system *actors.System, m protocol.AwaitRecords) *Waiter {
	v := h.View()
	if v.Err != protocol.None || m.Offset < max(v.Bound(m.Committed), v.LocalStartOffset()) ||
		m.Offset > v.LogEndOffset {
		return nil
	}
	w := &Waiter{offset: m.Offset, committed: m.Committed, role: v.role(), system: system, replyTo: m.ReplyTo}
	w.reply.ID = m.ID
	if h.waiters.Load() == nil {
		h.waiters.CompareAndSwap(nil, new(waiters))
	}
	if !h.waiters.Load().add(w) {
		return nil
	}
	// Publish stores a view and then reads the slots. This has filled a slot and now reads the view, so at least one
	// of the two sees what the other wrote.
	w.wakeIfDue(h.View())
	return w
}

// Cancel ends the wait. A reply that is in flight still arrives.
func (w *Waiter) Cancel() { w.slot.CompareAndSwap(w, nil) }

func (w *Waiter) wakeIfDue(v *View) {
	if v.Bound(w.committed) <= w.offset && v.role() == w.role {
		return
	}
	if w.slot.CompareAndSwap(w, nil) {
		w.system.Send(w.replyTo, &w.reply)
	}
}

// add reports whether there was a free slot for w.
func (all *waiters) add(w *Waiter) bool {
	for i := range all {
		w.slot = &all[i]
		if w.slot.Load() == nil && w.slot.CompareAndSwap(nil, w) {
			return true
		}
	}
	return false
}

// wake replies to the readers for which v has news.
func (all *waiters) wake(v *View) {
	for i := range all {
		if w := all[i].Load(); w != nil {
			w.wakeIfDue(v)
		}
	}
}
