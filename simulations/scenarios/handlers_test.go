package scenarios

import "testing"

func TestHandlers(t *testing.T) {
	seen := map[string]int{}
	for seed := uint64(1); seed <= 30; seed++ {
		r := failingHandlers(seed, nil)
		if len(r.Violations) > 0 {
			t.Errorf("seed %d: %s: %q", seed, r.Drawn, r.Violations)
		}
		for event, n := range r.Seen {
			seen[event] += n
		}
	}
	for _, event := range []string{
		"handler panics", "handler hangs", "handler is slow", "handler has an oversized result",
		"records dead-lettered", "applications killed", "applications drained", "kills",
	} {
		if seen[event] == 0 {
			t.Errorf("no seed has %q", event)
		}
	}
}
