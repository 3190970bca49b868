package partition

import (
	"log/slog"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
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
	job := feedJob{h, at, slog.New(slog.DiscardHandler), 0}
	anew := job.read(1000)
	if anew.Code != protocol.OffsetOutOfRange || anew.DivergingEnd != 1 {
		t.Fatalf("from 0 on: %+v, want to begin anew at 1", anew)
	}
	job.at.End, job.at.Forgot = anew.DivergingEnd, true
	if out := job.read(1000); out.Code != protocol.OffsetOutOfRange || out.DivergingEnd != 1 { // else it would be told so behind the next records, and lose them
		t.Errorf("without its producers: %+v", out)
	}
	job.at.End, job.at.Forgot = 9, false
	if out := job.read(1000); out.Code != protocol.OffsetOutOfRange || out.DivergingEnd != 1 {
		t.Errorf("empty, and beyond the leader's end: %+v", out)
	}
	job.at.End = anew.DivergingEnd
	if out := job.read(1000); out.Code != protocol.None || record.Batch(out.Batches).NextOffset() != 4 {
		t.Errorf("from %d on: %+v", job.at.End, out)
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
	w.system.Send(feeder, &grown{tp: tp0, records: true})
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
	w.system.Send(feeder, &grown{tp: tp1, hw: 1, records: true})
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
	job := feedJob{h, protocol.PullPosition{Partition: tp0, LeaderEpoch: 5, End: 2, LastEpoch: 4}, slog.New(slog.DiscardHandler), 0}
	out := job.read(1000)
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
	if got := actortest.Take[*progressed](t, h.Deliver(&grown{tp: tp0, records: true, asks: clientPID})); got.node != 2 || got.at != has {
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
		job := feedJob{h, protocol.PullPosition{Partition: tp0, LeaderEpoch: 5, End: 3, LastEpoch: epoch}, slog.New(slog.DiscardHandler), 0}
		if out := job.read(1000); out.Code != want || out.Diverges {
			t.Errorf("with a last record of epoch %d: %+v", epoch, out)
		}
	}
}
