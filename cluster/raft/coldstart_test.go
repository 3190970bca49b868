package raft

import (
	"errors"
	"os"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// backup copies the directory of a member, and returns the function that restarts the member from the copy.
func (n *node) backup() (restore func()) {
	dir := n.group.t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(n.dir)); err != nil {
		n.group.t.Fatal(err)
	}
	return func() { n.dir = dir; n.open() }
}

// staleMajority returns a restarted group in which only member 3 has the committed entry "a".
func staleMajority(t *testing.T) *group {
	g := newGroup(t, 3)
	g.strangers = true
	one, two := g.members[1].backup(), g.members[2].backup()
	if err := g.leader().Propose([]byte("a")); err != nil {
		t.Fatal(err)
	}
	g.tick(2)
	g.cut = 3
	for range 3 * ElectionTicks { // until it leads no more
		g.members[3].Tick()
		g.settle()
	}
	one()
	two()
	return g
}

func TestColdStartElectsTheMostCompleteLog(t *testing.T) {
	g := staleMajority(t)
	g.cut = 0
	g.members[3].open()
	g.members[1].check(g.members[1].node.Campaign())
	if leader := g.leader(); leader.id != 3 {
		t.Errorf("member %d leads without the committed entry", leader.id)
	}
}

func TestMemberDetectsThatAStaleMajorityForkedTheLog(t *testing.T) {
	g := staleMajority(t)
	g.leader()
	g.cut = 0
	g.tick(3)
	if err := g.members[3].failed; !errors.Is(err, ErrLost) {
		t.Errorf("got %v", err)
	}
}

func TestMemberDetectsAForkInASnapshotBelowItsCommitIndex(t *testing.T) {
	for _, forked := range []bool{false, true} {
		n := staleMajority(t).members[3]
		term, err := n.memory.Term(n.applied - 1)
		n.check(err)
		if forked {
			term += protocol.RecoveryTermGap
		}
		at := &raftpb.SnapshotMetadata{ConfState: n.conf, Index: new(n.applied - 1), Term: &term}
		err = n.admit(&raftpb.Message{
			Type: raftpb.MsgSnap.Enum(), From: new(uint64(1)), Term: new(n.Status().Term + protocol.RecoveryTermGap),
			Snapshot: &raftpb.Snapshot{Metadata: at},
		})
		if errors.Is(err, ErrLost) != forked {
			t.Errorf("forked %v: got %v", forked, err)
		}
	}
}

func TestFounderWithAStaleQuorumStateDoesNotLeadAlone(t *testing.T) {
	g := grown(t, 3)
	n := g.members[1]
	if err := writeQuorumState(n.cfg.FS, n.cfg.Dir, quorumState{Term: 1, Member: 1}); err != nil {
		t.Fatal(err)
	}
	n.open()
	if len(n.Voters()) == 1 {
		t.Error("it is the only voter again")
	}
}

func TestOnlyVoterDetectsAnotherLeader(t *testing.T) {
	n := newGroup(t, 1).leader()
	heartbeat := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(2)), Term: new(n.Status().Term)}
	if err := n.admit(heartbeat); !errors.Is(err, ErrLost) {
		t.Errorf("got %v", err)
	}
}

func TestRunningVoterDoesNotTrustARestartedOne(t *testing.T) {
	g := newGroup(t, 3)
	g.strangers = true
	leader := g.leader()
	g.tick(3)
	restored, lagging := g.members[leader.id%3+1], g.members[(leader.id+1)%3+1]
	restore, term := restored.backup(), leader.node.BasicStatus().GetTerm()
	g.cut = lagging.id
	if err := leader.Propose([]byte("a")); err != nil {
		t.Fatal(err)
	}
	g.tick(3 * ElectionTicks)
	restore()
	for g.cut = leader.id; !lagging.Leading() && lagging.ticks < 200; g.settle() {
		lagging.Tick() // it alone campaigns
	}
	if got := lagging.node.BasicStatus().GetTerm(); !lagging.Leading() || got < term+protocol.RecoveryTermGap {
		t.Errorf("leading: %v, in term %d after term %d", lagging.Leading(), got, term)
	}
}

// A node that returns from a lost history makes the leader step down. That history may have used the next term.
func TestAnElectionSkipsTheTermAfterOneOfALostHistory(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.leader()
	g.tick(3)
	lost := leader.Status().Term + 50*protocol.RecoveryTermGap
	from := leader.id%3 + 1
	leader.check(leader.node.Step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &from, Term: &lost}))
	g.tick(5 * ElectionTicks)
	if term := g.leader().Status().Term; term < lost+protocol.RecoveryTermGap {
		t.Errorf("term %d follows term %d", term, lost)
	}
}
