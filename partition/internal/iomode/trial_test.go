package iomode

import (
	"testing"
	"time"
)

func TestTrialKeepsDirectUnlessBufferedIsClearlyFaster(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		direct, buffered time.Duration // of one commit
		stall, pause     time.Duration // of the first commit; after each direct one
		wantDirect       bool
	}{
		"direct is faster":    {direct: 5 * ms, buffered: 10 * ms, wantDirect: true},
		"nearly equal":        {direct: 11 * ms, buffered: 10 * ms, wantDirect: true},
		"buffered is faster":  {direct: 16 * ms, buffered: 10 * ms},
		"one stall":           {direct: 10 * ms, buffered: 10 * ms, stall: time.Minute, wantDirect: true},
		"the producer pauses": {direct: 10 * ms, buffered: 10 * ms, pause: time.Second, wantDirect: true},
	} {
		trial, now, stall := NewTrial(8<<20), time.Duration(0), c.stall
		for !trial.Done() {
			took, pause := c.buffered, time.Duration(0)
			if trial.Direct() {
				took, pause = c.direct+stall, c.pause
			}
			trial.Committed(now+took, took, 1<<20)
			now, stall = now+took+pause, 0
		}
		if direct, buffered := trial.Rates(); trial.Direct() != c.wantDirect {
			t.Errorf("%s: direct is %v at %.0f against %.0f bytes/s", name, trial.Direct(), direct, buffered)
		}
	}
}

func TestConcurrentCommitsShareTheirTime(t *testing.T) {
	trial := NewTrial(4000)
	for now := time.Second; !trial.Done(); now += time.Second {
		for range 4 {
			trial.Committed(now, time.Second, 1000)
		}
	}
	if direct, buffered := trial.Rates(); direct != 4000 || buffered != 4000 {
		t.Errorf("four commits of 1,000 bytes per second make %v and %v bytes/s", direct, buffered)
	}
}
