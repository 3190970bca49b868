package verifier

import "testing"

func TestCountersFindLostAndRepeatedUpdates(t *testing.T) {
	for name, c := range map[string]struct {
		third          Update
		lost, repeated int
	}{
		"exact":             {Update{3, 3}, 0, 0},
		"skipped message":   {Update{4, 3}, 1, 0},
		"lost output":       {Update{4, 4}, 1, 0},
		"lost state":        {Update{3, 1}, 2, 0},
		"replayed messages": {Update{1, 3}, 0, 2},
		"repeated output":   {Update{2, 2}, 0, 1},
		"aborted state":     {Update{3, 4}, 0, 1},
	} {
		var got Counters
		got.Read("other", Update{1, 1})
		for _, u := range []Update{{1, 1}, {2, 2}, c.third, {c.third.Number + 1, c.third.Total + 1}} {
			got.Read("key", u)
		}
		if got.Lost != c.lost || got.Repeated != c.repeated || got.Sum != c.third.Total+2 {
			t.Errorf("%s: %+v, want %d lost and %d repeated", name, got, c.lost, c.repeated)
		}
	}
}

func TestOneOldMessageIsOneRepeatAndNoLoss(t *testing.T) {
	var got Counters
	for _, u := range []Update{{1, 1}, {2, 2}, {1, 3}, {3, 4}} {
		got.Read("key", u)
	}
	if got.Lost != 0 || got.Repeated != 1 {
		t.Errorf("%+v", got)
	}
}

func TestRoundsWaitForTheSlowestKey(t *testing.T) {
	var got Counters
	got.Read("fast", Update{1, 1})
	got.Read("fast", Update{2, 2})
	if n := got.Rounds(2); n != 0 {
		t.Errorf("%d rounds without the second key", n)
	}
	got.Read("slow", Update{1, 1})
	if n := got.Rounds(2); n != 1 {
		t.Errorf("%d rounds, want 1", n)
	}
}
