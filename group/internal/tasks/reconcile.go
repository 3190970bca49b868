package tasks

import (
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// reconcile takes the sender one step towards its target, as members of consumer groups go (group/internal/consumer): first it gives up what it must, then it is given
// what is free, and it waits for the rest. An active task is free when nobody else has it as one; and whatever the role, no other thread of the process
// may have the task, since both would use one directory. Source: CurrentAssignmentBuilder.
func (b *beat) reconcile() protocol.Fault {
	m, epoch := &b.next, max(b.g.targetEpoch, waitingEpoch)
	switch m.state {
	case stable:
		if m.epoch != epoch {
			b.advance(epoch)
		}
	case unrevoked:
		if !b.owns(m.revoking) {
			b.advance(epoch)
		}
	case unreleased:
		b.advance(epoch)
	default: // a state of a later version, which wrote the log before
		if b.c.Owned == nil || m.assigned.len() > 0 && b.owns(m.assigned) {
			return fault(protocol.FencedMemberEpoch, "Unknown member state %d: the member must abandon its tasks and rejoin.", m.state)
		}
		b.advance(epoch)
	}
	return protocol.Fault{}
}

// owns reports whether the sender may still have some of h: it says so, or it says nothing.
func (b *beat) owns(h holding) bool {
	if b.c.Owned == nil {
		return true
	}
	in, _ := h.counts(b.c.Owned)
	return in > 0
}

func (b *beat) advance(epoch int32) {
	m := &b.next
	var kept, given, lost holding
	waits := false
	for r := range roles {
		for t, since := range m.assigned[r] { // in no order, as below: these are sets
			if _, ok := m.target[r][t]; ok {
				kept.add(r, t, since)
				given.add(r, t, since)
			} else {
				lost.add(r, t, since)
			}
		}
		for t := range m.target[r] {
			switch _, ok := m.assigned[r][t]; {
			case ok:
			case b.free(r, t):
				given.add(r, t, epochIn(r, epoch))
			default:
				waits = true
			}
		}
	}
	if lost.len() > 0 && b.owns(lost) {
		m.state, m.assigned, m.revoking = unrevoked, kept, lost
		return
	}
	m.state, m.assigned, m.revoking = stable, given, holding{}
	if waits {
		m.state = unreleased
	}
	m.moveTo(epoch)
}

// epochIn is the epoch to remember for a task: commits are made for active ones.
func epochIn(r role, epoch int32) int32 {
	if r == active {
		return epoch
	}
	return 0
}

// free reports whether the sender may have the task now. What it gives up itself with this step does not count.
func (b *beat) free(r role, t task) bool {
	for _, o := range b.g.holders[t] {
		if o == b.was {
			continue
		}
		if o.process == b.next.process || r == active && o.works(t) && !mutation.Is(mutation.TaskGivenUnreleased) {
			return false
		}
	}
	return true
}

// works reports that the member has the task as an active one, or did not give it up yet.
func (m *member) works(t task) bool {
	_, has := m.assigned[active][t]
	_, had := m.revoking[active][t]
	return has || had
}
