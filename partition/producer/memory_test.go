package producer

import "testing"

func TestACatchUpLeavesNoMemoryBehind(t *testing.T) {
	s := NewState(Config{})
	for i := range int32(10_000) {
		s.Apply(Header{ProducerID: 1, BaseSequence: i, LastSequence: i}, int64(i), int64(i), 0)
	}
	s.Commit()
	if kept := cap(s.undo); kept > undoKept {
		t.Errorf("room for %d changes is kept", kept)
	}
}
