package streams

import (
	"errors"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// TestASuppressionFailsWhenMoreWindowsAreOpenThanItsBound, and no sooner, whichever of them an earlier task has left to it. Sessions also go without being told.
func TestASuppressionFailsWhenMoreWindowsAreOpenThanItsBound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, free, bound := NewBuilder("app"), NewBuilder("app"), rapid.IntRange(0, 6).Draw(t, "bound")
		w := rapid.SampledFrom([]Windows{Tumbling(10 * time.Millisecond), Session(5 * time.Millisecond)}).Draw(t, "windows").Grace(10 * time.Millisecond)
		UntilWindowCloses(Count(In(GroupByKey(From(b, lefts)), w), "n"), "bound", FailBeyond(bound))
		UntilWindowCloses(Count(In(GroupByKey(From(free, lefts)), w), "n"), "free")
		l, model := lifeOf(t, b), lifeOf(t, free)
		for _, e := range events(t, "events") {
			in := &Input{Topic: lefts.Name, Timestamp: e.time, Key: []byte(e.key), Value: []byte{}}
			model.step(in)
			open := 0
			for range model.task.Stores()["free"+suppressed].Scan([]byte{heldKey}, []byte{heldKey + 1}) {
				open++
			}
			if _, err := l.task.Step(0, in); errors.Is(err, ErrSuppressionFull) != (open > bound) {
				t.Fatalf("with %d open windows: %v", open, err)
			} else if err != nil {
				return
			}
			if rapid.Bool().Draw(t, "restart") {
				l.commit()
				l.begin()
			}
		}
	})
}

func lifeOf(t *rapid.T, b *Builder) *life {
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	l := &life{t: t, part: topology.Parts[0], log: map[string][]state.Change{}}
	l.begin()
	return l
}

func TestBoundsThatMakeNoSenseAreRefused(t *testing.T) {
	for says, bound := range map[string][]Bound{"before they close": {TellEarlyBeyond(1)}, "must not be negative": {FailBeyond(-1)}, "one key limit": {FailBeyond(1), FailBeyond(2)}} {
		b := NewBuilder("app")
		UntilWindowCloses(Count(In(GroupByKey(From(b, lefts)), Tumbling(time.Second)), "n"), "final", bound...)
		if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v", bound, err)
		}
	}
}
