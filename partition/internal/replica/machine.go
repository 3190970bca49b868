package replica

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/producer"
)

// Never is the deadline of what waits for ever.
const Never = time.Duration(math.MaxInt64)

// Role is what a replica does for its partition.
type Role uint8

const (
	// Offline takes nothing: the replica ends, or its log cannot be used any more.
	Offline Role = iota
	// Leading takes what producers send.
	Leading
	// Following copies the log of the replica that leads.
	Following
)

// Partition is which one the replica is of.
type Partition struct {
	protocol.TopicPartition
	TopicName string
}

// Now is what a step may know of the world.
type Now struct {
	Wall         time.Time     // goes into batches
	Mono         time.Duration // deadlines are compared with this
	Coordinators *verification.Coordinators
	OutOfTouch   bool // this node would not know if another one led in its place
	LeaseExpired bool // another one may already lead, so acks=1 waits for the whole ISR
}

// Machine is one replica of a partition. What every role needs is here: the readers, the producers, what is shown of the log. What only a
// leader knows is in Leader, and Step refuses with fault what only a leader takes. Not safe for concurrent use: it belongs to the
// partition's actor.
type Machine struct {
	partition Partition
	config    *protocol.LogConfig // shared with others
	producers *producer.State     // as of the log's end and what is to be appended to it

	role            Role
	fault           protocol.Fault // why it does not lead; none while it does
	leader          *Leader        // of the term it leads, or led last; nil: it followed last
	follower        Follower
	start           int64 // LogStartOffset
	local           int64 // where the files of a tiered log begin, else 0
	unsaved         int64 // how far a crash could move start back
	unstarted       bool  // start is only a lower bound
	writtenEnd      int64 // see Written
	acknowledgedEnd int64 // see AcknowledgedEnd
	shown           Bounds
	contested       bool // as shown
	doubted         bool // one of awaits waits for protocol.UntilCertain

	takeover  takeover
	sealing   sealing
	awaits    Awaits
	questions verification.Questions[*protocol.Produce]
	deletions []deletion // oldest first
}

// NewMachine is a replica with a log that starts at an offset and with what is known of its producers. It has no role before Lead, which comes
// first.
func NewMachine(p Partition, start int64, producers *producer.State) *Machine {
	return &Machine{partition: p, start: start, producers: producers, writtenEnd: allWritten}
}

// Lead takes a decision of the controller: that the replica leads from now on, or a change within the term. log is where the log stands; its
// HighWatermark counts for the first term alone. What the term before has not answered is refused: nobody knows what the new one keeps.
func (m *Machine) Lead(t Term, config *protocol.LogConfig, log Log, out *Out) {
	m.config = config
	if m.leader != nil && t.Epoch == m.leader.Epoch() {
		m.leader.Reconfigure(t)
		return
	}
	if m.role == Following {
		log.HighWatermark = m.follower.hw
		m.awaits.WakeAll(out.wake) // who read from a follower looks who leads
	}
	if m.leader != nil {
		log.HighWatermark = m.leader.HighWatermark()
		m.refuseHeld(protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the leader epoch has changed"}, out)
		m.leader.Resign(protocol.NotLeaderOrFollower, out.acknowledge)
	}
	m.role, m.fault, m.leader = Leading, protocol.Fault{}, newLeader(t, log, m.writtenEnd, m.sealing.onDisk)
	m.sealing.former, m.sealing.watched = nil, Seal{Epoch: protocol.NoLeaderEpoch}
	m.leader.deleted, m.leader.inherited = m.start, len(t.Joining) > 0
}

// Step decides about one message that is for the partition. Every command is answered, now or later.
func (m *Machine) Step(now Now, in any, out *Out) {
	if len(out.appends) == 0 {
		out.time = now.Wall.UnixMilli()
	}
	switch in := in.(type) {
	case *protocol.Produce:
		m.produce(now, in, out)
	case *protocol.PartitionsAdded:
		m.verified(now, in, out)
	case *AskAgain:
		m.askAgain(now, in, out)
	case *protocol.DeleteRecords:
		m.deleteRecords(in, out)
	case *protocol.AwaitRecords:
		m.await(now, in, out)
	case *protocol.ForgetAwait:
		m.awaits.Forget(in.ReplyTo, in.ID)
	case *protocol.DescribeProducers:
		m.describeProducers(in, out)
	default:
		invariant.Check(false, "%T is not for a partition replica", in)
	}
}

// Flushed says that the log is on stable storage below end, exclusive.
func (m *Machine) Flushed(end int64) {
	if m.leader != nil {
		m.leader.Flushed(end)
	}
}

// Progressed takes where a follower stands, in the epoch that it follows in.
func (m *Machine) Progressed(node protocol.NodeID, incarnation [16]byte, at protocol.ReplicaPosition) {
	if m.role == Leading && (at.LeaderEpoch == m.leader.Epoch() || mutation.Is(mutation.ProgressOfAnyEpoch)) {
		m.leader.Met(node, incarnation)
		m.leader.Followed(node, at.End, at.Flushed)
		m.leader.Trimmed(node, at.LogStart)
	}
}

// Replaced takes from a follower that somebody leads in an epoch. A leader of an earlier one takes nothing any more, though the controller could not tell it
// yet: it lacks what the next one has, and its refusals of sequences would end producers.
func (m *Machine) Replaced(epoch protocol.LeaderEpoch) {
	if m.role == Leading {
		m.leader.next = max(m.leader.next, epoch)
	}
}

// IsReplaced reports whether this replica leads in an epoch after which another node is known to lead.
func (m *Machine) IsReplaced() bool { return m.role == Leading && m.leader.next > m.leader.Epoch() }

// Ask is the in-sync set to ask the controller for, if there is another one to have: see Leader.Ask.
func (m *Machine) Ask(now Now, lagMax time.Duration) (change protocol.InSyncChange, ok bool) {
	if m.role != Leading {
		return change, false
	}
	change = protocol.InSyncChange{
		Partition: m.partition.TopicPartition, LeaderEpoch: m.leader.term.Epoch,
		PartitionEpoch: m.leader.term.PartitionEpoch,
	}
	if m.leader.handover.pending {
		change.HandedOver, change.CatchingUp = m.leader.reportHandover(now.Mono)
		return change, change.HandedOver || change.CatchingUp
	}
	change.ISR, ok = m.leader.Ask(now.Mono, lagMax)
	return change, ok
}

// Doubt is that of a leader that has just asked.
func (m *Machine) Doubt() *Doubt {
	t := &m.leader.term
	return &Doubt{t.Epoch, t.PartitionEpoch, t.Joining}
}

// Answered takes the answer to the question that was asked in these epochs. Who asked another one since, as the controller had decided something
// else, must not take it for the answer to that: a replica would count no more, and join all the same.
func (m *Machine) Answered(now Now, epoch protocol.LeaderEpoch, asked protocol.PartitionEpoch, code protocol.Code) {
	if m.role == Leading && epoch == m.leader.Epoch() && (asked == m.leader.term.PartitionEpoch || mutation.Is(mutation.AnswerOfAnyQuestion)) {
		m.leader.Answered(now.Mono, code)
	}
}

// Bounds are the offsets between which there is something to read.
// Invariant: LogStart <= LastStable <= HighWatermark <= LogEnd.
type Bounds struct{ LogStart, LastStable, HighWatermark, LogEnd int64 }

// Show decides what readers see from now on. When they can see it, Settle answers those who waited for it.
func (m *Machine) Show() Bounds {
	hw := m.HighWatermark()
	m.contested = m.Contested()
	// Retention and DeleteRecords stop at the high watermark, but an open transaction may begin below the log start.
	first := max(m.start, m.local)
	m.shown = Bounds{LogStart: m.start, LastStable: max(m.producers.LSO(hw), first), HighWatermark: hw, LogEnd: m.LogEnd()}
	if mutation.Is(mutation.StableAtWatermark) {
		m.shown.LastStable = hw
	}
	return m.shown
}

// Settle answers whoever got what he waited for by what was shown, or whose time is over. It is also due when Deadline has passed.
func (m *Machine) Settle(now Now, out *Out) {
	m.noteTakeover(now.Mono)
	if m.leader != nil {
		m.leader.handover.expire(now)
		m.leader.leaseExpired = now.LeaseExpired
		m.leader.Release(now.Mono, out.acknowledge)
		m.answerDeletions(out)
	}
	if m.doubted && !m.inDoubt() {
		m.doubted = false
		m.awaits.WakeAll(out.wake)
	}
	m.awaits.Wake(m.shown.HighWatermark, m.shown.LastStable, now.Mono, out.wake)
}

// Contested is Leader.Contested of one that leads.
func (m *Machine) Contested() bool { return m.role == Leading && m.leader.Contested() }

// inDoubt reports whether protocol.UntilCertain waits, by what was shown. Where another node leads there is nothing to wait for.
func (m *Machine) inDoubt() bool {
	return (m.contested || m.shown.HighWatermark < m.shown.LogEnd) && !m.IsReplaced()
}

// Deadline is when Settle is due at the latest, on the monotonic clock; late, never early. Never if nothing waits.
func (m *Machine) Deadline() time.Duration {
	at := Never
	if m.leader != nil {
		if deadline, ok := m.leader.NextDeadline(); ok {
			at = deadline
		}
		if m.role == Leading {
			at = min(at, m.leader.nextTimer())
		}
		if m.role == Leading && m.sealing.sealAt != 0 {
			at = min(at, m.sealing.sealAt)
		}
	}
	if deadline, ok := m.awaits.NextDeadline(); ok {
		at = min(at, deadline)
	}
	return at
}

// Retire makes the replica take nothing any more, because of fault. What is in the log already may still be acknowledged, until Resign.
func (m *Machine) Retire(fault protocol.Fault, out *Out) {
	m.leave(fault)
	m.refuseHeld(fault, out)
	m.awaits.WakeAll(out.wake)
}

// Resign ends everything that waits, because of fault, and takes nothing any more. Nothing may be answered with success after it.
func (m *Machine) Resign(fault protocol.Fault, out *Out) {
	m.leave(fault)
	out.refuseAppends(fault)
	m.refuseHeld(fault, out)
	if m.leader != nil {
		m.leader.Resign(fault.Code, out.acknowledge)
	}
	m.endDeletions(math.MaxInt64, fault, out)
	m.awaits.WakeAll(out.wake)
}

// leave remembers the first reason.
func (m *Machine) leave(fault protocol.Fault) {
	if m.role != Offline {
		m.role, m.fault = Offline, fault
	}
}

// Leads reports whether it is the leader.
func (m *Machine) Leads() bool { return m.role == Leading }

// Epoch is that of the last term it led or followed in.
func (m *Machine) Epoch() protocol.LeaderEpoch {
	if m.leader == nil {
		return m.follower.Epoch
	}
	return m.leader.Epoch()
}

// Leader is the node that it follows; NoNode if it leads, or nobody does.
func (m *Machine) Leader() protocol.NodeID {
	if m.role != Following {
		return protocol.NoNode
	}
	return m.follower.Leader
}

// InSync reports whether it follows and is in the in-sync set.
func (m *Machine) InSync() bool { return m.role == Following && m.follower.InSync }

// CommonStart is from where on all in sync have the log, as far as this leader was told; 0 if it does not lead.
func (m *Machine) CommonStart() int64 {
	if m.role != Leading {
		return 0
	}
	return m.leader.highStart()
}

// Followed reports whether it leads others.
func (m *Machine) Followed() bool { return m.role == Leading && len(m.leader.term.Replicas) > 1 }

// Backed reports whether another replica is known to have what is committed: one in sync with this leader, or the leader of this follower.
func (m *Machine) Backed() bool {
	return m.role == Leading && len(m.leader.term.ISR) > 1 || m.role == Following && m.follower.Leader != protocol.NoNode
}

// Dispensable reports whether this replica is in sync, and enough others are for one of them to lead and take records with acks=all.
func (m *Machine) Dispensable() bool {
	if m.role == Leading {
		return len(m.leader.term.ISR) > max(1, m.leader.term.MinISR)
	}
	return m.InSync() && m.follower.Members > max(1, m.follower.MinISR)
}

// EpochStart is the log end when the term began that it leads; 0 if it does not.
func (m *Machine) EpochStart() int64 {
	if m.leader == nil {
		return 0
	}
	return m.leader.EpochStart()
}

// HighWatermark is the exclusive end of the committed records, as far as this replica knows.
func (m *Machine) HighWatermark() int64 {
	if m.leader == nil {
		return m.follower.hw
	}
	return m.leader.HighWatermark()
}

// LogEnd is where its own log ends, exclusive.
func (m *Machine) LogEnd() int64 {
	if m.leader == nil {
		return m.follower.end
	}
	return m.leader.LogEnd()
}

// await parks a reader that found nothing, or answers at once if it should look again: there is something by now, its offset is not
// in the log, nothing will ever come, or AwaitsMax readers wait already (they then poll, which their own wait time bounds).
func (m *Machine) await(now Now, c *protocol.AwaitRecords, out *Out) {
	w := Await{ReplyTo: c.ReplyTo, ID: c.ID, Offset: c.Offset, Committed: c.Committed, Deadline: deadline(c.Deadline)}
	bound := m.shown.HighWatermark
	if w.Committed {
		bound = m.shown.LastStable
	}
	if w.Offset == protocol.UntilCertain && m.inDoubt() {
		w.Offset, m.doubted = m.shown.LogEnd, true
	}
	again := m.role == Offline || c.Partition != m.partition.TopicPartition ||
		w.Offset < bound || w.Offset > m.shown.LogEnd || w.Deadline <= now.Mono
	if again || !m.awaits.Park(w) {
		out.wake(w)
	}
}

// describeProducers lists the producers (KIP-664).
func (m *Machine) describeProducers(c *protocol.DescribeProducers, out *Out) {
	answer := &protocol.ProducersDescribed{Answer: protocol.Answer{ID: c.ID}, Fault: m.refuses(c.Partition)}
	if !answer.Failed() {
		answer.Producers = m.producers.Describe()
	}
	out.reply(c.ReplyTo, answer)
}

// refuses is why something that only a leader does is not done for a partition; no fault if it is.
func (m *Machine) refuses(p protocol.TopicPartition) protocol.Fault {
	if m.role == Leading && p != m.partition.TopicPartition {
		return protocol.Fault{Code: protocol.UnknownTopicOrPartition, Reason: "the request is for another partition"}
	}
	return m.fault
}

// deadline of a request; 0 means that it has none.
func deadline(d time.Duration) time.Duration {
	if d <= 0 {
		return Never
	}
	return d
}
