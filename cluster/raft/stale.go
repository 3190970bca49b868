package raft

import (
	"fmt"
	"hash/crc32"

	"go.etcd.io/raft/v3/raftpb"
)

// checksum covers the fields that cannot be checked against the log.
func (s quorumState) checksum() uint32 {
	return crc32.Checksum(fmt.Append(nil, s.Term, s.Vote, s.Commit, s.Member), castagnoli)
}

// catchUp raises a quorum-state that is older than the log to what the entries prove.
//
// A term with an entry had a leader, so the member gives no vote in it. A leader proposes a membership change only
// after the previous one has committed. Without that, a founder could take itself for the only voter again.
func (m *Member) catchUp(entries []*raftpb.Entry) {
	var previous uint64
	for _, e := range entries {
		if e.GetTerm() > m.hard.term {
			m.hard.term, m.hard.vote = e.GetTerm(), m.cfg.ID
		}
		if changesMembers(e) {
			m.hard.commit, previous = max(m.hard.commit, previous), e.GetIndex()
		}
	}
}

// superseded reports whether a heartbeat proves that this member was restored to a time when it was the only voter:
// no other member can lead in its term, or a later one, without its vote.
func (m *Member) superseded(heartbeat *raftpb.Message) bool {
	return m.Leading() && len(m.conf.Voters) == 1 && len(m.conf.VotersOutgoing) == 0 && m.applied >= m.changedAt &&
		heartbeat.GetTerm() >= m.node.BasicStatus().GetTerm()
}
