package partition

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// overload sends 40 batches, of which the log's part of the memory takes 32.
func overload(t *testing.T) (s *stage, effects []actortest.Effect, last *releases) {
	config := diskConfig()
	config.SegmentBytes = 1 << 30
	s = newStage(t, config)
	var msgs []any
	for id := range uint64(40) {
		m, released := s.message(id, producing{value: strings.Repeat("v", 1<<19)})
		msgs, last = append(msgs, m), released
	}
	effects = s.turn(msgs...)
	if end := s.actor.log.EndOffset(); end != 32 || last.n.Load() != 0 || len(answers(effects)) > 0 {
		t.Fatalf("%d batches were appended, with the responses %+v", end, answers(effects))
	}
	return s, effects, last
}

func TestBatchesWaitInOrderWhileMemoryIsFull(t *testing.T) {
	s, effects, _ := overload(t)
	wait := actortest.Take[*awaitMemory](t, effects)
	if wait.tail.HasRoom(0) {
		t.Error("the flusher would respond at once")
	}
	effects = s.flush(effects)
	got := append(answers(effects), answers(s.flushAll(effects))...)
	for i, response := range got {
		if response.ID != uint64(i) || response.BaseOffset != int64(i) {
			t.Errorf("response %d is %+v", i, response)
		}
	}
	if len(got) != 40 {
		t.Errorf("%d responses", len(got))
	}
}

func TestCleanStopAppendsTheWaitingBatches(t *testing.T) {
	s, _, _ := overload(t)
	s.turn(closeLog{why: stopping})
	if end := s.actor.log.EndOffset(); end != 40 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestStoppedReplicaRefusesTheWaitingBatches(t *testing.T) {
	s, _, last := overload(t)
	if got := answers(s.Deliver(actors.Stopping{})); len(got) != 40 || last.n.Load() != 1 {
		t.Errorf("%d responses; the last buffer was released %d times", len(got), last.n.Load())
	}
}

func TestDurabilityOSAcknowledgesFromThePageCache(t *testing.T) {
	s := newStage(t, durabilities["os"]())
	m, _ := s.message(1, producing{})
	m.Acks = 1
	effects := s.bareTurn(m)
	if len(answers(effects)) > 0 || s.actor.handle.View().HighWatermark > 0 {
		t.Fatal("a record counts that a kill would lose")
	}
	write := actortest.Take[*writeTail](t, effects)
	write.task.Run()
	if got := answers(s.bareTurn(write)); len(got) != 1 || got[0].Failed() || s.faults.syncs.Load() > 0 {
		t.Errorf("responses %+v after %d syncs", got, s.faults.syncs.Load())
	}
}

// Another process fills the disk between the measurement and the write.
func TestSuddenlyFullDisk(t *testing.T) {
	for name, config := range durabilities {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, config())
			produce := func(sequence int32) protocol.Produced {
				m, _ := s.message(1, producing{pid: 9, sequence: sequence})
				effects := s.turn(m)
				got := append(answers(effects), answers(s.flushAll(effects))...)
				if len(got) != 1 {
					t.Fatalf("responses %+v", got)
				}
				return got[0]
			}
			s.faults.fail(&s.faults.write, errDiskFull)
			if got := produce(0); got.Code != protocol.RequestTimedOut || !strings.Contains(got.Reason, "no space") {
				t.Errorf("the batch in the tail: %+v", got)
			}
			if got := produce(1); got.Code != protocol.KafkaStorageError {
				t.Errorf("the next batch: %+v", got)
			}
			s.faults.fail(&s.faults.write, nil)
			s.flushAll(append(s.Advance(2*time.Second), s.turn()...))
			for sequence := range int32(2) {
				if got := produce(sequence); got.Failed() || got.BaseOffset != int64(sequence) {
					t.Errorf("the retry of batch %d: %+v", sequence, got)
				}
			}
		})
	}
}
