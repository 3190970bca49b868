package replica

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Term is what the controller decided about one leadership: who leads, in which epoch, with whom.
type Term struct {
	Self  protocol.NodeID
	Epoch protocol.LeaderEpoch
	// PartitionEpoch counts the decisions about the partition.
	PartitionEpoch protocol.PartitionEpoch
	ISR            []protocol.NodeID // as the controller decided it; contains Self
	// Replicas are all of the partition; those outside the set may come to join it.
	Replicas []protocol.NodeID
	// Joining are replicas the leader asked the controller to add and does not know the answer for. A replica it asked to remove
	// is still in ISR.
	Joining    []protocol.NodeID
	MinISR     int // min.insync.replicas, at most the number of replicas
	Durability protocol.Durability
	// Excluded are the replicas that the controller would not add to the ISR, because they are demoted.
	Excluded []protocol.NodeID
}

// Log is where the leader's own log stands. Offsets are exclusive ends.
// Invariant: HighWatermark <= End and Flushed <= End.
type Log struct {
	End, Flushed, HighWatermark int64
}

// Leader is the state of one leadership. Not safe for concurrent use: it belongs to the partition's actor.
type Leader struct {
	term    Term
	members []member // the maximal in-sync set, by node; self is one of them
	others  []member // the replicas outside it, by node
	self    int      // index in members
	start   int64    // log end when the term began
	hw      int64
	written int64                // see Machine.Written
	deleted int64                // below this clients may have been told that the records are gone; who begins before it joins nobody
	next    protocol.LeaderEpoch // the latest that was heard of
	parked  parked
	insync

	handover     handover
	acknowledged int64 // the end of the last batch that was acknowledged with acks=1
	sealed       bool  // see sealing.onDisk
	leaseExpired bool  // see Now
	tookDirectly bool  // a batch of this term was not forwarded by the former leader
}

// unknown is the position of a follower that was not heard of in this term.
const unknown = -1

// member is what the leader knows of one replica of the maximal in-sync set. Invariant: flushed <= end.
type member struct {
	node         protocol.NodeID
	end, flushed int64 // or unknown
	logStart     int64 // or unknown
	incarnation  [16]byte
	lag
	refusal
	owed int64 // the log end that it had not reached when it was found to lag
}

// NewLeader begins a term. Followers are unknown until Followed; the high watermark is what the log knew.
func NewLeader(t Term, log Log) *Leader { return newLeader(t, log, allWritten, false) }

func newLeader(t Term, log Log, written int64, sealed bool) *Leader {
	invariant.Check(log.Flushed <= log.End && log.HighWatermark <= log.End, "beginning epoch %d with end %d, flushed %d, high watermark %d",
		t.Epoch, log.End, log.Flushed, log.HighWatermark)
	l := &Leader{start: log.End, hw: log.HighWatermark, written: written, sealed: sealed}
	l.setTerm(t)
	l.members[l.self].end, l.members[l.self].flushed = log.End, log.Flushed
	l.advance()
	return l
}

// setTerm takes over a decision of the controller, keeping what is known of members that stay.
func (l *Leader) setTerm(t Term) {
	t.ISR, t.Joining = slices.Clone(t.ISR), slices.Clone(t.Joining)
	maximal := sorted(append(slices.Clone(t.ISR), t.Joining...))
	others := slices.DeleteFunc(sorted(slices.Clone(t.Replicas)), func(n protocol.NodeID) bool { return slices.Contains(maximal, n) })
	l.term, l.members, l.others = t, l.known(maximal), l.known(others)
	l.self = l.find(t.Self)
	invariant.Check(slices.Contains(t.ISR, t.Self), "leader %d is not in its in-sync set %v", t.Self, t.ISR)
}

func sorted(nodes []protocol.NodeID) []protocol.NodeID {
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// known is what the leader knows of some replicas.
func (l *Leader) known(nodes []protocol.NodeID) []member {
	if len(nodes) == 0 {
		return nil
	}
	out := make([]member, len(nodes))
	for i, node := range nodes {
		if out[i] = (member{node: node, end: unknown, flushed: unknown, logStart: unknown}); l.replica(node) != nil {
			out[i] = *l.replica(node)
		}
	}
	return out
}

func (l *Leader) find(node protocol.NodeID) int { return indexOf(l.members, node) }

func indexOf(all []member, node protocol.NodeID) int {
	for i := range all {
		if all[i].node == node {
			return i
		}
	}
	return -1
}

// replica is what is known of one, in the maximal set or not; nil if there is no such.
func (l *Leader) replica(node protocol.NodeID) *member {
	if i := l.find(node); i >= 0 {
		return &l.members[i]
	}
	if i := indexOf(l.others, node); i >= 0 {
		return &l.others[i]
	}
	return nil
}

// Reconfigure takes a change of the in-sync set, of who joins it, of min.insync.replicas or of the durability within the term.
func (l *Leader) Reconfigure(t Term) {
	invariant.Check(t.Epoch == l.term.Epoch && t.Self == l.term.Self, "reconfiguring epoch %d of node %d as epoch %d of node %d",
		l.term.Epoch, l.term.Self, t.Epoch, t.Self)
	if t.PartitionEpoch > l.term.PartitionEpoch {
		l.asked, l.askAt, l.inherited = false, 0, false
	} else if l.asked || l.askAt > 0 || l.inherited {
		t.Joining = l.term.Joining // what was asked for may still be decided
	}
	if l.setTerm(t); !mutation.Is(mutation.WatermarkAfterShrink) {
		l.advance()
	}
}

// Appended says that the leader's own log now ends at end, exclusive.
func (l *Leader) Appended(end int64) {
	me := &l.members[l.self]
	if end < me.end {
		invariant.Check(false, "I-TRUNC2: the leader's log end fell from %d to %d", me.end, end)
	}
	me.end = end
	l.advance()
}

// Flushed says that the leader's own log is on stable storage below end. Lower than before changes nothing.
func (l *Leader) Flushed(end int64) {
	me := &l.members[l.self]
	if end > me.end {
		invariant.Check(false, "flushed to %d beyond the log end %d", end, me.end)
	}
	me.flushed = max(me.flushed, end)
	l.advance()
}

// Followed says where a follower stands, from a fetch of this term, or from word of its flush. The two travel on different lanes and
// may overtake each other, so the higher counts; flushed counts up to end, so both are sent together. A node outside the maximal set may join it by
// that. The caller has checked leader epoch and incarnation (I-ACKPOS).
func (l *Leader) Followed(node protocol.NodeID, end, flushed int64) {
	if m := l.replica(node); m != nil && node != l.term.Self {
		m.end = max(m.end, end)
		m.flushed = max(m.flushed, min(flushed, m.end))
		l.advance()
	}
}

// Trimmed says where a follower's log starts.
func (l *Leader) Trimmed(node protocol.NodeID, logStart int64) {
	if m := l.replica(node); m != nil {
		m.logStart = max(m.logStart, logStart)
	}
}

// lowStart is below which nobody has anything who could be the next to lead, as far as the leader was told; its own log aside. With fewer in sync than
// min.insync.replicas that may be one who was in sync before: what is deleted now would come back with it, as what is appended now would be lost.
func (l *Leader) lowStart() int64 {
	if len(l.term.ISR) < l.term.MinISR {
		return unknown
	}
	low := int64(math.MaxInt64)
	for i := range l.members {
		if i != l.self && !mutation.Is(mutation.DeleteAlone) {
			low = min(low, l.members[i].logStart)
		}
	}
	return low
}

// highStart is from where on every member has the log, as far as the leader was told; its own log aside.
func (l *Leader) highStart() int64 {
	high := int64(0)
	for i := range l.members {
		if i != l.self {
			high = max(high, l.members[i].logStart)
		}
	}
	return high
}

// Restarted says that the follower is another incarnation than the one heard of so far (a new broker epoch): it may have lost what
// that one had, so it is unknown again. What was committed stays committed.
func (l *Leader) Restarted(node protocol.NodeID) {
	if m := l.replica(node); m != nil && node != l.term.Self && !mutation.Is(mutation.RestartUnnoticed) {
		m.end, m.flushed = unknown, unknown
	}
}

// LogEnd is where the leader's own log ends, exclusive.
func (l *Leader) LogEnd() int64 { return l.members[l.self].end }

// Admit tells whether records with these acks may be appended at all: NOT_ENOUGH_REPLICAS before anything is written.
func (l *Leader) Admit(acks int16) protocol.Code {
	if acks == -1 && len(l.term.ISR) < l.term.MinISR {
		return protocol.NotEnoughReplicas
	}
	return protocol.None
}
