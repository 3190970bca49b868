package raft

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// ErrRemoved is what Effects.Fail is told when the group goes on without this member.
var ErrRemoved = errors.New("this node was removed from the cluster")

// ErrLost is what Effects.Fail is told when the disk does not hold what this member has acknowledged: it must not go on under its old id.
var ErrLost = errors.New("the metadata log of this node was lost or restored from an old copy")

// askTicks is how long a member hears nothing of a leader before it asks the others whether there is one.
const askTicks = 2 * ElectionTicks

// admit refuses messages that raft would take and must not, or that it would panic at.
func (m *Member) admit(msg *raftpb.Message) error {
	from, snapshot := msg.GetFrom(), msg.GetSnapshot().GetMetadata()
	switch t := msg.GetType(); {
	case t == raftpb.MsgSnap && !belongs(snapshot.GetConfState(), m.cfg.ID):
		if snapshot.GetIndex() < m.applied {
			// A settled leader has applied all that was committed in earlier terms.
			if term, err := m.memory.Term(m.applied); err == nil && term < msg.GetTerm() {
				m.fail(fmt.Errorf("%w, or that of another voter: leader %d lacks committed entries", ErrLost, from))
				return ErrLost
			}
			return fmt.Errorf("member %d sent a stale notice that this member was removed as of entry %d", from, snapshot.GetIndex())
		}
		m.fail(fmt.Errorf("%w: to rejoin with its partitions, move %s out of the log directory and start with --join",
			ErrRemoved, m.cfg.Dir))
		return ErrRemoved
	case t == raftpb.MsgHeartbeat && msg.GetCommit() > m.stored():
		// A leader tells a member only of entries that this one has acknowledged.
		m.fail(fmt.Errorf("%w: it acknowledged entry %d and ends at %d", ErrLost, msg.GetCommit(), m.stored()))
		return ErrLost
	case t == raftpb.MsgHeartbeat && m.superseded(msg):
		m.fail(fmt.Errorf("%w: it names this node as the only voter, but member %d leads", ErrLost, from))
		return ErrLost
	case (t == raftpb.MsgApp || t == raftpb.MsgSnap) && m.diverges(msg):
		m.fail(fmt.Errorf("%w, or that of another voter: leader %d has different committed entries", ErrLost, from))
		return ErrLost
	case m.applied == 0 && (t == raftpb.MsgVote || t == raftpb.MsgPreVote):
		return fmt.Errorf("member %d requested a vote before this member knows the quorum membership", from)
	case m.Leading() && !belongs(m.conf, from):
		if m.settled() {
			m.dismiss(from)
		}
		return fmt.Errorf("%v from %d, which is not a quorum member", t, from)
	case m.Leading() && t == raftpb.MsgReadIndex && len(m.conf.Voters) == 1 && !m.settled():
		// Others wait with the answer until they know; raft lets an only voter answer at once.
		return fmt.Errorf("member %d requested the commit index, which this member does not know yet", from)
	case !m.Leading() && t == raftpb.MsgReadIndex:
		m.tellCommitted(from, msg.GetIndex())
	}
	if from == m.leader || belongs(m.conf, from) {
		m.heard[from] = m.ticks
		m.sender = from
	}
	return nil
}

// dismiss tells somebody who still takes itself for a member that it is none: by a snapshot of who belongs to the group, without any data. Only a
// leader that is settled may do so: the others no longer need the vote of the one who leaves. Its term does not count, since who stood for election
// without them may be ahead.
func (m *Member) dismiss(id uint64) {
	term := m.node.BasicStatus().HardState.GetTerm()
	m.post(&raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: &m.cfg.ID, To: &id, Term: &term, Snapshot: &raftpb.Snapshot{
		Metadata: &raftpb.SnapshotMetadata{ConfState: m.conf, Index: proto.Uint64(m.applied), Term: &term},
	}})
}

// askAround has a member that no leader speaks to ask everybody, and say where its log ends. Who knows a leader passes that on to it: this member may
// have been removed while it was away, and nobody tells it unless it asks. And who knows how far the log is committed says so.
func (m *Member) askAround() {
	if m.led() || m.ticks-m.asked < askTicks {
		return
	}
	m.asked = m.ticks
	for _, id := range everybody(m.conf) {
		if id != m.cfg.ID {
			m.post(&raftpb.Message{Type: raftpb.MsgReadIndex.Enum(), From: &m.cfg.ID, To: &id, Index: proto.Uint64(m.stored()), Entries: []*raftpb.Entry{{Data: m.question()}}})
		}
	}
}

// led reports whether there is a leader as far as one can know. Who does not vote never forgets the last one.
func (m *Member) led() bool {
	return m.Leading() || m.leader != 0 && m.ticks-m.heard[m.leader] < askTicks
}

// tellCommitted answers a member that asks around with the last entry up to last that is known here to be committed: as an append of nothing, by no
// leader (term 0).
//
// Raft counts votes among the members as of the last entry that a member knows to be committed. So without this a group could wait for ever: the last
// voter may not know that it is the only one, and need the vote of one who was removed, does know it, has more in its log, and does not stand.
func (m *Member) tellCommitted(id, last uint64) {
	last = min(last, m.node.BasicStatus().HardState.GetCommit())
	if term, err := m.memory.Term(last); err == nil && last > 0 {
		m.post(&raftpb.Message{Type: raftpb.MsgApp.Enum(), From: &m.cfg.ID, To: &id, Index: &last, LogTerm: &term, Commit: &last})
	}
}

// learnCommitted takes such an answer, if a change of the members depends on it. Raft compares the entry with its own, and takes the sender for the
// leader, which it is made to forget before anybody sees it.
func (m *Member) learnCommitted(msg *raftpb.Message) {
	known := m.node.BasicStatus().HardState
	if m.led() || known.GetCommit() >= m.changedAt {
		return
	}
	msg.Term = proto.Uint64(known.GetTerm())
	m.check(m.node.Step(msg))
	m.check(m.node.ForgetLeader())
	m.pump()
}
