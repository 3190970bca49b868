package replica

import (
	"testing"
	"time"
)

// Whatever the pieces, what goes in a long time is what the rate allows, and one second more at the beginning and one piece at the end.
func TestPaceIsKept(t *testing.T) {
	const rate, span = 1_000_000, time.Minute
	for _, piece := range []int{1, 10_000, 1 << 20, 5_000_000} {
		var p Pace
		went, began := 0, time.Hour
		for now := began; now < began+span; now += 10 * time.Millisecond {
			for !p.Exceeded(now, rate) {
				p.Count(now, rate, piece)
				if went += piece; piece == 1 {
					p.Count(now, rate, 9_999)
					went += 9_999
				}
			}
		}
		if least, most := int(span.Seconds()-1)*rate, int(span.Seconds()+1)*rate+max(piece, 10_000); went < least || went > most {
			t.Errorf("in pieces of %d: %d went in %v, want %d to %d", piece, went, span, least, most)
		}
	}
}

// A rate that is raised counts at once, also after much that went too much; nothing goes at a rate of 0.
func TestPaceFollowsTheRate(t *testing.T) {
	var p Pace
	now := time.Hour
	p.Count(now, 1000, 1<<30)
	if now += 9 * time.Second; !p.Exceeded(now, 1000) {
		t.Error("after 9 seconds a gigabyte is forgotten")
	}
	if now += 2 * time.Second; p.Exceeded(now, 1000) {
		t.Error("after 11 seconds it is not")
	}
	if now += time.Hour; !p.Exceeded(now, 0) {
		t.Error("at a rate of 0 something goes")
	}
	if now += time.Millisecond; p.Exceeded(now, 1<<40) {
		t.Error("a rate that was raised does not count")
	}
}
