package record

import (
	"slices"
	"testing"
)

// Whatever the fast path passes, the general one must accept with the same result, for any value of any byte.
func TestUsualWalkPassesNothingThatTheGeneralOneRejects(t *testing.T) {
	entries := []entry{
		{ts: 1000, value: []byte("no key")},
		{ts: 1001, key: []byte("k")},
		{ts: 1100, key: make([]byte, 70), value: make([]byte, 70)},
		{ts: 1002, key: []byte{}, value: []byte{}},
		{ts: 1003, key: []byte("last"), value: []byte("record")},
	}
	passed := 0
	for first := range entries {
		payload := slices.Clone(build(t, Options{}, entries[first:]).Payload())
		for at, was := range payload {
			for value := range 256 {
				payload[at] = byte(value)
				for _, start := range []walker{
					{base: 1000, window: Window{minTimestamp, maxTimestamp}},
					{base: 1000, window: Window{900, 1050}, keyRequired: true},
					{base: 1000, window: Window{1001, 2000}},
					{base: maxTimestamp - 50, window: Window{0, maxTimestamp}},
				} {
					passed += compareWalks(t, start, payload, int32(len(entries)-first))
				}
			}
			payload[at] = was
		}
	}
	if passed == 0 {
		t.Error("the fast path passed no record")
	}
}

func compareWalks(t *testing.T, general walker, p []byte, count int32) (passed int) {
	t.Helper()
	quick, whole := general, p
	rest := quick.usual(p, count)
	for ; general.index < quick.index; general.index++ {
		var f fields
		body, next, reason := nextRecord(p)
		p = next
		if reason == "" {
			reason = f.read(body)
		}
		if reason == "" {
			reason = general.record(&f, body)
		}
		if reason != "" || general.faulted > 0 {
			t.Fatalf("record %d of %x passed: %s %v", general.index, whole, reason, general.faults)
		}
	}
	if len(rest) != len(p) || quick.max != general.max {
		t.Fatalf("%x: %d bytes left and timestamp %d, want %d and %d", whole, len(rest), quick.max, len(p), general.max)
	}
	return int(quick.index)
}
