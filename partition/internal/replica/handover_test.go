package replica

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func followerAt(m *Machine, end int64) {
	m.Progressed(2, [16]byte{1}, protocol.ReplicaPosition{LeaderEpoch: m.Epoch(), End: end, Flushed: end})
}

// acknowledges reports whether a response leaves at some time.
func acknowledges(m *Machine, now time.Duration) bool {
	var out Out
	m.Settle(Now{Mono: now}, &out)
	r, ok := out.Next()
	return ok && !r.Msg.(*protocol.Produced).Failed()
}

func alone(now time.Duration) Now { return Now{Mono: now, OutOfTouch: true} }

func parkAcksOne(m *Machine, end int64) {
	m.leader.Park(Ack{End: end, Acks: 1, Deadline: Never, Answer: &protocol.Produced{}})
}

func TestHandoverIsConfirmedOnceTheSuccessorHasTheLog(t *testing.T) {
	m, _ := leaderAhead()
	m.HandOver(0, new(protocol.NodeID(2)))
	parkAcksOne(m, 3)
	if _, asks := m.Ask(Now{Mono: time.Second}, time.Minute); asks || acknowledges(m, time.Second) {
		t.Fatal("the leader confirms or acknowledges what the successor lacks")
	}
	followerAt(m, 1)
	change, _ := m.Ask(Now{Mono: time.Second}, time.Minute)
	if !change.CatchingUp || change.HandedOver || !m.Paused(alone(pauseMax)) {
		t.Fatalf("after some progress: %+v, paused %v", change, m.Paused(alone(pauseMax)))
	}
	m.Answered(Now{Mono: time.Second}, change.LeaderEpoch, change.PartitionEpoch, protocol.None)
	followerAt(m, 3)
	acknowledged := acknowledges(m, pauseMax)
	if change, _ = m.Ask(Now{Mono: pauseMax}, time.Minute); !change.HandedOver || !acknowledged {
		t.Fatalf("after the successor has caught up: %+v, acknowledged %v", change, acknowledged)
	}
}

func TestHandoverWithoutAControllerResumesWritesButKeepsItsPromise(t *testing.T) {
	m, _ := leaderAhead()
	followerAt(m, 3)
	m.HandOver(0, new(protocol.NodeID(2)))
	if !m.Paused(Now{Mono: pauseMax}) || m.Paused(Now{Mono: protocol.HandoverMax}) {
		t.Fatal("with a controller, the pause does not last as long as a handover may")
	}
	if !m.Paused(alone(0)) || m.Paused(alone(pauseMax)) || m.Deadline() > pauseMax {
		t.Fatalf("the pause does not last until %v; the next timer is at %v", pauseMax, m.Deadline())
	}
	m.leader.Appended(4)
	m.Flushed(4)
	parkAcksOne(m, 4)
	if acknowledges(m, pauseMax) {
		t.Fatal("the leader acknowledges what the successor lacks")
	}
	m.HandOver(pauseMax, nil)
	if !acknowledges(m, pauseMax) {
		t.Fatal("acks=1 still waits after the handover was given up")
	}
}

func TestWithoutALeaseAcksOneWaitsForTheISR(t *testing.T) {
	m, _ := leaderAhead()
	parkAcksOne(m, 3)
	for _, end := range []int64{1, 3} {
		followerAt(m, end)
		var out Out
		m.Settle(Now{LeaseExpired: true}, &out)
		if _, acknowledged := out.Next(); acknowledged != (end == 3) {
			t.Errorf("with the follower at %d of 3: acknowledged %v", end, acknowledged)
		}
	}
}

func sealedLeader(t *testing.T) *Machine {
	m, _ := leaderAhead()
	followerAt(m, 1)
	if m.BeginSeal(0, true, false) != nil || m.BeginSeal(sealAfter, true, true) != nil {
		t.Fatal("a seal is written while the quorum exists, or at once")
	}
	if seal := m.BeginSeal(m.Deadline(), true, true); seal == nil || *seal != (Seal{3, 1}) || m.SealObstructs() {
		t.Fatalf("seal %+v, obstructs %v", seal, m.SealObstructs())
	}
	return m
}

func TestSealedLeaderCommitsOnlyAfterTheSealIsRemoved(t *testing.T) {
	m := sealedLeader(t)
	followerAt(m, 3)
	if m.HighWatermark() != 1 || !m.SealObstructs() {
		t.Fatalf("high watermark %d, obstructs %v", m.HighWatermark(), m.SealObstructs())
	}
	m.Unsealed(time.Second)
	if m.HighWatermark() != 3 || m.Seal() != nil {
		t.Fatalf("high watermark %d, seal %+v", m.HighWatermark(), m.Seal())
	}
}

func TestSealedLeaderAcknowledgesOnlyAfterTheSealIsRemoved(t *testing.T) {
	m := sealedLeader(t)
	parkAcksOne(m, 2)
	if acknowledges(m, time.Second) || !m.SealObstructs() {
		t.Fatal("acks=1 passes the seal, or does not ask for its removal")
	}
	m.Unsealed(time.Second)
	if !acknowledges(m, time.Second) || *m.Seal() != (Seal{3, 2}) {
		t.Fatalf("seal %+v", m.Seal())
	}
}

func TestSealEndsWhenTheReplicaMatchesAnotherLeader(t *testing.T) {
	m := sealedLeader(t)
	m.Follow(Follower{Leader: 2, Epoch: 4}, &protocol.LogConfig{}, Log{End: 3, Flushed: 3}, &Out{})
	if m.Seal() == nil || m.SealObstructs() {
		t.Fatal("the seal ends before the logs are compared")
	}
	m.Heard(4, 1)
	if m.Seal() != nil || !m.Sealed() || !m.SealObstructs() {
		t.Fatalf("seal %+v, obstructs %v", m.Seal(), m.SealObstructs())
	}
}
