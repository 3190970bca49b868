package replica

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// insync is how a leader comes to other in-sync sets: it asks the controller, one set at a time.
type insync struct {
	asked bool          // the controller was, and has not answered
	askAt time.Duration // it is asked then, not before: what it decided may be on its way; 0: whenever there is a reason
	// inherited says that Term.Joining is what a leader before this one asked for, in these very epochs: see Doubt.
	inherited bool
	lookAt    time.Duration // when lags are due to be looked at, on the monotonic clock; 0: nobody is behind
}

// Doubt is what a leader has asked for that the controller may still decide. It outlives the leader: when a log is opened again its node goes on to lead in the
// same epoch, and
//
//	leader asks that 4 join; its log is opened again; the next one commits without 4; the controller decides the question; 4 is elected
//
// would lose what was committed. So the next one counts them as well, until its own question, which comes behind, is answered.
type Doubt struct {
	Epoch          protocol.LeaderEpoch
	PartitionEpoch protocol.PartitionEpoch
	Joining        []protocol.NodeID // never changed
}

// Inherit is a term that counts those of a doubt, unless the controller has decided anything since. d may be nil.
func (d *Doubt) Inherit(t Term) Term {
	if d != nil && d.Epoch == t.Epoch && d.PartitionEpoch == t.PartitionEpoch {
		t.Joining = d.Joining
	}
	return t
}

// lag tells a replica that is behind for long from one that is always a little behind: it lags while it has not come to where the leader's log ended when
// it was last found in time. Lag is never counted in records: a burst of them is no reason to leave.
type lag struct {
	target int64         // where the log ended
	since  time.Duration // then
}

// refusal is what the controller last said of a replica that was to join: not now. A starting node may come in soon; one that is gone for good had everything
// when it went, and is asked for less and less while the partition is idle. Others are not kept waiting.
type refusal struct {
	again time.Duration // when to ask for it again; 0: whenever there is a reason
	pause time.Duration // until then; 0: it was not refused
}

func (r *refusal) refused(now time.Duration) {
	r.pause = min(max(askPause, 2*r.pause), refusalMax)
	r.again = now + r.pause
}

// Met says in which life a follower is heard of. Another one may have lost what the one before had.
func (l *Leader) Met(node protocol.NodeID, incarnation [16]byte) {
	if m := l.replica(node); m != nil && m.incarnation != incarnation {
		l.Restarted(node)
		m.incarnation, m.refusal = incarnation, refusal{}
	}
}

// look keeps account of who is behind, every half of lagMax while anybody is.
func (l *Leader) look(now, lagMax time.Duration) {
	end, behind := l.LogEnd(), false
	for i := range l.members {
		behind = behind || l.position(&l.members[i]) < end
	}
	switch {
	case !behind:
		l.lookAt = 0
		return
	case l.lookAt > now:
		return
	}
	for i := range l.members {
		if m := &l.members[i]; l.lookAt == 0 || l.position(m) >= m.target {
			m.lag = lag{end, now}
		}
	}
	l.lookAt = now + lagMax/2
}

// Ask is the in-sync set that the controller should decide on, if it is another one and nothing is asked for yet: without those who lag for lagMax, and
// with those who have everything that is committed, and everything that was in the log when the term began (I-HWTRUST), and nothing that clients were told
// is deleted. From now on the latter count as members: the controller may believe in them before its answer is here.
func (l *Leader) Ask(now, lagMax time.Duration) (isr []protocol.InSyncReplica, ok bool) {
	l.look(now, lagMax)
	if l.asked || now < l.askAt {
		return nil, false
	}
	l.askAt = 0
	joining := slices.Clone(l.term.Joining) // of an earlier question, of which nobody knows what became
	changed := len(joining) > 0
	for i := range l.members {
		m := &l.members[i]
		lags := i != l.self && l.lookAt != 0 && l.position(m) < m.target && now-m.since >= lagMax
		switch {
		case !slices.Contains(l.term.ISR, m.node) && (lags || !l.mayJoin(m)):
			// It qualified for an earlier request, perhaps before it lost its disk. Without an incarnation the
			// controller refuses it. Leaving it out would change nothing, and the high watermark would keep waiting.
			isr = append(isr, protocol.InSyncReplica{Node: m.node})
		case lags:
			changed, m.owed = true, m.target
		default:
			isr = append(isr, protocol.InSyncReplica{Node: m.node, Incarnation: m.incarnation})
		}
	}
	for i := range l.others {
		m := &l.others[i]
		if m.again > now {
			continue
		}
		m.again = 0
		if l.mayJoin(m) && !slices.Contains(l.term.Excluded, m.node) {
			joining, changed = append(joining, m.node), true
			isr = append(isr, protocol.InSyncReplica{Node: m.node, Incarnation: m.incarnation})
		}
	}
	if !changed {
		return nil, false
	}
	slices.SortFunc(isr, func(a, b protocol.InSyncReplica) int { return int(a.Node) - int(b.Node) })
	t := l.term
	if !mutation.Is(mutation.JoinerNotCounted) {
		t.Joining = joining
	}
	if mutation.Is(mutation.ShrinkAtOnce) {
		t.ISR = slices.DeleteFunc(t.ISR, func(n protocol.NodeID) bool {
			return !slices.ContainsFunc(isr, func(r protocol.InSyncReplica) bool { return r.Node == n })
		})
	}
	l.setTerm(t)
	l.asked = true
	return isr, true
}

// mayJoin also requires the records for which a replica was removed. Below min.insync.replicas the high watermark
// stands still, so a follower that receives nothing would otherwise rejoin at once, and the ISR would hide the outage.
func (l *Leader) mayJoin(m *member) bool {
	return l.position(m) >= max(l.joinsAt(), m.owed) && m.logStart >= l.deleted
}

// joinsAt is how much of the log a replica must have to join, exclusive.
func (l *Leader) joinsAt() int64 {
	switch {
	case mutation.Is(mutation.JoinEarly):
		return 0
	case mutation.Is(mutation.JoinBeforeEpochStart):
		return l.hw
	}
	return max(l.hw, l.start)
}

// due is when Ask has to look again though nothing happened: a partition without enough replicas in sync may have no records that would have it look. Never if
// there is no such time.
func (l *Leader) due() time.Duration {
	at := Never
	for _, t := range [...]time.Duration{l.lookAt, l.askAt} {
		if t != 0 {
			at = min(at, t)
		}
	}
	if l.asked {
		return at
	}
	for i := range l.others {
		if t := l.others[i].again; t != 0 {
			at = min(at, max(t, l.askAt))
		}
	}
	return at
}

// askPause is between an answer and the next question, and refusalMax at most until a replica is asked for again that was refused.
const (
	askPause   = 100 * time.Millisecond
	refusalMax = 2 * time.Second
)

// Answered takes the answer to that. Those who were to join go on to count, but if the controller surely did not decide it: what it did decide comes as
// metadata (Reconfigure), before or after this.
func (l *Leader) Answered(now time.Duration, code protocol.Code) {
	l.asked, l.askAt = false, now+askPause
	for _, node := range l.term.Joining {
		if m := l.replica(node); code == protocol.IneligibleReplica {
			m.refused(now)
		} else if code == protocol.None {
			m.refusal = refusal{}
		}
	}
	switch code {
	case protocol.None, protocol.RequestTimedOut, protocol.InvalidUpdateVersion, protocol.FencedLeaderEpoch, protocol.NewLeaderElected:
		return
	}
	t := l.term
	t.Joining = nil
	l.setTerm(t)
	l.advance()
}
