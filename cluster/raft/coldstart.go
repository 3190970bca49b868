package raft

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Raft assumes that no voter forgets. A voter restored from a backup and one that was behind are a majority that lacks
// committed entries. So a member that has seen no leader since its start campaigns only with the pre-votes of all
// voters: then its log is the most complete. If some do not respond in time, a majority suffices, but the member skips
// terms. The absent voters may have used the next ones, and equal terms would hide that the logs diverge.
const (
	unanimityTicks = 2*ElectionTicks + 2 // every running voter campaigns within this time
	termGapMin     = 100
	termGapSpread  = 4096
)

// coldStart is the state of that rule.
type coldStart struct {
	over    bool
	until   uint64            // tick at which a majority suffices; 0 before there is one
	granted []*raftpb.Message // pre-votes of the current campaign
}

// holdPreVote reports whether a message is a pre-vote that raft must not count yet.
func (m *Member) holdPreVote(msg *raftpb.Message) bool {
	c := &m.cold
	if c.over || msg.GetType() != raftpb.MsgPreVoteResp || msg.GetReject() {
		return false
	}
	if !slices.ContainsFunc(c.granted, func(g *raftpb.Message) bool { return g.GetFrom() == msg.GetFrom() }) {
		c.granted = append(c.granted, msg)
	}
	if len(c.granted)+1 >= len(m.conf.Voters) {
		for _, g := range c.granted {
			_ = m.node.Step(g) // refused if the sender has been removed
		}
		c.granted, c.until = nil, 0
	} else if c.until == 0 && len(c.granted) >= len(m.conf.Voters)/2 {
		c.until = m.ticks + unanimityTicks
	}
	return true
}

// endColdStart campaigns in a distant term once the wait for all voters is over.
func (m *Member) endColdStart() {
	c := m.cold
	if c.until == 0 || m.ticks < c.until || len(c.granted) < max(1, len(m.conf.Voters)/2) {
		return
	}
	m.cold = coldStart{over: true}
	gap := termGapMin + binary.LittleEndian.Uint64(m.cfg.Incarnation[:])%termGapSpread
	term := m.node.BasicStatus().GetTerm() + gap
	// Raft adopts the term of any response. It refuses this one if the member has been removed.
	if m.node.Step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &m.cfg.ID, Term: &term}) == nil {
		m.check(m.node.Campaign())
	}
}

// diverges reports whether an append of the current leader contradicts an entry that is known here to be committed.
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
	return app.GetTerm() >= known.GetTerm() && app.GetIndex() > 0 && (conflicts(app.GetIndex(), app.GetLogTerm()) ||
		slices.ContainsFunc(app.Entries, func(e *raftpb.Entry) bool { return conflicts(e.GetIndex(), e.GetTerm()) }))
}
