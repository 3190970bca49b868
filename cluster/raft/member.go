package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/storage"
)

// ElectionTicks is the election timeout in ticks of the member's clock: without word from a leader for that long, and up to as much
// again by chance, a member stands for election.
const ElectionTicks = 10

const (
	heartbeatTicks = 1
	// snapshotTicks is how long a member that was sent a snapshot may take to say that it has it. After that the leader looks again where that
	// member is: the snapshot may be lost, or the entries behind it be replaced by the next one meanwhile.
	snapshotTicks = 5 * ElectionTicks
)

// Bounds of what raft keeps in flight and of the log between snapshots.
const (
	messageBytesMax    = 256 << 10 // of entries in one message to a member, so that heartbeats do not wait behind it; one entry may be larger
	appliedBytesMax    = 64 << 20  // of entries handed over at a time
	uncommittedMax     = 256 << 20
	inflightMax        = 256
	inflightBytesMax   = inflightMax * messageBytesMax // of entries that a member has not answered for; the last message may exceed it
	entriesPerSnapshot = 8192
	bytesPerSnapshot   = 20 << 20
	segmentBytes       = 8 << 20
	aheadBytes         = 1 << 20 // of the log's blocks: room for the commands that free a full disk
)

// Config of a member.
type Config struct {
	ID     uint64   // of this member, not 0
	Former uint64   // its id in a directory of an earlier release, where it was the only voter; 0: none
	Voters []uint64 // of a group that does not exist yet; ignored when Dir holds one
	// Join says that the group exists elsewhere: with an empty Dir the member founds nothing. It waits blank, without a vote, until a leader that was
	// told of it (ChangeMembers) sends it a snapshot. It must be set until then, and is ignored from then on.
	Join bool
	// Incarnation of this process: by it the member knows an answer to what it asked in an earlier life.
	Incarnation [16]byte
	FS          env.FS
	Files       *storage.Files
	Dir         string
	// SnapshotBytes is after how many bytes of entries the state is written out and the log before it removed; 0 means
	// bytesPerSnapshot. Every entriesPerSnapshot entries it happens anyway.
	SnapshotBytes int64
	Logger        *slog.Logger
	// Reserve keeps disk space in Dir that is released when the disk is full.
	Reserve bool
}

// ErrDropped is what Propose answers when this member does not lead, or cannot take a proposal now: it is surely not in the log.
var ErrDropped = raft.ErrProposalDropped

// Effects carry out what a member cannot do itself. They are called during Tick, Propose, Step and Done, on the owner's turn.
type Effects interface {
	// Commit hands over a committed entry, in order, each once since Open.
	Commit(index, term uint64, data []byte)
	// Restore replaces everything committed so far by a snapshot taken at index.
	Restore(index uint64, data []byte)
	// Snapshot encodes the state after the entry handed over last.
	Snapshot() []byte
	// Lead says who leads now; 0 is nobody.
	Lead(leader, term uint64)
	// Send carries a message to another member, whose owner gives it to Step, or loses it. Messages may overtake each other. It may be to one
	// that was removed, and must hear of it.
	Send(member uint64, message []byte)
	// Offload runs work off the turn and gives its result to Done, on a later turn.
	Offload(work func() any)
	// Fail says that the member can do nothing more, and its owner must stop: its storage failed, or it was
	// removed from the group (ErrRemoved), or is not who it was (ErrLost).
	Fail(error)
}

// Member is this node's part of the group. It belongs to one actor.
type Member struct {
	cfg    Config
	fx     Effects
	node   *raft.RawNode
	memory *raft.MemoryStorage // the entries since the last snapshot; log has the same on disk
	log    *storage.Log
	leader uint64

	unwritten []*raftpb.Message // storage appends that wait for space on the disk, in order
	unsynced  []*raftpb.Message // written, not yet covered by a running flush
	inFlight  []*raftpb.Message // covered by the running flush
	flushing  bool
	rewriting bool      // the log belongs to offloaded work that makes room in it
	full      bool      // that or the last flush found no space; the next tick tries again
	hard      hardState // as raft last said
	durable   hardState // as quorum-state says
	recorded  int64     // the offset of the position there

	conf      *raftpb.ConfState // who belongs to the group, after the entry handed over last
	last      uint64            // index of the last entry that raft wanted stored
	changedAt uint64            // no change of membership in the log is behind this entry
	barrier   uint64            // see settled
	heard     map[uint64]uint64 // by member: the tick of its last message
	sender    uint64            // see Sender
	asked     uint64            // the tick at which the others were asked last who leads
	gone      goneLeader
	early     *raftpb.Message // see wasAsked; it came at tick earlyAt
	earlyAt   uint64
	cold      coldStart
	warm      bool // it has caught up with a leader since its start
	elected   elected
	syncing   syncing

	applied     uint64
	current     uint64 // how far the log was committed when the member found a leader, after the start or a time without one; 0 until it is told
	absences    uint64 // how often it was without one
	snapshotAt  uint64 // index of the newest snapshot
	triedAt     uint64 // index of the newest one begun, which may have found no space
	sinceBytes  int64  // of entries applied since
	snapshoting bool
	ticks       uint64         // since the start
	sent        []sentSnapshot // to members that are behind
	complained  bool           // it was said that the disk is full
	suspended   bool           // see Suspend
	flushedAt   uint64         // the tick at which the last flush began
	refill      bool           // the reserve is incomplete
	releasing   bool           // a file of it is being deleted
	failed      bool
}

// sentSnapshot is one that a member has been sent, and the tick at which it is no longer waited for.
type sentSnapshot struct{ to, until uint64 }

// hardState is what a member must remember: about its votes, and how far the log was committed when it last learned of a change of membership.
type hardState struct{ term, vote, commit uint64 }

// start builds the RawNode over what recovery found.
func (m *Member) start() error {
	node, err := raft.NewRawNode(&raft.Config{
		ID: m.cfg.ID, ElectionTick: ElectionTicks, HeartbeatTick: heartbeatTicks, Storage: m.memory, Applied: m.applied,
		AsyncStorageWrites: true, MaxSizePerMsg: messageBytesMax, MaxCommittedSizePerReady: appliedBytesMax,
		MaxUncommittedEntriesSize: uncommittedMax, MaxInflightMsgs: inflightMax, MaxInflightBytes: inflightBytesMax, CheckQuorum: true, PreVote: true,
		DisableProposalForwarding: true, // what one leader decided must not be proposed by the next, which knows more
		StepDownOnRemoval:         true,
		Logger:                    logger{m.cfg.Logger},
	})
	if err != nil {
		return fmt.Errorf("starting raft member %d: %w", m.cfg.ID, err)
	}
	m.node = node
	return nil
}

// Begin starts the member's part in the group. Called once, on the owner's first turn. A single voter has nobody to wait for and campaigns at once;
// whether it is one shows after the entries that are known to be committed.
func (m *Member) Begin() {
	m.pump()
	if len(m.conf.Voters) == 1 && m.conf.Voters[0] == m.cfg.ID {
		m.check(m.node.Campaign())
	}
	m.pump()
}

// Tick tells the member that a tick of its clock went by.
func (m *Member) Tick() {
	if m.failed {
		return
	}
	m.full = false
	m.ticks++
	m.manageSpace()
	if m.suspended {
		m.Resign()
	}
	m.node.Tick()
	m.sent = slices.DeleteFunc(m.sent, func(s sentSnapshot) bool {
		if m.ticks < s.until {
			return false
		}
		m.node.ReportSnapshot(s.to, raft.SnapshotFailure)
		return true
	})
	m.endColdStart()
	m.stand()
	m.absent()
	m.askIndex()
	m.askAround()
	m.pump()
}

// Propose asks the group to append data. ErrDropped if that was not even begun; otherwise it may yet be lost, and the owner sees it
// committed or sees another leader.
func (m *Member) Propose(data []byte) error {
	if m.failed {
		return raft.ErrStopped
	}
	if err := m.node.Propose(data); err != nil {
		return err
	}
	m.pump()
	return nil
}

// Step takes a message of another member. An error means that it was none, was meant for somebody else, such as the member whose directory was
// lost here, or came from nobody who has a say: it is then forgotten.
func (m *Member) Step(message []byte) error {
	m.sender = 0
	if m.failed {
		return raft.ErrStopped
	}
	msg := &raftpb.Message{}
	if err := proto.Unmarshal(message, msg); err != nil {
		return fmt.Errorf("message from another member: %w", err)
	}
	if msg.GetTo() != m.cfg.ID {
		return fmt.Errorf("%v from %d is for member %d, this is %d", msg.GetType(), msg.GetFrom(), msg.GetTo(), m.cfg.ID)
	}
	if msg.GetType() == raftpb.MsgApp && msg.GetTerm() == 0 {
		m.learnCommitted(msg)
		return nil
	}
	if err := m.admit(msg); err != nil {
		m.pump()
		return err
	}
	if m.holdPreVote(msg) {
		m.pump()
		return nil
	}
	m.wasAsked(msg)
	if err := m.node.Step(msg); err != nil {
		return fmt.Errorf("stepping %v from %d: %w", msg.GetType(), msg.GetFrom(), err)
	}
	m.pump()
	return nil
}

// send gives a message to another member. Raft passes over a snapshot that does not name the one who gets it: who joined since the last was
// written gets one of now.
//
// While raft looks where a member is, it repeats its message for every heartbeat that is answered, and many wait behind a large one. So a large
// entry is left out of that: the answer tells the place all the same, and then it is sent once.
func (m *Member) send(msg *raftpb.Message) {
	if t := msg.GetType(); (m.complained || m.suspended) && (t == raftpb.MsgPreVote || t == raftpb.MsgVote) {
		return // the others would elect a leader that cannot write
	}
	if msg.GetType() == raftpb.MsgPreVote {
		m.cold.granted = nil
	}
	if msg.GetType() == raftpb.MsgPreVoteResp && !m.warm {
		msg.Context = []byte(coldMark)
	}
	m.promised(msg)
	if msg.GetType() == raftpb.MsgApp && len(msg.Entries) > 0 && len(msg.Entries[0].Data) > messageBytesMax && m.probes(msg.GetTo()) {
		msg.Entries = nil
	}
	if msg.GetType() == raftpb.MsgSnap {
		m.sent = append(m.sent, sentSnapshot{msg.GetTo(), m.ticks + snapshotTicks})
		if !belongs(msg.GetSnapshot().GetMetadata().GetConfState(), msg.GetTo()) {
			s, err := m.snapshot()
			m.check(err)
			msg.Snapshot = s
		}
	}
	m.post(msg)
}

func (m *Member) post(msg *raftpb.Message) {
	data, err := proto.Marshal(msg)
	m.check(err)
	m.fx.Send(msg.GetTo(), data)
}

// Unreachable says that another member could not be reached, now or for a while: what it was sent may be lost, and a leader looks again where
// it is.
func (m *Member) Unreachable(id uint64) {
	if m.failed {
		return
	}
	m.node.ReportUnreachable(id)
	m.node.ReportSnapshot(id, raft.SnapshotFailure)
	m.pump()
}

// absent notes that no leader is heard of: the others may have agreed on anything since.
func (m *Member) absent() {
	if m.current > 0 && !m.led() {
		m.current = 0
		m.absences++
	}
}

// question is what an answer to the member's questions after its last absence has with it.
func (m *Member) question() []byte {
	return binary.AppendUvarint(slices.Clone(m.cfg.Incarnation[:]), m.absences)
}

// askIndex has a follower find out how far the log is committed, once after the start and after every absence. The leader answers when it is sure that
// it leads, so what the follower knows then is no older than its question. Raft passes over the answer of a leader that this member does not know as
// one yet.
func (m *Member) askIndex() {
	if m.current == 0 && belongs(m.conf, m.leader) && !m.Leading() {
		m.node.ReadIndex(m.question())
	}
}

// Current reports whether everything was handed over that was committed when the member found its leader, and it has heard of one since. A leader
// knows that from the first entry of its own term.
func (m *Member) Current() bool { return m.current > 0 && m.applied >= m.current }

// Leading reports whether this member leads the group.
func (m *Member) Leading() bool { return m.leader == m.cfg.ID }

// Applied is the index of the entry handed over last.
func (m *Member) Applied() uint64 { return m.applied }

// pump carries out everything raft has ready.
func (m *Member) pump() {
	for !m.failed && m.node.HasReady() {
		ready := m.node.Ready()
		if s := ready.SoftState; s != nil && s.Lead != m.leader {
			m.noteLeader()
			if m.leader = s.Lead; m.Leading() {
				m.barrier = m.last
			}
			m.fx.Lead(s.Lead, m.node.BasicStatus().HardState.GetTerm())
			m.askIndex()
		}
		for _, s := range ready.ReadStates {
			if m.current == 0 && bytes.Equal(s.RequestCtx, m.question()) {
				m.current = s.Index
			}
			m.noteSync(s)
		}
		for _, msg := range ready.Messages {
			switch msg.GetTo() {
			case raft.LocalAppendThread:
				m.note(msg)
				m.unwritten = append(m.unwritten, msg)
			case raft.LocalApplyThread:
				m.apply(msg)
			default:
				m.send(msg)
			}
		}
		m.write()
	}
	m.warm = m.warm || m.Current() || m.Leading() && m.applied > m.barrier
	m.write() // what an earlier one had no space for
	m.flush()
	m.maybeSnapshot()
}

// apply hands over committed entries.
func (m *Member) apply(msg *raftpb.Message) {
	for _, e := range msg.Entries {
		m.applied = e.GetIndex()
		m.sinceBytes += int64(len(e.Data))
		switch e.GetType() {
		case raftpb.EntryNormal:
			if len(e.Data) > 0 {
				m.fx.Commit(e.GetIndex(), e.GetTerm(), e.Data)
			}
		default:
			m.changeMembers(e)
		}
	}
	m.respond(msg)
}

// respond delivers the answers that were tied to a storage message. Raft takes none of this member about itself when it was removed meanwhile.
func (m *Member) respond(msg *raftpb.Message) {
	for _, answer := range msg.Responses {
		if answer.GetTo() == m.cfg.ID {
			if err := m.node.Step(answer); !errors.Is(err, raft.ErrStepPeerNotFound) {
				m.check(err)
			}
		} else {
			m.send(answer)
		}
	}
}

func (m *Member) check(err error) {
	if err != nil {
		m.fail(err)
	}
}

func (m *Member) fail(err error) {
	if !m.failed {
		m.failed = true
		m.fx.Fail(err)
	}
}

// Close ends the member. With clean everything written is durable on return, unless offloaded work is still under way: what it was to
// make durable is then as good as lost, and nobody was told otherwise. A log that is being rewritten belongs to that work; the next Open
// ends what it began.
func (m *Member) Close(clean bool) error {
	if m.rewriting {
		return nil
	}
	clean = clean && !m.failed && !m.flushing && !m.snapshoting
	if err := m.log.Close(clean); err != nil || !clean {
		return err
	}
	return writeQuorumState(m.cfg.FS, m.cfg.Dir, m.quorumState()) // from here on nothing of the log is a torn tail
}
