package task

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// hoarder is a source whose system keeps so many bytes.
type hoarder struct {
	lingerer
	bytes atomic.Int64
}

func (h *hoarder) Retained(context.Context) (int64, error) { return h.bytes.Load(), nil }

func TestWhatIsKeptForASourceIsMeasuredAlsoWhileItPauses(t *testing.T) {
	s, h := spec(t, fake(t, "out")), &hoarder{}
	s.Plugin, s.Pause = connect.Plugin{Source: func() connect.Source { return h }}, &Pause{}
	s.Pause.Set(true)
	is := func(want int64) func() bool {
		return func() bool {
			got := s.Counters.Retained.Load()
			return got == nil && want < 0 || got != nil && *got == want
		}
	}
	h.bytes.Store(7)
	stop := running(t, s)
	defer stop()
	testkit.Until(t, "it is measured", is(7))
	if stop(); !is(-1)() {
		t.Error("a task that has ended still tells")
	}
	defer s.measuring(t.Context(), h, time.Millisecond)()
	for _, bytes := range []int64{8, -1, 0} {
		h.bytes.Store(bytes)
		testkit.Until(t, "it is measured again", is(bytes))
	}
}

type panicker struct{ lingerer }

func (*panicker) Retained(context.Context) (int64, error) { panic("at an answer of its system") }

func TestAPanicInMeasuringEndsNoWorker(t *testing.T) {
	s := spec(t, fake(t, "out"))
	s.Counters.Retained.Store(new(int64))
	if s.measure(t.Context(), &panicker{}); s.Counters.Retained.Load() != nil {
		t.Error("what was measured before is still told")
	}
}
