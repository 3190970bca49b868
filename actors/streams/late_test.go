package streams

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// What comes late for some of its windows or partners and not for others may count or not, as with Kafka Streams. These tests hold operators between what must and what must not be.

// arrival is a record, and the highest time there was when it had come.
type arrival struct {
	line
	right bool
	now   int64
}

// TestSlidingWindowsHaveWhatCameInTime, and nothing twice, or from outside of them; closed ones do not change. A record that is late for the window that ends with it, and not
// for all, leaves the windows of its key in doubt: see the package doc.
func TestSlidingWindowsHaveWhatCameInTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		unit := units.Draw(t, "unit")
		size, grace := unit*rapid.Int64Range(1, 12).Draw(t, "size"), unit*rapid.Int64Range(0, 12).Draw(t, "grace")
		var all []arrival
		told, doubtful, now := map[Windowed[string]]string{}, map[string]bool{}, int64(0)
		play(t, ofWindows(folded(t, In(GroupByKey(either(NewBuilder("app"))), Sliding(millis(size)).Grace(millis(grace))))), unit, func(_ bool, r line, got []line) {
			if r.whole() {
				now = max(now, r.time)
				all = append(all, arrival{line: r, now: now})
				doubtful[r.key] = doubtful[r.key] || r.time+grace < now && r.time+size+grace >= now
			}
			for _, o := range got {
				var w Windowed[string]
				if _, err := fmt.Sscanf(o.key, "{%s %d %d}", &w.Key, &w.Start, &w.End); err != nil || w.End != w.Start+size || w.End+grace < now {
					t.Fatalf("at %d it tells of %s: %v", now, o.key, err)
				}
				told[w] = o.value
			}
			if start := max(0, r.time-size); r.whole() && r.time+grace >= now && told[Windowed[string]{r.key, start, start + size}] == "" {
				t.Fatalf("no window ends with %v", r)
			}
			for w, has := range told {
				for _, a := range all {
					inside, n := a.key == w.Key && a.time >= w.Start && a.time <= w.End, strings.Count(has, a.value)
					if !doubtful[w.Key] && (n == 1) != (inside && a.time+grace >= a.now) || n > 1 {
						t.Fatalf("window %v has %s, and %v came at %d", w, has, a.line, a.now)
					}
				}
			}
		})
	})
}

// TestStreamJoinsHaveThePairsThatCameInTime, each once and as new as its newer record. Nobody is told alone while a partner can come in time, or after one has.
func TestStreamJoinsHaveThePairsThatCameInTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		unit, b := units.Draw(t, "unit"), NewBuilder("app")
		span := func(label string) int64 { return unit * rapid.Int64Range(0, 12).Draw(t, label) }
		before, after, grace := span("before"), span("after"), span("grace")
		x, y, w := From(b, lefts), From(b, rights), Within(0).Between(millis(before), millis(after)).Grace(millis(grace))
		kind := rapid.IntRange(0, 2).Draw(t, "sides that are told alone")
		s := joinStreams(x, y, w, "j", kind > 0, kind > 1, show)
		var all []arrival
		now, told := int64(0), map[string]bool{}
		play(t, s, unit, func(right bool, r line, got []line) {
			if r.key != "-" || kind > 0 { // a record that is dropped still advances the stream time
				now = max(now, r.time)
			}
			if !r.whole() {
				return
			}
			may := map[line]bool{} // true: must
			for _, a := range all {
				l, rr := a.line, r
				if !right {
					l, rr = rr, l
				}
				if a.right != right && a.key == r.key && rr.time >= l.time-before && rr.time <= l.time+after {
					// A window that reaches to one side only is kept for a millisecond too few, as with Kafka Streams.
					may[line{r.key, l.value + rr.value, max(l.time, rr.time)}] = r.time+grace >= now && (a.time > now-before-after-grace || a.time == now)
				}
			}
			all = append(all, arrival{r, right, now})
			for _, a := range all {
				if !a.right && kind > 0 && a.time+after+grace < now && !told[a.value] {
					may[line{a.key, a.value + "-", a.time}] = false
				} else if a.right && kind > 1 && a.time+before+grace < now && !told[a.value] {
					may[line{a.key, "-" + a.value, a.time}] = false
				}
			}
			for _, o := range got {
				if _, ok := may[o]; !ok {
					t.Fatalf("of %v at %d it made %v", r, now, got)
				}
				delete(may, o)
				for _, value := range strings.SplitAfter(strings.Trim(o.value, "-"), ")") {
					told[value] = true
				}
			}
			for pair, must := range may {
				if must {
					t.Fatalf("of %v at %d it made %v, and not %v", r, now, got, pair)
				}
			}
		})
	})
}
