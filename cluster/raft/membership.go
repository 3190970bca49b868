package raft

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// ChangeMembers proposes that the group be exactly these members. Learners get everything and have no say. Nil also if it is so already; otherwise it
// may yet be lost: Status tells.
//
// ErrDropped if nothing was proposed: this member does not lead, the change before is not through, or somebody is to vote who has
// nothing of the log. Such a one has no vote to give, and the group might need it at once: it joins as a learner first.
//
// A leader that is not to vote any more leads until that is agreed; Resign before spares the others the wait for an election.
func (m *Member) ChangeMembers(voters, learners []uint64) error {
	if m.failed || !m.Leading() {
		return ErrDropped
	}
	if m.applied < m.changedAt || len(m.conf.VotersOutgoing) > 0 {
		return fmt.Errorf("%w: another membership change is in progress", ErrDropped)
	}
	changes, err := m.changes(voters, learners)
	if err != nil || len(changes) == 0 {
		return err
	}
	if !m.settled() {
		m.pump()
		return fmt.Errorf("%w: the last change has not reached all members", ErrDropped)
	}
	if err := m.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}); err != nil {
		return err
	}
	m.pump()
	return nil
}

// changes is what leads from the members of now to those wanted.
func (m *Member) changes(voters, learners []uint64) (out []*raftpb.ConfChangeSingle, err error) {
	add := func(t raftpb.ConfChangeType, id uint64) {
		out = append(out, &raftpb.ConfChangeSingle{Type: t.Enum(), NodeId: &id})
	}
	if len(voters) == 0 {
		return nil, errors.New("a quorum needs at least one voter")
	}
	for _, id := range voters {
		if slices.Contains(m.conf.Voters, id) {
			continue
		}
		if m.match(id) == 0 {
			return nil, fmt.Errorf("%w: member %d has not replicated any of the log yet and cannot vote", ErrDropped, id)
		}
		add(raftpb.ConfChangeAddNode, id)
	}
	for _, id := range learners {
		if id == 0 || slices.Contains(voters, id) {
			return nil, fmt.Errorf("member %d cannot be a learner with voters %v", id, voters)
		}
		if !slices.Contains(m.conf.Learners, id) {
			add(raftpb.ConfChangeAddLearnerNode, id)
		}
	}
	for _, id := range everybody(m.conf) {
		if !slices.Contains(voters, id) && !slices.Contains(learners, id) {
			add(raftpb.ConfChangeRemoveNode, id)
		}
	}
	return out, nil
}

// changeMembers applies a committed change.
func (m *Member) changeMembers(e *raftpb.Entry) {
	cc, err := decodeConfChange(e)
	if err != nil {
		m.fail(fmt.Errorf("entry %d: %w", e.GetIndex(), err))
		return
	}
	m.conf, m.barrier = m.node.ApplyConfChange(cc), m.last
	maps.DeleteFunc(m.heard, func(id, _ uint64) bool { return id != m.leader && !belongs(m.conf, id) })
	if m.Leading() {
		m.settled()
	}
}

// settled reports, on a leader, whether a majority of the members knows who they are, so that they can elect the next leader among themselves. What a
// leader proposes after it has applied a change reaches the others together with the news that the change is committed; so that is known once an
// entry behind the barrier is committed. If none is on its way, an empty one is sent.
func (m *Member) settled() bool {
	if m.applied > m.barrier {
		return true
	}
	if m.last <= m.barrier {
		_ = m.node.Propose(nil) // dropped while the lead is handed over: whoever asks asks again
	}
	return false
}

// note takes notice of what raft wants stored.
func (m *Member) note(msg *raftpb.Message) {
	if index := msg.GetSnapshot().GetMetadata().GetIndex(); index > 0 {
		m.last, m.changedAt = index, min(m.changedAt, index)
	}
	if n := len(msg.Entries); n > 0 {
		m.last = msg.Entries[n-1].GetIndex()
		m.noteChanges(msg.Entries)
	}
}

func changesMembers(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal }

func (m *Member) noteChanges(entries []*raftpb.Entry) {
	for i, e := range entries {
		if i == 0 {
			m.changedAt = min(m.changedAt, e.GetIndex()-1) // the rest of the log is replaced
		}
		if changesMembers(e) {
			m.changedAt = e.GetIndex()
		}
	}
}

// everybody lists the members of a configuration, also of one that is only half left, by id.
func everybody(c *raftpb.ConfState) []uint64 {
	ids := slices.Concat(c.GetVoters(), c.GetVotersOutgoing(), c.GetLearners())
	slices.Sort(ids)
	return slices.Compact(ids)
}

// belongs reports whether a member is among them.
func belongs(c *raftpb.ConfState, id uint64) bool {
	return slices.Contains(c.GetVoters(), id) || slices.Contains(c.GetLearners(), id) || slices.Contains(c.GetVotersOutgoing(), id)
}
