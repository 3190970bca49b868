package txn

import "testing"

func TestDecisionsOfOneEpochHaveRisingTimes(t *testing.T) {
	for name, c := range map[string]struct {
		now, previous int64
		version       int16
		want          int64
	}{
		"later":                       {1000, 900, 0, 1000},
		"same millisecond":            {1000, 1000, 0, 1001},
		"clock went back":             {900, 1000, 1, 1001},
		"the epoch tells them apart":  {1000, 1000, tv2, 1000},
		"clock was far in the future": {1000, 1001 + clockStepMax, 0, 1000},
	} {
		if got := decisionTime(c.now, c.previous, c.version); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
