package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

func TestARefusedFlushIsShownUntilOneSucceeds(t *testing.T) {
	s := newStage(t, diskConfig())
	m, _ := s.message(1, producing{})
	s.turn(&flushed{task: actortest.Take[*flush](t, s.turn(m)).task, err: storage.ErrRefused})
	m, _ = s.message(1, producing{})
	effects, h := s.turn(m), s.actor.handle
	if h.WriteRefusal(0) == nil {
		t.Fatal("an append hides the refused flush")
	}
	if h.WriteRefusal(view.OfHandle(h).Refusal.Load().At+view.RefusalShown) != nil {
		t.Error("the refusal does not expire")
	}
	s.flush(append(append(effects, s.Advance(flushRetry)...), s.EndTurn()...))
	if err := h.WriteRefusal(0); err != nil {
		t.Errorf("after a flush: %v", err)
	}
}
