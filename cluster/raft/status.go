package raft

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Status is where the group is, as far as this member knows.
type Status struct {
	Leader  uint64 // 0 is nobody
	Term    uint64
	Commit  uint64 // index of the last committed entry
	LastOwn uint64 // index of this member's last entry
	Voters  []uint64
	// Outgoing are the voters of before, while a change of several members is under way: a majority of them must agree as well. Nil otherwise.
	Outgoing []uint64
	Members  []MemberStatus // everybody, by id
}

// MemberStatus is what is known of one member.
type MemberStatus struct {
	ID     uint64
	Voter  bool   // among Status.Voters; else it is a learner, or about to be one or none
	Match  uint64 // up to here its log is that of the leader, durably; only a leader knows, of others 0
	Active bool   // it was heard from within an election timeout; a follower hears the leader only
	Silent int64  // ticks since it was heard; -1 if it never was
}

// Status tells it.
func (m *Member) Status() Status {
	basic := m.node.BasicStatus()
	s := Status{
		Leader: m.leader, Term: basic.HardState.GetTerm(), Commit: basic.HardState.GetCommit(), LastOwn: m.stored(),
		Voters: slices.Clone(m.conf.Voters), Outgoing: slices.Clone(m.conf.VotersOutgoing),
	}
	for _, id := range everybody(m.conf) {
		s.Members = append(s.Members, MemberStatus{ID: id, Voter: slices.Contains(s.Voters, id), Match: m.match(id), Active: m.active(id), Silent: m.Silent(id)})
	}
	return s
}

// Knows reports, on a leader, whether a member is active and has some of the log, so that it can be made a voter.
func (m *Member) Knows(id uint64) bool { return m.match(id) > 0 && m.active(id) }

// Voters are the members that vote, as of now. Not to be changed.
func (m *Member) Voters() []uint64 { return m.conf.Voters }

// stored is the index of this member's last entry.
func (m *Member) stored() uint64 {
	last, err := m.memory.LastIndex()
	m.check(err)
	return last
}

// match is how far a member's log is known to be that of the leader; 0 if this one does not lead.
func (m *Member) match(id uint64) (match uint64) {
	if m.Leading() {
		m.node.WithProgress(func(other uint64, _ raft.ProgressType, p tracker.Progress) {
			if other == id {
				match = p.Match
			}
		})
	}
	return match
}

// probes reports whether a leader has yet to find out where the log of a member ends.
func (m *Member) probes(id uint64) (yes bool) {
	m.node.WithProgress(func(other uint64, _ raft.ProgressType, p tracker.Progress) {
		yes = yes || other == id && p.State == tracker.StateProbe
	})
	return yes
}

func (m *Member) active(id uint64) bool {
	silent := m.Silent(id)
	return silent >= 0 && silent < ElectionTicks
}

// InContact reports whether the member has heard its leader within half an election timeout, or leads and has heard a
// majority in that time. Current lasts up to four times as long.
func (m *Member) InContact() bool {
	recent := func(id uint64) bool {
		silent := m.Silent(id)
		return id == m.cfg.ID || silent >= 0 && silent < ElectionTicks/2
	}
	if !m.Leading() {
		return m.leader != 0 && recent(m.leader)
	}
	heard := 0
	for _, id := range m.Voters() {
		if recent(id) {
			heard++
		}
	}
	return heard > len(m.Voters())/2
}

// Sender is the member whose silence the last call of Step has ended, or 0 if its message did not count as contact.
func (m *Member) Sender() uint64 { return m.sender }

// Silent is how many ticks ago a member was heard; -1 if it never was.
func (m *Member) Silent(id uint64) int64 {
	if id == m.cfg.ID {
		return 0
	}
	if tick, heard := m.heard[id]; heard {
		return int64(m.ticks - tick)
	}
	return -1
}
