package partition

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A leader counts what a follower has on its disk, so the follower says so when the flush has ended, and not before.
func TestFollowerTellsWhatIsFlushed(t *testing.T) {
	s := newStage(t, diskConfig())
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	config := diskConfig()
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	s.turn(&lead{HostedPartition: l, config: &config})
	b := batchOf(producing{records: 3})
	b.SetLeaderEpoch(4)
	effects := s.turn(&replication.Pulled{
		PulledPartition: protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Batches: b},
	})
	if at := actortest.Take[*replication.Progress](t, effects).At; at.End != 0 || at.Flushed != 0 {
		t.Errorf("before the flush has ended: %+v", at)
	}
	if at := actortest.Take[*replication.Progress](t, s.flush(effects)).At; at.End != 3 || at.Flushed != 3 {
		t.Errorf("when it has: %+v", at)
	}
}

// The sum over the nodes is what producers wrote, however many replicas there are.
func TestWhatAFollowerCopiesIsNoTraffic(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	s.turn(&lead{HostedPartition: l, config: &config})
	b := batchOf(producing{records: 3})
	b.SetLeaderEpoch(4)
	s.turn(&replication.Pulled{PulledPartition: protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Batches: b}})
	if in := s.actor.handle.Traffic(); s.actor.log.EndOffset() != 3 || in.RecordsIn.Load()+in.BatchesIn.Load()+in.BytesIn.Load() != 0 {
		t.Errorf("a log that ends at %d counts %d records, %d batches, %d bytes", s.actor.log.EndOffset(), in.RecordsIn.Load(), in.BatchesIn.Load(), in.BytesIn.Load())
	}
}

// A replica that gets no record of a producer, since they were deleted, knows it all the same: a retry that comes when this replica leads is no new batch.
// Found by the simulator (cluster seed 7003).
func TestFollowerThatBeginsAnewKnowsTheProducers(t *testing.T) {
	leader := newStage(t, diskConfig())
	m, _ := leader.message(1, producing{pid: 4, records: 2})
	leader.flush(leader.turn(m))
	leader.turn(&protocol.DeleteRecords{Head: protocol.Head{ReplyTo: clientPID, ID: 9}, Partition: tp0, Before: 2})
	leader.RunOffload()
	leader.turn(&startSaved{start: actortest.Take[*saveStart](t, leader.EndTurn()).start})

	config := diskConfig()
	follows := leadOf(tp0, config)
	follows.Leader, follows.LeaderEpoch, follows.Replicas, follows.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{2}
	leads := follows
	leads.Leader, leads.LeaderEpoch, leads.ISR = 1, 5, []protocol.NodeID{1}
	s := newStage(t, config)
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	at := actortest.Take[*replication.Follow](t, s.turn(&lead{HostedPartition: follows, config: &config})).At
	for _, forgot := range []bool{false, true} { // as one does whose log was damaged from its start on
		asked := at
		asked.LeaderEpoch = 3
		out := fedAt(t, leader.actor.handle, asked)
		if out.Code != protocol.OffsetOutOfRange || out.DivergingEnd != 2 || at.Forgot != forgot {
			t.Fatalf("%+v is answered %+v", at, out)
		}
		out.LeaderEpoch = 4
		s.turn(&replication.Pulled{PulledPartition: out})
		at = actortest.Take[*replication.Follow](t, s.RunOffload()).At
		if got, err := s.actor.log.Snapshots(); err != nil || len(got) != 1 || got[0] != 2 || at.End != 2 || at.Forgot {
			t.Errorf("snapshots %v, %v; then %+v", got, err, at)
		}
		at.Forgot = true
	}
	s.turn(&lead{HostedPartition: leads, config: &config})
	m, _ = s.message(2, producing{pid: 4, records: 2})
	if out := answers(s.turn(m)); len(out) != 1 || out[0].Code != protocol.None || out[0].BaseOffset != 0 || s.actor.log.EndOffset() != 2 {
		t.Errorf("a retry is answered %+v, and the log ends at %d", out, s.actor.log.EndOffset())
	}
}

// Storage that refuses a write in the middle of a log that begins anew leaves half of it: that log is offline, however the error came about. The replica
// went on with it, and what it showed did not fit what it had. Failover seed 3 of the simulator.
func TestALogThatIsHalfCutIsNoRefusal(t *testing.T) {
	half := fmt.Errorf("%w: restarting at 2088: %w", storage.ErrOffline, storage.ErrRefused)
	if isRefusal(half) || !isRefusal(fmt.Errorf("writing: %w", storage.ErrRefused)) {
		t.Error("a log that is offline is as before")
	}
}

// A follower that asks again although its leader serves it is sent twice what is under way, and the leader goes on behind a gap. Once there is one, nothing fits any
// more: only the follower can end that.
func TestAFollowerIsNotLeftBehindAGap(t *testing.T) {
	b := batchOf(producing{records: 3})
	b.SetLeaderEpoch(4)
	early := protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Code: protocol.NotLeaderOrFollower}
	served := protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Batches: b}
	behind := protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, From: 9}
	for name, c := range map[string]struct {
		told []protocol.PulledPartition
		asks []int64 // where the log ends, as told again
	}{
		"the leader does not lead yet":              {[]protocol.PulledPartition{early}, []int64{0}},
		"it leads before it is asked again":         {[]protocol.PulledPartition{early, served}, nil},
		"it goes on behind a gap":                   {[]protocol.PulledPartition{served, behind, behind}, []int64{3}},
		"a gap while the follower waits to ask":     {[]protocol.PulledPartition{early, served, behind}, []int64{3}},
		"what was sent before the leader was asked": {[]protocol.PulledPartition{behind, served}, nil},
	} {
		s := newStage(t, diskConfig())
		s.actor.replication.Puller = actors.NewPID("test", "puller")
		config := diskConfig()
		l := leadOf(tp0, config)
		l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
		s.turn(&lead{HostedPartition: l, config: &config})
		for _, part := range c.told {
			s.turn(&replication.Pulled{PulledPartition: part})
		}
		var asks []int64
		for _, m := range actortest.Messages(append(s.Advance(copyRetry), s.EndTurn()...)) {
			if f, ok := m.(*replication.Follow); ok {
				asks = append(asks, f.At.End)
			}
		}
		if !slices.Equal(asks, c.asks) {
			t.Errorf("%s: the leader is told again %v, want %v", name, asks, c.asks)
		}
	}
}

// A replica has one timer, and sets no other while it waits for that. One that came while the log was cut was dropped, and nothing was ever overdue again.
func TestTheTimerOutlivesACut(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	s.turn(&lead{HostedPartition: l, config: &config})
	s.turn(&protocol.AwaitRecords{Head: protocol.Head{ReplyTo: clientPID, ID: 1}, Partition: tp0, Deadline: s.Mono() + time.Second})
	s.turn(&replication.Pulled{
		PulledPartition: protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Diverges: true},
	})
	s.Advance(time.Second)
	s.RunOffload()
	s.EndTurn()
	s.turn(&protocol.AwaitRecords{Head: protocol.Head{ReplyTo: clientPID, ID: 2}, Partition: tp0, Deadline: s.Mono() + time.Second})
	if got := actortest.Messages(append(s.Advance(time.Second), s.EndTurn()...)); len(got) != 1 {
		t.Errorf("a reader whose time is over is told %+v", got)
	}
}

// A leader has copied records 0 and 1 of epoch 3 and, behind a gap of compaction, record 9 of epoch 4. Where in the gap epoch 4 began it does not know.
func TestAFollowerThatEndsInAGapBeginsAnew(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	s.turn(&lead{HostedPartition: l, config: &config})
	before, behind := batchOf(producing{records: 2}), batchOf(producing{records: 1})
	before.SetLeaderEpoch(3)
	behind.SetLeaderEpoch(4)
	behind.SetBaseOffset(9)
	s.flush(s.turn(&replication.Pulled{PulledPartition: protocol.PulledPartition{
		Partition: tp0, LeaderEpoch: 4, HighWatermark: 10, Batches: slices.Concat(before, behind),
	}}))
	l.Leader, l.LeaderEpoch = 1, 5
	s.turn(&lead{HostedPartition: l, config: &config})
	for end, want := range map[int64]protocol.Code{2: protocol.None, 5: protocol.OffsetOutOfRange, 9: protocol.OffsetOutOfRange} {
		at := protocol.PullPosition{Partition: tp0, LeaderEpoch: 5, End: end, LastEpoch: 3}
		if out := fedAt(t, s.actor.handle, at); out.Code != want || out.DivergingEnd != 0 {
			t.Errorf("epoch 3 up to %d: %+v", end, out)
		}
	}
}

// Records are deleted when a snapshot knows their producers, which is one of the log end. A cut took it along, also one that came while they were deleted.
func TestACutKeepsTheProducersOfDeletedRecords(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	for i, p := range []producing{{pid: 4, records: 2}, {pid: 5, records: 1}, {pid: 6, records: 1}} {
		m, _ := s.message(uint64(i+1), p)
		s.flush(s.turn(m))
	}
	s.turn(&protocol.DeleteRecords{Head: protocol.Head{ReplyTo: clientPID, ID: 9}, Partition: tp0, Before: 2})
	s.RunOffload()
	saved := &startSaved{start: actortest.Take[*saveStart](t, s.EndTurn()).start}
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{2}
	l.UncleanEpoch = 4
	s.turn(&lead{HostedPartition: l, config: &config})
	diverges := &replication.Pulled{PulledPartition: protocol.PulledPartition{
		Partition: tp0, LeaderEpoch: 4, From: 4, Diverges: true, DivergingEpoch: 3, DivergingEnd: 3,
	}}
	if s.turn(diverges); s.actor.cutting != nil {
		t.Fatal("the log is cut while its start is written down")
	}
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	actortest.Take[*replication.Follow](t, s.turn(saved))
	s.turn(diverges)
	s.RunOffload()
	if known := s.actor.producers.Describe(); s.actor.log.EndOffset() != 3 || len(known) != 2 {
		t.Errorf("the log ends at %d, and knows %+v", s.actor.log.EndOffset(), known)
	}
}

// A cut waited for a snapshot, that for a flush, and the end of the flush for the cut: the replica never did anything again.
func TestACutDoesNotWaitForASnapshotThatWaits(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	m, _ := s.message(1, producing{pid: 4, records: 2})
	flushing := s.turn(m)
	s.actor.takeSnapshot()
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{2}
	s.turn(&lead{HostedPartition: l, config: &config})
	s.turn(&replication.Pulled{PulledPartition: protocol.PulledPartition{
		Partition: tp0, LeaderEpoch: 4, From: 2, Diverges: true, DivergingEpoch: 3,
	}})
	s.flush(flushing)
	s.RunOffload()
	if s.actor.cutting != nil || s.actor.log.EndOffset() != 0 {
		t.Errorf("the log ends at %d, and is being cut: %v", s.actor.log.EndOffset(), s.actor.cutting != nil)
	}
}

// What a follower on a full disk passed over counted as on its way to the disk until the follower asked again, up to copyRetryMax later. So long the followers
// on the other disks of the node got nothing from that leader.
func TestAFollowerThatTakesNothingHoldsUpNoOthers(t *testing.T) {
	config := diskConfig()
	s := newStage(t, config)
	s.actor.replication.Puller = actors.NewPID("test", "puller")
	h := actortest.New(t, NewPuller(PullerConfig{Node: 1, Reach: func(protocol.NodeID, string) actors.PID { return actors.NewPID("2", "feeder") }}).New())
	var question *protocol.PullRecords
	named := false // the leader knows the follower
	pass := func(msgs ...any) {
		for ; len(msgs) > 0; msgs = msgs[1:] {
			switch m := msgs[0].(type) {
			case *replication.Pulled:
				msgs = append(msgs, actortest.Messages(s.turn(m))...)
			case *protocol.PullRecords:
				for _, at := range m.Partitions {
					named = !at.Gone
				}
				if question != nil { // a leader responds to the request that a later one replaces
					msgs = append(msgs, &protocol.RecordsPulled{Answer: protocol.Answer{ID: question.ID}})
				}
				question = m
			case *protocol.ReplicaProgress:
			default:
				msgs = append(msgs, actortest.Messages(append(h.Deliver(m), h.EndTurn()...))...)
			}
		}
	}
	l := leadOf(tp0, config)
	l.Leader, l.LeaderEpoch, l.Replicas, l.ISR = 2, 4, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	pass(actortest.Messages(s.turn(&lead{HostedPartition: l, config: &config}))...)
	s.fillDisk()
	large := batchOf(producing{value: strings.Repeat("v", window.BehindBytesMax)})
	large.SetLeaderEpoch(4)
	for from := range int64(2 * window.UnsettledBytesMax / window.BehindBytesMax) {
		id := question.ID
		large.SetBaseOffset(from)
		pass(&protocol.RecordsPulled{Answer: protocol.Answer{ID: id}, Partitions: []protocol.PulledPartition{{Partition: tp0, LeaderEpoch: 4, From: from, Batches: large}}})
		if question.ID == id {
			t.Fatalf("after %d answers the leader is asked no more", from+1)
		}
	}
	if question.MaxBytes != window.BehindBytesMax || named {
		t.Errorf("there is room for %d; the leader goes on sending: %v", question.MaxBytes, named)
	}

	// It asks again also if it has taken something meanwhile that was on its way.
	s.faults.fail(&s.faults.write, nil)
	large.SetBaseOffset(0)
	pass(&replication.Pulled{PulledPartition: protocol.PulledPartition{Partition: tp0, LeaderEpoch: 4, Batches: large}})
	pass(actortest.Messages(append(s.Advance(copyRetry), s.EndTurn()...))...)
	if !named || len(question.Partitions) != 1 || question.Partitions[0].End != 1 {
		t.Errorf("after its pause the leader is told %+v", question.Partitions)
	}
}
