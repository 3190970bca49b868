package producer

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// afterGap returns a log whose producer 7 has sent the sequences 0 to 9 in epoch 1, and unknown ones after them.
func afterGap() *log {
	l := newLog()
	l.send(7, 1, 0, 5, false)
	l.send(7, 1, 5, 5, false)
	l.SkipGap()
	l.end += 20
	return l
}

func TestAProducerContinuesAfterAGap(t *testing.T) {
	l := afterGap()
	if !l.MayLackFirstBatches(Header{7, 1, 30, 34, false}) {
		t.Error("a batch could overtake those that are in flight before it")
	}
	if v := l.send(7, 1, 30, 5, false); !v.Append() {
		t.Errorf("the first batch after the gap: %+v", v)
	}
	if v := l.send(7, 1, 40, 5, false); v.Code != protocol.OutOfOrderSequence {
		t.Errorf("a second jump: %+v", v)
	}
}

func TestDuplicatesAndOldEpochsAreRecognizedAfterAGap(t *testing.T) {
	l := afterGap()
	if v := l.send(7, 1, 5, 5, false); !v.Duplicate || v.BaseOffset != 5 {
		t.Errorf("a retry: %+v", v)
	}
	if v := l.send(7, 0, 30, 5, false); v.Code != protocol.InvalidProducerEpoch {
		t.Errorf("an old epoch: %+v", v)
	}
}

func TestAWrappedSequenceIsNoDuplicateFromBeforeAGap(t *testing.T) {
	l := afterGap()
	for _, sequence := range []int32{1<<31 - 25, 1<<31 - 20, 1<<31 - 15, 1<<31 - 10, 1<<31 - 5, 0, 5} {
		if v := l.send(7, 1, sequence, 5, false); !v.Append() {
			t.Errorf("sequence %d: %+v", sequence, v)
		}
	}
}

func TestProducersFromBeforeAGapExpire(t *testing.T) {
	l := afterGap()
	for _, remembered := range []bool{true, false} {
		l.Expire(time.Hour.Milliseconds(), time.Minute)
		if v := l.Check(Header{7, 1, 5, 9, false}); v.Duplicate != remembered {
			t.Errorf("remembered is %v, but the verdict is %+v", remembered, v)
		}
	}
}
