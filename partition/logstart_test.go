package partition

import (
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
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
