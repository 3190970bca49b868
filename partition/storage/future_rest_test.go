package storage

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/record"
)

// copyAll returns a copy in target that has all that the log has now.
func (x *fixture) copyAll(target *memFS) *Future {
	x.t.Helper()
	future := NewFuture(target, x.l.tp)
	extended, err := future.Extend(x.l.View(), 1<<30)
	if err != nil || extended.Lag != 0 {
		x.t.Fatalf("the copy lacks %d offsets: %v", extended.Lag, err)
	}
	return future
}

// compactOldest replaces the oldest rolled segment, if there is one, by its last batch. The next flush installs it.
func (x *fixture) compactOldest() {
	x.t.Helper()
	x.flush()
	if len(x.l.rolled) == 0 {
		return
	}
	base, next := x.l.rolled[0].base, x.l.rolled[0].next
	x.model = slices.DeleteFunc(x.model, func(b record.Batch) bool { return b.NextOffset() < next })
	rewrite, err := x.l.View().Rewrite(base, next)
	mustSucceed(x.t, err)
	mustSucceed(x.t, rewrite.Append(x.model[0]))
	replacement, err := rewrite.Finish(nil)
	mustSucceed(x.t, err)
	mustSucceed(x.t, x.l.Replace(replacement))
}

// change appends, rolls, compacts or deletes a segment, as a log in use does.
func (x *fixture) change(r *rand.Rand) {
	x.t.Helper()
	switch r.IntN(6) {
	case 0:
		mustSucceed(x.t, x.l.Roll())
	case 1:
		x.compactOldest()
	case 2:
		x.flush()
		if len(x.l.rolled) > 1 {
			start := x.l.rolled[1].base
			mustSucceed(x.t, x.l.AdvanceStart(start))
			x.model = slices.DeleteFunc(x.model, func(b record.Batch) bool { return b.NextOffset() <= start })
		}
	default:
		x.mustAppend(1 + r.IntN(900))
	}
}

func TestLogMovesWithWhatChangedAfterTheLastPiece(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		x, target := newFixture(t), newMemFS()
		if seed%2 == 0 {
			x = newTailed(t).fixture
		}
		for range r.IntN(10) {
			x.change(r)
		}
		x.flush()
		future := x.copyAll(target)
		for range 1 + r.IntN(6) {
			x.change(r)
		}
		mustSucceed(t, x.l.Close(true))
		if err := errors.Join(future.Complete(x.l), future.TakeOver(x.l)); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		x.reopen(testOptions(target))
		sameBatches(t, readLog(t, x.l.View(), 1<<20), x.model)
	}
}

// A full disk can keep a log from installing a compacted segment when it closes. Its files are then the old segment's.
func TestMoveStartsAgainIfACompactedSegmentIsNotInstalled(t *testing.T) {
	x := newFixture(t)
	x.mustAppend(900, 900, 900, 900)
	future := x.copyAll(newMemFS())
	x.compactOldest()
	mustSucceed(t, x.l.Close(false))
	if err := future.Complete(x.l); !errors.Is(err, ErrStale) {
		t.Errorf("Complete returned %v, want ErrStale", err)
	}
}

func TestIncompleteCopyDoesNotTakeOver(t *testing.T) {
	x := newFixture(t)
	x.mustAppend(100)
	future := x.copyAll(newMemFS())
	x.mustAppend(100)
	mustSucceed(t, x.l.Close(true))
	file, err := x.fs.Open(x.l.active.path(logSuffix), true)
	mustSucceed(t, err)
	mustSucceed(t, file.Truncate(x.l.active.size-1))
	mustSucceed(t, file.Close())
	mustSucceed(t, future.Complete(x.l))
	if err := future.TakeOver(x.l); err == nil || !strings.Contains(err.Error(), "the copy of") || future.Begun() {
		t.Errorf("TakeOver returned %v, and has begun: %v", err, future.Begun())
	}
}
