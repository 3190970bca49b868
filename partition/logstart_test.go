package partition

import (
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// refuseRetention returns a partition whose checkpoint for retention has failed, and the start that retention wanted.
func refuseRetention(t *testing.T, errno syscall.Errno) (s *stage, wanted int64) {
	t.Helper()
	config := diskConfig()
	config.Delete = true
	config.SegmentBytes = 100
	config.RetentionBytes = 100
	s = newStage(t, config)
	var effects []actortest.Effect
	for range 4 {
		m, _ := s.message(1, producing{})
		now := s.turn(m)
		effects = append(effects, now...)
		effects = append(effects, s.flushAll(now)...)
	}
	wanted = actortest.Take[*saveStart](t, effects).start
	s.turn(&startSaved{start: wanted, err: storage.Refusal(errno)})
	return s, wanted
}

func TestOnlyAFullDiskLetsRetentionSkipTheCheckpoint(t *testing.T) {
	for errno, deletes := range map[syscall.Errno]bool{
		syscall.ENOSPC: true, syscall.EDQUOT: true,
		syscall.EMFILE: false, syscall.ENFILE: false, syscall.ENOMEM: false,
	} {
		s, wanted := refuseRetention(t, errno)
		if start := s.actor.handle.View().LogStartOffset; (start == wanted) != deletes {
			t.Errorf("after %q the log starts at %d, and retention wanted %d", errno, start, wanted)
		}
	}
}

func countSaves(effects []actortest.Effect) (n int) {
	for _, m := range actortest.Messages(effects) {
		if _, ok := m.(*saveStart); ok {
			n++
		}
	}
	return n
}

func TestRetentionPausesAfterItsStartCouldNotBeSaved(t *testing.T) {
	s, _ := refuseRetention(t, syscall.EMFILE)
	save := actortest.Take[*saveStart](t, s.turn(startPauseOver{}))
	if countSaves(s.turn(&startSaved{start: save.start, err: storage.Refusal(syscall.EMFILE)})) > 0 {
		t.Error("it is tried again at once")
	}
}

func TestATieredLogPausesAfterItsStartCouldNotBeSaved(t *testing.T) {
	s := newStage(t, diskConfig())
	m, _ := s.message(1, producing{})
	s.flush(s.turn(m))
	expired := func() []actortest.Effect {
		s.actor.remote = &view.Remote{Known: true, Confirmed: true, Head: &tiering.Head{Start: 1, End: 1}}
		s.actor.heard = 1
		return s.EndTurn()
	}
	save := actortest.Take[*saveStart](t, expired())
	s.turn(&startSaved{start: save.start, err: storage.Refusal(syscall.ENOSPC)})
	if countSaves(expired()) > 0 {
		t.Fatal("it is tried again at once")
	}
	s.actor.remote = nil
	s.turn(startPauseOver{})
	if countSaves(expired()) != 1 {
		t.Error("it is not tried again after the pause")
	}
}

func TestDeleteRecordsWaitsForTheCheckpointThatRetentionSkipped(t *testing.T) {
	s, start := refuseRetention(t, syscall.ENOSPC)
	request := &protocol.DeleteRecords{Head: protocol.Head{ReplyTo: clientPID, ID: 9}, Partition: tp0, Before: start}

	save := actortest.Take[*saveStart](t, s.turn(request))
	failure := &startSaved{start: save.start, err: storage.Refusal(syscall.ENOSPC)}
	if out := actortest.Take[*protocol.RecordsDeleted](t, s.turn(failure)); out.Code != protocol.KafkaStorageError {
		t.Errorf("without a checkpoint: %+v", out)
	}

	save = actortest.Take[*saveStart](t, s.turn(request))
	out := actortest.Take[*protocol.RecordsDeleted](t, s.turn(&startSaved{start: save.start}))
	if out.Failed() || out.LowWatermark != start {
		t.Errorf("with a checkpoint for %d: %+v", start, out)
	}
}

func TestATieredLogKeepsBatchesThatMayBeRetriedUntilTheyAreInASnapshot(t *testing.T) {
	s := newStage(t, diskConfig())
	for sequence := range int32(4) {
		m, _ := s.message(1, producing{pid: 4, sequence: sequence})
		s.flush(s.turn(m))
	}
	k := &s.actor.keeper
	k.remote = &view.Remote{}
	k.snapshotAt = 1
	for _, step := range []struct {
		now  time.Duration
		want int64
	}{{time.Hour, 1}, {time.Hour + retryTimeMax - time.Second, 1}, {time.Hour + retryTimeMax, 3}} {
		k.starts = []startMove{{before: 3, retention: true}}
		if err := k.advance(step.now, 3, storage.Refusal(syscall.ENOSPC)); err != nil {
			t.Fatal(err)
		}
		if start := k.log.StartOffset(); start != step.want {
			t.Errorf("at %v the local log starts at %d, want %d", step.now, start, step.want)
		}
	}
}

// The host, and with it the node's metadata, waits for the log to close.
func TestADroppedPartitionDoesNotWaitForItsSnapshot(t *testing.T) {
	s := newStage(t, diskConfig())
	s.actor.snapshot = &snapshot{offset: 1} // beyond what is flushed, and no flush is under way

	s.turn(dropLog{why: movedAway})
	if s.actor.ending != closed {
		t.Error("the log is still open")
	}
}
