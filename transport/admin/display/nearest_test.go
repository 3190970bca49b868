package display

import "testing"

func TestNearestIsAWordThatMayBeMeant(t *testing.T) {
	words := []string{"tls", "topic", "timeout", "key", "value"}
	for typed, want := range map[string]string{"tpoic": "topic", "k": "key", "time": "timeout", "tsl": "", "yes": "", "valeu": "value", "zz": "", "": ""} {
		if got := Nearest(typed, words); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
