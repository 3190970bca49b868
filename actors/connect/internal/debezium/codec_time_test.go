package debezium

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestTimesAreThoseOfGo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := time.UnixMicro(rapid.Int64Range(-62135596800_000000, 253402300799_999999).Draw(t, "micros")).UTC()
		offset := rapid.IntRange(-15*60, 15*60).Draw(t, "minutes")
		text := at.In(time.FixedZone("", offset*60)).Format("15:04:05.999999-07:00")
		if got, err := parseTimestamp(at.Format("2006-01-02 15:04:05.999999")); err != nil || got != at.UnixMicro() {
			t.Fatalf("%v: %d, %v", at, got, err)
		}
		if got, err := parseClock(text); err != nil || got != floorMod(at.UnixMicro(), MicrosPerDay) {
			t.Fatalf("%s: %d, %v", text, got, err)
		}
	})
}

func floorMod(a, b int64) int64 { return (a%b + b) % b }
