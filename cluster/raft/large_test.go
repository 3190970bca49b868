package raft

import (
	"bytes"
	"testing"
)

// Links do not know what a message of raft weighs, and bound their number alone: what waits before a slow one is bounded here.

// The heartbeats that waited behind a large message are answered all at once, and before that is on the disk.
func TestALargeEntryIsNotSentAgainForEachHeartbeat(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.leader()
	behind := g.members[leader.id%3+1]
	g.cut = behind.id
	leader.Unreachable(behind.id)
	const size = 2 * messageBytesMax
	g.propose(string(make([]byte, size)))
	g.cut = 0
	for range ElectionTicks / 2 {
		leader.Tick()
	}
	if g.settle(); !bytes.Equal(behind.state, leader.state) || behind.mailed > size+size/2 {
		t.Errorf("it has %d of %d bytes, and was sent %d", len(behind.state), len(leader.state), behind.mailed)
	}
}

func TestLargeEntriesDoNotPileUpBeforeASlowMember(t *testing.T) {
	g := newGroup(t, 3)
	leader := g.leader()
	slow := g.members[leader.id%3+1]
	g.cut = slow.id%3 + 1
	const bound = inflightMax * messageBytesMax
	entry := make([]byte, bound/16)
	for range 18 {
		if err := leader.Propose(entry); err != nil {
			t.Fatal(err)
		}
	}
	if slow.mailed < bound || slow.mailed > bound+len(entry) {
		t.Errorf("%d bytes are on their way to a member that has answered for none", slow.mailed)
	}
}
