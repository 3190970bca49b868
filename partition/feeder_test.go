package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replication"
)

// A log start may lie within a batch. A follower that begins anew begins with the whole batch, below the log start, and goes on from there.
func TestFollowerOfALogThatStartsWithinABatch(t *testing.T) {
	w := newWorld(t)
	h := w.led(tp0, diskConfig())
	w.appended(h, producing{value: "a"}, 0)
	w.appended(h, producing{value: "b", records: 3}, 1)
	if out := ask[*protocol.RecordsDeleted](w, h.PID, &protocol.DeleteRecords{Partition: tp0, Before: 2}); out.Failed() {
		t.Fatalf("%+v", out)
	}
	at := protocol.PullPosition{Partition: tp0, LeaderEpoch: h.View().LeaderEpoch, LastEpoch: protocol.NoLeaderEpoch}
	anew := fedAt(t, h, at)
	if anew.Code != protocol.OffsetOutOfRange || anew.DivergingEnd != 1 {
		t.Fatalf("from 0 on: %+v, want to begin anew at 1", anew)
	}
	at.End, at.Forgot = anew.DivergingEnd, true
	if out := fedAt(t, h, at); out.Code != protocol.OffsetOutOfRange || out.DivergingEnd != 1 { // else it would be told so behind the next records, and lose them
		t.Errorf("without its producers: %+v", out)
	}
	at.End, at.Forgot = 9, false
	if out := fedAt(t, h, at); out.Code != protocol.OffsetOutOfRange || out.DivergingEnd != 1 {
		t.Errorf("empty, and beyond the leader's end: %+v", out)
	}
	at.End = anew.DivergingEnd
	if out := fedAt(t, h, at); out.Code != protocol.None || record.Batch(out.Batches).NextOffset() != 4 {
		t.Errorf("from %d on: %+v", at.End, out)
	}
}

// A follower may ask before the leader is there, and both logs may be as they were. It must hear that they agree: what it has counts only then.
func TestFollowerThatAskedTooEarlyHearsMore(t *testing.T) {
	w := newWorld(t)
	feeder, err := w.system.Spawn(feederOf(w, nil))
	if err != nil {
		t.Fatal(err)
	}
	pull := func(m *protocol.PullRecords) protocol.PulledPartition {
		m.Node, m.MaxBytes, m.Deadline = 2, 1000, w.env.Clock.Mono()+patience
		out := ask[*protocol.RecordsPulled](w, feeder, m)
		if len(out.Partitions) != 1 {
			t.Fatalf("%+v", out)
		}
		return out.Partitions[0]
	}
	at := protocol.PullPosition{Partition: tp0, LeaderEpoch: leadOf(tp0, diskConfig()).LeaderEpoch, LastEpoch: protocol.NoLeaderEpoch}
	if out := pull(&protocol.PullRecords{Full: true, Partitions: []protocol.PullPosition{at}}); out.Code != protocol.NotLeaderOrFollower {
		t.Errorf("before the leader is there: %+v", out)
	}
	w.led(tp0, diskConfig())
	w.system.Send(feeder, &replication.Grown{TP: tp0, Records: true})
	if out := pull(&protocol.PullRecords{}); out.Code != protocol.None {
		t.Errorf("when it is: %+v", out)
	}
}

// What an answer has no room for comes with the next ones, also if nothing is written any more.
func TestFollowerOfManyHearsOfAll(t *testing.T) {
	w := newWorld(t)
	feeder, err := w.system.Spawn(feederOf(w, nil))
	if err != nil {
		t.Fatal(err)
	}
	first := &protocol.PullRecords{Full: true}
	left := map[protocol.TopicPartition]int64{}
	for p := range int32(4) {
		tp := protocol.TopicPartition{Topic: tp0.Topic, Partition: p}
		h := w.led(tp, diskConfig())
		w.appended(h, producing{value: "a"}, 0)
		w.appended(h, producing{value: "b"}, 1)
		first.Partitions = append(first.Partitions, protocol.PullPosition{Partition: tp, LeaderEpoch: h.View().LeaderEpoch, LastEpoch: protocol.NoLeaderEpoch})
		left[tp] = 2
	}
	for m := first; len(left) > 0; m = new(protocol.PullRecords) {
		m.Node = 2
		m.MaxBytes, m.Deadline = 1, w.env.Clock.Mono()+patience/4
		out := ask[*protocol.RecordsPulled](w, feeder, m)
		if len(out.Partitions) == 0 {
			t.Fatalf("nothing comes any more; records that are missing, by partition: %v", left)
		}
		for _, p := range out.Partitions {
			if len(p.Batches) > 0 {
				left[p.Partition]--
			}
			if left[p.Partition] == 0 {
				delete(left, p.Partition)
			}
		}
	}
}

// Producers wait for followers in sync, which get their records also where there is no room for what others lack.
func TestFollowersInSyncComeFirst(t *testing.T) {
	w := newWorld(t)
	feeder, err := w.system.Spawn(feederOf(w, nil))
	if err != nil {
		t.Fatal(err)
	}
	pull := func(room int, at ...protocol.PullPosition) []protocol.PulledPartition {
		return ask[*protocol.RecordsPulled](w, feeder, &protocol.PullRecords{Node: 2, Full: len(at) > 0, Partitions: at, MaxBytes: room, Deadline: w.env.Clock.Mono() + patience}).Partitions
	}
	behind, near := w.led(tp0, diskConfig()), w.led(tp1, diskConfig())
	w.appended(behind, producing{value: "a"}, 0)
	w.appended(near, producing{value: "b"}, 0)
	epoch := near.View().LeaderEpoch
	out := pull(0, protocol.PullPosition{Partition: tp0, LeaderEpoch: epoch, LastEpoch: protocol.NoLeaderEpoch},
		protocol.PullPosition{Partition: tp1, LeaderEpoch: epoch, LastEpoch: epoch, End: 1})
	if len(out) != 1 || out[0].Partition != tp1 || out[0].Code != protocol.None || out[0].Diverges {
		t.Fatalf("%+v, want that the logs of %v agree", out, tp1)
	}
	w.appended(near, producing{value: "c"}, 1)
	w.system.Send(feeder, &replication.Grown{TP: tp1, HW: 1, Records: true})
	if out = pull(0); len(out) != 1 || out[0].Partition != tp1 || len(out[0].Batches) == 0 {
		t.Errorf("without room: %+v, want what is new in %v", out, tp1)
	}
	if out = pull(1); len(out) != 1 || out[0].Partition != tp0 || len(out[0].Batches) == 0 {
		t.Errorf("with room: %+v, want what is missing in %v", out, tp0)
	}
}

// An epoch that the leader never had says nothing about where the logs part, also if it has records up to there (KIP-279).
func TestFollowerInAnEpochTheLeaderNeverHad(t *testing.T) {
	w := newWorld(t)
	h := w.led(tp0, diskConfig())
	w.appended(h, producing{value: "a", records: 2}, 0)
	next := leadOf(tp0, diskConfig())
	next.LeaderEpoch, next.New = 5, false
	w.hosts(next)
	w.appended(h, producing{value: "b"}, 2)
	at := protocol.PullPosition{Partition: tp0, LeaderEpoch: 5, End: 2, LastEpoch: 4}
	out := fedAt(t, h, at)
	if !out.Diverges || out.DivergingEpoch != 3 || out.DivergingEnd != 2 {
		t.Errorf("%+v, want epoch 3, which ends at 2", out)
	}
}

// feederOf is the feeder of node 1, which sends at a rate what topics name.
func feederOf(w *world, rate func() int64) actors.Spec {
	return NewFeeder(FeederConfig{Table: w.table, Controller: func() actors.PID { return actors.PID{} }, Node: 1, Incarnation: [16]byte{1}, Rate: rate})
}

// A new replica may have caught up before its leader hears that it is one. Where nothing is written it has no more to say, and never came to be in sync.
func TestALeaderHearsOfFollowersThatWereThereFirst(t *testing.T) {
	h := actortest.New(t, NewFeeder(FeederConfig{Table: newWorld(t).table, Node: 1}).New())
	has := protocol.ReplicaPosition{Partition: tp0, LeaderEpoch: 3, End: 5, Flushed: 5}
	h.Deliver(&protocol.PullRecords{Node: 2, Full: true, Partitions: []protocol.PullPosition{{Partition: tp0, LeaderEpoch: 3, End: 5}}, Progress: []protocol.ReplicaPosition{has}})
	h.Deliver(&protocol.ReplicaProgress{Node: 2, Positions: []protocol.ReplicaPosition{{Partition: tp0, LeaderEpoch: 3, End: 2}}}) // was overtaken
	if got := actortest.Take[*replication.Progressed](t, h.Deliver(&replication.Grown{TP: tp0, Records: true, Asks: clientPID})); got.Node != 2 || got.At != has {
		t.Errorf("%+v, want %+v", got, has)
	}
}

// The leader had two records of epoch 3 and one of epoch 5, and has deleted them. A follower with three of epoch 3 was taken to agree.
func TestFollowerInAnEpochTheLeaderHasDeleted(t *testing.T) {
	w := newWorld(t)
	h := w.led(tp0, diskConfig())
	w.appended(h, producing{value: "a", records: 2}, 0)
	next := leadOf(tp0, diskConfig())
	next.LeaderEpoch, next.New = 5, false
	w.hosts(next)
	w.appended(h, producing{value: "b"}, 2)
	ask[*protocol.RecordsDeleted](w, h.PID, &protocol.DeleteRecords{Partition: tp0, Before: 3})
	for epoch, want := range map[protocol.LeaderEpoch]protocol.Code{3: protocol.OffsetOutOfRange, 5: protocol.None, protocol.NoLeaderEpoch: protocol.None} {
		at := protocol.PullPosition{Partition: tp0, LeaderEpoch: 5, End: 3, LastEpoch: epoch}
		if out := fedAt(t, h, at); out.Code != want || out.Diverges {
			t.Errorf("with a last record of epoch %d: %+v", epoch, out)
		}
	}
}

// fedAt returns the first response of a new feeder to a follower at the given position.
func fedAt(t *testing.T, leader *Handle, at protocol.PullPosition) protocol.PulledPartition {
	t.Helper()
	table := NewTable()
	table.Put(NewHandle(leader.Partition, leader.TopicName, actors.PID{}, leader.View()))
	h := actortest.New(t, NewFeeder(FeederConfig{Table: table, Node: 1}).New())
	h.Deliver(&protocol.PullRecords{
		Node: 2, Partitions: []protocol.PullPosition{at}, MaxBytes: 1000, Deadline: h.Mono() + patience,
	})
	effects := h.EndTurn()
	if h.Offloads() > 0 {
		effects = append(h.RunOffload(), h.EndTurn()...)
	}
	return actortest.Take[*protocol.RecordsPulled](t, effects).Partitions[0]
}
