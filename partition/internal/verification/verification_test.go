package verification

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

var tx = Transaction{ID: "tx", ProducerID: 7, Epoch: 3, Version: 2}

func coordinators() *Coordinators {
	return &Coordinators{
		Find: func(id string) (actors.PID, protocol.Code) {
			if id == "lost" {
				return actors.PID{}, protocol.CoordinatorNotAvailable
			}
			return actors.NewPID("n", "coordinator"), protocol.None
		},
		Backoff: 20 * time.Millisecond, BackoffMax: 100 * time.Millisecond,
	}
}

// What waits is bounded in number and in bytes, and makes room when it goes.
func TestWhatWaitsIsBounded(t *testing.T) {
	var s Questions[int]
	for i := range HeldMax {
		if s.Full(1) {
			t.Fatalf("full after %d", i)
		}
		s.Hold(protocol.ProducerID(i%10), i, 1)
	}
	if !s.Full(0) {
		t.Error("more than HeldMax")
	}
	if first := s.LetGo(s.About(3)); first != 3 || s.Full(1) || !s.Full(HeldBytesMax) {
		t.Errorf("%d went first; full %v", first, s.Full(1))
	}
	next := 0
	s.EndAll(func(i int) {
		if i%10 < next%10 {
			t.Errorf("%d after %d", i, next)
		}
		next = i
	})
	if s.About(4) != nil || s.Full(HeldBytesMax) {
		t.Error("something is left")
	}
}

// An answer counts for the question it is for, once.
func TestAnswerFindsItsQuestion(t *testing.T) {
	var s Questions[string]
	q, first := s.Hold(7, "batch", 10)
	if again, more := s.Hold(7, "next", 10); !first || more || again != q {
		t.Fatal("two questions about one producer")
	}
	q.Ask(tx, 1, time.Second)
	r, fault := q.Request(coordinators(), nil, time.Second, 5*time.Second)
	if fault.Failed() || r.Patience != 4*time.Second || !r.Message.ByLeader || r.Message.VerifyOnly || r.Message.ProducerEpoch != 3 {
		t.Errorf("%+v %+v", r, fault)
	}
	s.Sent(7, 100)
	if s.Idle(q) {
		t.Error("idle with a request under way")
	}
	if other, _ := s.Answered(&protocol.PartitionsAdded{Answer: protocol.Answer{ID: 99}}); other != nil {
		t.Error("an answer to another question is taken")
	}
	answer := &protocol.PartitionsAdded{Answer: protocol.Answer{ID: 100}, Codes: []protocol.Code{protocol.ConcurrentTransactions}}
	got, fault := s.Answered(answer)
	if got != q || fault.Code != protocol.ConcurrentTransactions || !s.Idle(q) {
		t.Errorf("%v %+v", got == q, fault)
	}
	if got, _ := s.Answered(answer); got != nil {
		t.Error("an answer is taken twice")
	}
}

// A coordinator is asked again only for partitions that it is to add, and only for a short time.
func TestAskedAgainForAShortTime(t *testing.T) {
	c := coordinators()
	for version, want := range map[int16]time.Duration{1: 0, 2: 80 * time.Millisecond} {
		q := &Question[int]{}
		of := tx
		of.Version = version
		q.Ask(of, 0, time.Second)
		last := time.Duration(0)
		for now := time.Duration(0); now < time.Second; now += 10 * time.Millisecond {
			if q.Again(c, protocol.ConcurrentTransactions, time.Second+now) {
				last = now
			}
			if q.Again(c, protocol.InvalidTxnState, time.Second+now) {
				t.Fatal("asked again after a final refusal")
			}
		}
		if last != want {
			t.Errorf("version %d: asked again until %v, want %v", version, last, want)
		}
	}
}

// Who cannot be asked about is refused with the reason, and answers are waited for at least patienceMin and at most patienceMax.
func TestRequest(t *testing.T) {
	for id, want := range map[string]protocol.Code{"": protocol.InvalidTxnState, "lost": protocol.CoordinatorNotAvailable, "tx": protocol.None} {
		q := &Question[int]{}
		q.Ask(Transaction{ID: id, Version: 1}, 0, 0)
		for deadline, patience := range map[time.Duration]time.Duration{0: patienceMin, time.Hour: patienceMax} {
			r, fault := q.Request(coordinators(), nil, time.Minute, deadline)
			if fault.Code != want || want == protocol.None && (r.Patience != patience || !r.Message.VerifyOnly) {
				t.Errorf("%q until %v: %+v %+v", id, deadline, r, fault)
			}
		}
	}
}
