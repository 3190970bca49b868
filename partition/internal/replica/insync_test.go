package replica

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

// TestARefusedMemberIsAskedForAgain: a partition that lacks replicas in sync takes no records, so nothing but time has its leader ask once more.
func TestARefusedMemberIsAskedForAgain(t *testing.T) {
	m, now := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}
	term := Term{Self: 1, Epoch: 1, PartitionEpoch: 5, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 2}, MinISR: 2}
	config := &protocol.LogConfig{Durability: protocol.DurabilityOS}
	m.Lead(term, config, Log{}, &Out{})
	ask := func() bool { _, ok := m.Ask(now, 10*time.Second); return ok }
	if ask() || m.Deadline() != Never {
		t.Fatal("it asks for nobody")
	}
	m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 1})
	if !ask() {
		t.Fatal("a follower that has everything is not asked for")
	}
	m.Answered(now, 1, 5, protocol.IneligibleReplica)
	at := m.Deadline()
	if ask() || at == Never {
		t.Fatalf("it asks again at once, or never: due at %v", at)
	}
	if now.Mono = at; !ask() {
		t.Fatal("it was woken for nothing")
	}
	term.ISR, term.PartitionEpoch = []protocol.NodeID{1, 2}, 6
	m.Lead(term, config, Log{}, &Out{})
	m.Answered(now, 1, 5, protocol.None)
	if now.Mono = m.Deadline(); ask() || m.Deadline() != Never {
		t.Fatal("there is nothing left to ask for, and still it goes on")
	}
}

// TestAnAnswerIsNotThatToTheNextQuestion: who is asked for counts until the controller has refused that, not something it was asked before. Found by the
// simulator (cluster seed 2026): the high watermark did not wait for a replica that then joined, and led without what was committed.
func TestAnAnswerIsNotThatToTheNextQuestion(t *testing.T) {
	m, now := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}
	term := Term{Self: 1, Epoch: 1, PartitionEpoch: 5, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 2}, MinISR: 1}
	config := &protocol.LogConfig{Durability: protocol.DurabilityOS}
	m.Lead(term, config, Log{}, &Out{})
	m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 1})
	if _, ok := m.Ask(now, 10*time.Second); !ok {
		t.Fatal("nothing is asked")
	}
	term.PartitionEpoch = 6
	m.Lead(term, config, Log{}, &Out{})
	if _, ok := m.Ask(now, 10*time.Second); !ok {
		t.Fatal("nothing is asked again")
	}
	m.Answered(now, 1, 5, protocol.IneligibleReplica)
	m.leader.Appended(3)
	m.Flushed(3)
	if hw := m.HighWatermark(); hw != 0 {
		t.Errorf("the high watermark is %d and does not wait for who may join", hw)
	}
	m.Answered(now, 1, 6, protocol.IneligibleReplica)
	if hw := m.HighWatermark(); hw != 3 {
		t.Errorf("the high watermark is %d and waits for who does not join", hw)
	}
}

// A node that is gone for good costs little and keeps no other out, and one that is back waits for nothing.
func TestARefusedMemberIsAskedForLessAndLess(t *testing.T) {
	m, now := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}
	term := Term{Self: 1, Epoch: 1, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 2, 3}, MinISR: 1}
	m.Lead(term, &protocol.LogConfig{Durability: protocol.DurabilityOS}, Log{}, &Out{})
	ask := func() int {
		change, _ := m.Ask(now, 10*time.Second)
		return len(change.ISR)
	}
	m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 1})
	asked := 0
	for end := now.Mono + time.Minute; now.Mono < end; now.Mono = m.Deadline() {
		if ask() == 2 {
			asked++
			m.Answered(now, 1, 0, protocol.IneligibleReplica)
		}
	}
	if asked < 30 || asked > 40 {
		t.Errorf("asked %d times in a minute", asked)
	}
	now.Mono -= time.Second // long before it is due
	if m.Progressed(3, [16]byte{3}, protocol.ReplicaPosition{LeaderEpoch: 1}); ask() != 2 {
		t.Error("another node waits with it")
	}
	m.Answered(now, 1, 0, protocol.None)
	now.Mono += askPause
	if m.Progressed(2, [16]byte{2}, protocol.ReplicaPosition{LeaderEpoch: 1}); ask() != 3 {
		t.Error("a node that is back has to wait")
	}
}

// TestDeletedRecordsComeBackWithNobody: DeleteRecords is answered when nobody has the records who could be the next to lead, and nobody joins who has them.
func TestDeletedRecordsComeBackWithNobody(t *testing.T) {
	m, now := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}
	term := Term{Self: 1, Epoch: 1, ISR: []protocol.NodeID{1, 2}, Replicas: []protocol.NodeID{1, 2, 3}, MinISR: 2}
	config := &protocol.LogConfig{Durability: protocol.DurabilityOS, Delete: true}
	follows := func(node protocol.NodeID, logStart int64) {
		m.Progressed(node, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 1, End: 10, Flushed: 10, LogStart: logStart})
	}
	answered := func() int {
		out := &Out{}
		m.Settle(now, out)
		return len(out.replies)
	}
	m.Lead(term, config, Log{End: 10, Flushed: 10}, &Out{})
	follows(2, 0)

	out := &Out{}
	m.Step(now, &protocol.DeleteRecords{Before: 4}, out)
	m.Trimmed(4, 4, protocol.Fault{}, out)
	m.Step(now, &protocol.DeleteRecords{Before: 3}, out) // the log begins later already, but not that of the other
	if len(out.Starts) != 1 || len(out.replies) != 0 || answered() != 0 {
		t.Fatalf("answered before the follower has deleted them: %+v", out)
	}
	term.ISR, term.PartitionEpoch = []protocol.NodeID{1}, 1
	m.Lead(term, config, Log{}, &Out{})
	if answered() != 0 {
		t.Fatal("answered although who was in sync may come back with them")
	}
	term.ISR, term.PartitionEpoch = []protocol.NodeID{1, 2}, 2
	m.Lead(term, config, Log{}, &Out{})
	follows(2, 4)
	if answered() != 2 {
		t.Fatal("not answered when they are gone everywhere")
	}
	follows(3, 3)
	if _, ok := m.Ask(now, time.Second); ok {
		t.Fatal("somebody joins who still has them")
	}
	follows(3, 4)
	if _, ok := m.Ask(now, time.Second); !ok {
		t.Fatal("somebody does not join who has deleted them")
	}
}

// A new leader does not know yet where the others begin. It says that the records are gone from nowhere only when it does: clients were told more before.
// Found by the simulator (cluster seed 36).
func TestANewLeaderAnswersADeletionWhenItKnowsWhereTheLogsBegin(t *testing.T) {
	m, now := NewMachine(Partition{TopicName: "t"}, 4, producer.NewState(producer.Config{})), Now{Mono: time.Second}
	term := Term{Self: 1, Epoch: 2, ISR: []protocol.NodeID{1, 2}, Replicas: []protocol.NodeID{1, 2}, MinISR: 1}
	m.Lead(term, &protocol.LogConfig{Durability: protocol.DurabilityOS, Delete: true}, Log{End: 10, Flushed: 10, HighWatermark: 10}, &Out{})
	out := &Out{}
	m.Step(now, &protocol.DeleteRecords{Before: 0}, out)
	if m.Settle(now, out); len(out.replies) != 0 {
		t.Fatalf("answered before the other was heard of: %+v", out.replies[0])
	}
	m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 2, End: 10, Flushed: 10, LogStart: 4})
	if m.Settle(now, out); len(out.replies) != 1 || out.replies[0].Msg.(*protocol.RecordsDeleted).LowWatermark != 4 {
		t.Fatalf("answered %+v", out.replies)
	}
}

// TestWhoLacksSomethingDoesNotJoin: a new leader knows the high watermark as it was told it. What is committed beyond that lies below where its term began.
func TestWhoLacksSomethingDoesNotJoin(t *testing.T) {
	l := NewLeader(Term{Self: 1, Epoch: 2, ISR: []protocol.NodeID{1, 3}, Replicas: []protocol.NodeID{1, 2, 3}, MinISR: 1}, Log{End: 10, Flushed: 10, HighWatermark: 4})
	joins := func(end int64) bool {
		l.Followed(2, end, end)
		l.Trimmed(2, 0)
		_, ok := l.Ask(time.Second, time.Minute)
		return ok
	}
	if joins(3) || joins(4) || joins(9) || !joins(10) {
		t.Error("who joins has neither all that is committed nor all that was there when the term began")
	}
}

// TestAFormerLifeDoesNotCount: a follower that was started anew may have lost what it had.
func TestAFormerLifeDoesNotCount(t *testing.T) {
	l := NewLeader(Term{Self: 1, Epoch: 2, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 2}, MinISR: 1}, Log{End: 10, Flushed: 10})
	l.Met(2, [16]byte{1})
	l.Followed(2, 10, 10)
	l.Met(2, [16]byte{2})
	l.Followed(2, 3, 3)
	if isr, ok := l.Ask(time.Second, time.Minute); ok {
		t.Errorf("it asks for %v", isr)
	}
}

// TestWhoIsToLeaveStillCounts: until the controller has decided, it may make that one the leader (KIP-497).
func TestWhoIsToLeaveStillCounts(t *testing.T) {
	term := Term{Self: 1, Epoch: 2, ISR: []protocol.NodeID{1, 2}, Replicas: []protocol.NodeID{1, 2}, MinISR: 1}
	l := NewLeader(term, Log{End: 10, Flushed: 10})
	l.Followed(2, 5, 5)
	l.Ask(time.Second, time.Minute)
	if isr, ok := l.Ask(2*time.Minute, time.Minute); !ok || len(isr) != 1 {
		t.Fatalf("it asks for %v", isr)
	}
	if l.Flushed(10); l.HighWatermark() != 5 {
		t.Errorf("before it is decided the high watermark is %d", l.HighWatermark())
	}
	term.ISR, term.PartitionEpoch = []protocol.NodeID{1}, 1
	if l.Reconfigure(term); l.HighWatermark() != 10 {
		t.Errorf("when it is decided the high watermark is %d", l.HighWatermark())
	}
}

// A coordinator answered from a log that was all committed, and died. The next leader still had an assignment of the one before, which overturned the answer.
func TestALogIsCertainWhenAllInSyncHaveCutTheirs(t *testing.T) {
	m, now, out := NewMachine(Partition{TopicName: "t"}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}, &Out{}
	all := []protocol.NodeID{1, 2, 3}
	m.Lead(Term{Self: 1, Epoch: 1, ISR: all, Replicas: all, MinISR: 2}, &protocol.LogConfig{Durability: protocol.DurabilityOS}, Log{End: 5, HighWatermark: 5}, out)
	woken := func() bool {
		m.Show()
		m.Settle(now, out)
		_, ok := out.Next()
		return ok
	}
	await := &protocol.AwaitRecords{Head: protocol.Head{ReplyTo: actors.NewPID("1", "shard"), ID: 1}, Offset: protocol.UntilCertain, Deadline: time.Hour}
	m.Show()
	m.Step(now, await, out)
	for _, follower := range all[1:] {
		if woken() {
			t.Fatalf("it is certain before node %d was heard of", follower)
		}
		m.Progressed(follower, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: 1, End: 5})
	}
	if !woken() {
		t.Error("who waits is not told")
	}
	if m.Step(now, await, out); !woken() {
		t.Error("who comes later waits")
	}
	m.Lead(Term{Self: 1, Epoch: 2, ISR: all, Replicas: all, MinISR: 2}, m.config, Log{End: 5}, out)
	m.Show()
	m.Step(now, await, out)
	if m.Replaced(3); !woken() {
		t.Error("one waits at a leader that was replaced")
	}
}

// Seed 307 of log-dirs.
func TestTheNextLeaderOfAnEpochCountsWhomTheLastOneAskedFor(t *testing.T) {
	term := Term{Self: 1, Epoch: 5, PartitionEpoch: 7, ISR: []protocol.NodeID{1}, Replicas: []protocol.NodeID{1, 4}, MinISR: 1}
	for decided, hw := range map[protocol.PartitionEpoch]int64{7: 3, 6: 9} {
		m, next := NewMachine(Partition{}, 0, producer.NewState(producer.Config{})), (&Doubt{5, decided, []protocol.NodeID{4}}).Inherit(term)
		for _, t := range []Term{next, term} { // a change of settings is no decision about the set
			m.Lead(t, &protocol.LogConfig{}, Log{End: 9, Flushed: 9, HighWatermark: 3}, new(Out))
		}
		if m.HighWatermark() != hw {
			t.Errorf("asked in partition epoch %d: high watermark %d, want %d", decided, m.HighWatermark(), hw)
		}
		if change, asks := m.Ask(Now{}, time.Second); asks != (decided == 7) {
			t.Errorf("asked in partition epoch %d: asks for %+v", decided, change)
		}
	}
}

// After a timeout, the leader repeats its request. It must not vouch for a follower that has fallen behind since.
func TestARepeatedISRChangeNamesOnlyFollowersThatStillQualify(t *testing.T) {
	const lagMax = 10 * time.Second
	first, second := [16]byte{1}, [16]byte{2}
	at := func(end int64) protocol.ReplicaPosition {
		return protocol.ReplicaPosition{LeaderEpoch: 1, End: end, Flushed: end}
	}
	for name, c := range map[string]struct {
		meanwhile func(*Machine)
		after     time.Duration
		want      [16]byte // zero is refused by the controller
	}{
		"unchanged":            {func(*Machine) {}, time.Second, first},
		"new disk":             {func(m *Machine) { m.Progressed(2, second, at(4)) }, time.Second, [16]byte{}},
		"restarted, caught up": {func(m *Machine) { m.Progressed(2, second, at(9)) }, time.Second, second},
		"lagging":              {func(m *Machine) { m.leader.Appended(12) }, 2 * lagMax, [16]byte{}},
	} {
		m, now := NewMachine(Partition{}, 0, producer.NewState(producer.Config{})), Now{Mono: time.Second}
		both := []protocol.NodeID{1, 2}
		term := Term{Self: 1, Epoch: 1, PartitionEpoch: 5, ISR: both[:1], Replicas: both, MinISR: 1}
		m.Lead(term, &protocol.LogConfig{}, Log{End: 9, Flushed: 9, HighWatermark: 9}, new(Out))
		m.Progressed(2, first, at(9))
		if _, ok := m.Ask(now, lagMax); !ok {
			t.Fatal("a follower that has caught up is not proposed")
		}
		c.meanwhile(m)
		m.Ask(now, lagMax) // notes the lag
		m.Answered(now, 1, 5, protocol.RequestTimedOut)
		now.Mono += c.after
		change, _ := m.Ask(now, lagMax)
		if len(change.ISR) != 2 || change.ISR[1].Incarnation != c.want {
			t.Errorf("%s: the leader proposes %v, want node 2 as %v", name, change.ISR, c.want)
		}
	}
}
