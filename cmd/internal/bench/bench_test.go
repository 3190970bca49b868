package bench

import (
	"strings"
	"testing"
	"time"
)

func TestPicturesOfNumbers(t *testing.T) {
	if got := sparkline([]int64{0, 50, 100}); got != "▁▄█" {
		t.Error(got)
	}
	if got := bar(1, 1000) + " " + bar(0, 10) + " " + bar(10, 10); got != "▏  "+strings.Repeat("█", barWidth) {
		t.Error(got)
	}
	m := newMeter(time.Second, time.Second)
	m.note(900*time.Millisecond, time.Second, 10) // due in the warm-up
	for _, ms := range []int{1, 2, 15, 3000} {
		due := 1500 * time.Millisecond
		m.note(due, due+time.Duration(ms)*time.Millisecond, 10)
	}
	r := m.result("produce", "t", &benchFlags{}, 0)
	if r.Records != 4 || r.Bytes != 40 || r.Latency.Max < 2999 || len(r.Histogram) != 12 || r.Histogram[0].Records != 1 || r.Histogram[11].Records != 1 || r.Seconds != 3.5 || len(r.Each) != 3 || r.Each[0] != 3 {
		t.Errorf("%+v", r)
	}
	for ms, want := range map[float64]string{0.123: "0.12 ms", 12.34: "12.3 ms", 345.6: "346 ms", 12_345: "12.35 s"} {
		if got := millisText(ms); got != want {
			t.Errorf("%v: %s", ms, got)
		}
	}
}
