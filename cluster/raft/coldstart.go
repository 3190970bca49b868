package raft

import (
	"encoding/binary"
	"math"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Raft assumes that no voter forgets. A voter restored from a backup and one that was behind are a majority that lacks
// committed entries. So a member is cold until it has caught up with a leader since its start, and marks its pre-votes.
// A campaign that depends on a cold member needs the pre-votes of all voters: then its log is the most complete. If
// some do not respond in time, a majority suffices, but the member skips terms. The absent nodes may have used the next
// ones, and equal terms would hide that the logs diverge. Observers are always absent in this sense.
const (
	unanimityTicks = 2*ElectionTicks + 2 // every running voter campaigns within this time
	termGapSpread  = 1 << 14
	coldMark       = "cold"
)

// coldStart is the state of that rule, until there is a leader.
type coldStart struct {
	over      bool              // terms were skipped, so every pre-vote counts
	unanimous bool              // all voters have granted theirs
	until     uint64            // tick at which a majority suffices; 0 before there is one
	granted   []*raftpb.Message // pre-votes of the current campaign
}

// elected is what Elected returns.
type elected struct {
	previousTerm uint64
	unanimous    bool
}

// Elected describes the election that this member has just won: the term of its last entry before, whether all voters
// took part in an election that depended on a cold one, and whether the group has members that do not vote.
func (m *Member) Elected() (previousTerm uint64, unanimous, observers bool) {
	return m.elected.previousTerm, m.elected.unanimous, len(m.conf.Learners) > 0
}

// noteLeader ends the rule when the leader changes.
func (m *Member) noteLeader() {
	term, err := m.memory.Term(m.last)
	m.elected = elected{term, err == nil && (m.cold.unanimous || !m.warm && len(m.conf.Voters) == 1)}
	m.cold = coldStart{}
}

// holdPreVote reports whether a message is a pre-vote that raft must not count yet.
func (m *Member) holdPreVote(msg *raftpb.Message) bool {
	c := &m.cold
	if c.over || msg.GetType() != raftpb.MsgPreVoteResp || msg.GetReject() || m.leader != 0 {
		return false
	}
	if !slices.ContainsFunc(c.granted, func(g *raftpb.Message) bool { return g.GetFrom() == msg.GetFrom() }) {
		c.granted = append(c.granted, msg)
	}
	if m.warm && !slices.ContainsFunc(c.granted, isCold) {
		if !m.inForeignTerm() || m.node.BasicStatus().RaftState != raft.StatePreCandidate {
			return false
		}
		if len(c.granted) >= len(m.conf.Voters)/2 {
			m.skipTerms(false)
		}
		return true
	}
	switch unanimous := len(c.granted)+1 >= len(m.conf.Voters); {
	case m.node.BasicStatus().RaftState != raft.StatePreCandidate: // the warm voters were enough
		c.until = 0
		return true
	case unanimous && len(m.conf.Learners) > 0:
		m.skipTerms(true)
		return true
	case unanimous:
		for _, g := range c.granted {
			_ = m.node.Step(g) // refused if the sender has been removed
		}
		*c = coldStart{unanimous: true}
		return true
	case c.until == 0 && len(c.granted) >= len(m.conf.Voters)/2:
		c.until = m.ticks + unanimityTicks
	}
	return !m.warm || isCold(msg)
}

// inForeignTerm reports whether the member has adopted a term far beyond its log. A node that returns from a lost
// history brings such a term, and that history has probably used the next one too.
func (m *Member) inForeignTerm() bool {
	last, err := m.memory.Term(m.last)
	return err == nil && m.node.BasicStatus().GetTerm() >= last+protocol.RecoveryTermGap
}

func isCold(preVote *raftpb.Message) bool { return string(preVote.Context) == coldMark }

// endColdStart goes on with a majority once the wait for all voters is over.
func (m *Member) endColdStart() {
	if c := m.cold; c.until != 0 && m.ticks >= c.until && len(c.granted) >= max(1, len(m.conf.Voters)/2) {
		m.skipTerms(false)
	}
}

// skipTerms campaigns in a distant term.
func (m *Member) skipTerms(unanimous bool) {
	m.cold = coldStart{over: true, unanimous: unanimous}
	term := uint64(protocol.SkipIDs(int64(m.node.BasicStatus().GetTerm()), math.MaxInt32, protocol.RecoveryTermGap,
		termGapSpread, binary.LittleEndian.Uint64(m.cfg.Incarnation[:])))
	// Raft adopts the term of any response. It refuses this one if the member has been removed.
	if m.node.Step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &m.cfg.ID, Term: &term}) == nil {
		m.check(m.node.Campaign())
	}
}

// diverges reports whether an append or snapshot of the current leader contradicts an entry that is known here to be
// committed. Raft would ignore it, and acknowledge this member's own entries as the leader's.
func (m *Member) diverges(app *raftpb.Message) bool {
	known := m.node.BasicStatus().HardState
	conflicts := func(index, term uint64) bool {
		if index > min(known.GetCommit(), m.applied) {
			return false
		}
		if own, err := m.memory.Term(index); err == nil {
			return own != term
		}
		later, err := m.memory.Term(m.applied)
		return err == nil && later < term
	}
	if s := app.GetSnapshot().GetMetadata(); s.GetIndex() > 0 {
		return app.GetTerm() >= known.GetTerm() && conflicts(s.GetIndex(), s.GetTerm())
	}
	return app.GetTerm() >= known.GetTerm() && app.GetIndex() > 0 && (conflicts(app.GetIndex(), app.GetLogTerm()) ||
		slices.ContainsFunc(app.Entries, func(e *raftpb.Entry) bool { return conflicts(e.GetIndex(), e.GetTerm()) }))
}
