package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
)

// heldStage returns a partition with four records, of which retention.bytes wants to remove three.
func heldStage(t *testing.T) *stage {
	config := diskConfig()
	config.Delete, config.SegmentBytes, config.RetentionBytes = true, 100, 1
	s := newStage(t, config)
	s.actor.tableHolds = HoldRetention(NewTable(), func(protocol.TopicID) HoldPolicy {
		return HoldPolicy{Table: "t", Wait: time.Hour.Milliseconds()}
	})
	for range 4 {
		m, _ := s.message(1, producing{})
		s.flushAll(s.turn(m))
	}
	s.turn(housekeep{retain: true})
	s.Advance(time.Minute)
	if len(s.actor.starts) > 0 || s.actor.heldUpTo != 3 {
		t.Fatalf("the log start moves by %v, and is held up to %d", s.actor.starts, s.actor.heldUpTo)
	}
	return s
}

func TestRetentionWaitsForATable(t *testing.T) {
	for name, c := range map[string]struct {
		end   func(*stage) []actortest.Effect
		start int64
	}{
		"a commit": {func(s *stage) []actortest.Effect {
			s.actor.tableHolds.Learn(protocol.TableOffsets{Topic: tp0.Topic, Table: "t", Offsets: []int64{2}})
			return s.Advance(holdCheck)
		}, 2},
		"the bound": {func(s *stage) []actortest.Effect { return s.Advance(time.Hour) }, 3},
		"a full disk": {func(s *stage) []actortest.Effect {
			s.fillDisk()
			s.tails.MeasureSpace()
			return s.Advance(holdCheck)
		}, 3},
		"DeleteRecords": {func(s *stage) []actortest.Effect {
			head := protocol.Head{ReplyTo: clientPID, ID: 9}
			return s.turn(&protocol.DeleteRecords{Head: head, Partition: tp0, Before: 4})
		}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			s := heldStage(t)
			effects := append(c.end(s), s.turn()...)
			if got := actortest.Take[*saveStart](t, effects).start; got != c.start {
				t.Errorf("the log starts at %d, want %d", got, c.start)
			}
		})
	}
}

func TestARoundOfCompactionKnowsWhatTheTableLacks(t *testing.T) {
	s := newStage(t, compactConfig())
	s.actor.tableHolds = HoldRetention(NewTable(), func(protocol.TopicID) HoldPolicy {
		return HoldPolicy{Table: "t", Wait: 9}
	})
	s.actor.tableHolds.Learn(protocol.TableOffsets{Topic: tp0.Topic, Table: "t", Offsets: []int64{2}})
	begin := &cleaner.BeginRound{Head: protocol.Head{ReplyTo: clientPID, ID: 70}, Partition: tp0}
	held, now := actortest.Take[*cleaner.RoundBegun](t, s.turn(begin)).Held, s.Now().UnixMilli()
	if held(2, now) || !held(3, now) {
		t.Error("the round must keep the tombstones from offset 2 on")
	}
}
