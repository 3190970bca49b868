package raft

import (
	"bytes"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
)

// syncing is the state of Sync. Requests are numbered from 1.
// Invariant: synced <= answered.
type syncing struct {
	synced   uint64
	answered uint64 // the leader has said how far the log was committed after this request
	index    uint64 // what it has said
}

// Sync asks the leader how far the log is committed. It is called at every tick with the number of the owner's latest
// request. It returns the latest request before which nothing was committed that the member has not handed over.
func (m *Member) Sync(request uint64) uint64 {
	s := &m.syncing
	if m.applied >= s.index {
		s.synced = s.answered
	}
	// An only voter answers at once, also before it knows.
	if request > s.answered && !m.failed && belongs(m.conf, m.leader) && (!m.Leading() || m.applied > m.barrier) {
		m.node.ReadIndex(binary.BigEndian.AppendUint64(m.syncPrefix(), request))
		m.pump()
	}
	return s.synced
}

// syncPrefix begins the context of a request. With the number, that is longer than any question.
func (m *Member) syncPrefix() []byte { return append(slices.Clone(m.cfg.Incarnation[:]), "sync"...) }

// noteSync takes a leader's response. It keeps an earlier one that is not yet applied, so that a member that is always
// a little behind still makes progress.
func (m *Member) noteSync(state raft.ReadState) {
	number, own := bytes.CutPrefix(state.RequestCtx, m.syncPrefix())
	if !own || len(number) != 8 {
		return
	}
	s := &m.syncing
	if request := binary.BigEndian.Uint64(number); request > s.answered && s.synced == s.answered {
		s.answered = request
		s.index = state.Index
	}
}
