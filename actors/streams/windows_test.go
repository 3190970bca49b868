package streams

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// event is a record of a property test: small numbers, so that much falls together.
type event struct {
	key  string
	time int64
}

func events(t *rapid.T, label string) []event {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) event {
		return event{rapid.SampledFrom([]string{"a", "b", "aa"}).Draw(t, "key"), rapid.Int64Range(0, 60).Draw(t, "time")}
	}), 0, 40).Draw(t, label)
}

var in = Topic[string, int64]{Name: "in"}

// counted is what a count by windows says at the end: the last that it said of each window.
func counted(b *Builder, w Windows, all []event) map[Windowed[string]]int64 {
	out := Topic[Windowed[string], int64]{Name: "out"}
	To(Updates(Count(In(GroupByKey(From(b, in)), w), "counts")), out)
	d := onePartition(b)
	for _, e := range all {
		PipeRecord(d, in, Record[string, int64]{Key: e.key, Timestamp: e.time})
	}
	got := map[Windowed[string]]int64{}
	for _, r := range Read(d, out) {
		if got[r.Key] = r.Value; r.NoValue {
			delete(got, r.Key)
		}
	}
	return got
}

func check(t *rapid.T, got, want map[Windowed[string]]int64) {
	if !maps.Equal(got, want) {
		t.Fatalf("got  %v\nwant %v", got, want)
	}
}

func TestTimeWindowsHaveWhatCameInTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size, grace := rapid.Int64Range(1, 20).Draw(t, "size"), rapid.Int64Range(0, 30).Draw(t, "grace")
		every := rapid.Int64Range(1, size).Draw(t, "every")
		all, want, now := events(t, "events"), map[Windowed[string]]int64{}, int64(0)
		for _, e := range all {
			now = max(now, e.time)
			for start := int64(0); start <= e.time; start += every {
				if end := start + size; e.time < end && end > now-grace {
					want[Windowed[string]{e.key, start, end}]++
				}
			}
		}
		check(t, counted(NewBuilder("app"), Hopping(millis(size), millis(every)).Grace(millis(grace)), all), want)
	})
}

// TestSlidingWindowsAreAllSetsOfNeighbours: one for each set of records that a window of the size can have, but for those that would begin before 1970.
func TestSlidingWindowsAreAllSetsOfNeighbours(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size, all, want := rapid.Int64Range(1, 20).Draw(t, "size"), events(t, "events"), map[Windowed[string]]int64{}
		for _, e := range all {
			for _, start := range []int64{max(0, e.time-size), e.time + 1} {
				n := int64(0)
				for _, other := range all {
					if other.key == e.key && other.time >= start && other.time <= start+size {
						n++
					}
				}
				if n > 0 {
					want[Windowed[string]{e.key, start, start + size}] = n
				}
			}
		}
		check(t, counted(NewBuilder("app"), Sliding(millis(size)).Grace(time.Hour), all), want)
	})
}

func TestSessionsEndWhereNothingFollows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		gap, all, want := rapid.Int64Range(0, 10).Draw(t, "gap"), events(t, "events"), map[Windowed[string]]int64{}
		inOrder := slices.SortedFunc(slices.Values(all), func(a, b event) int { return int(a.time - b.time) })
		open := map[string]Windowed[string]{}
		for _, e := range inOrder {
			s, ok := open[e.key]
			if !ok || e.time > s.End+gap {
				s = Windowed[string]{e.key, e.time, e.time}
			}
			n := want[s]
			delete(want, s)
			s.End = e.time
			want[s], open[e.key] = n+1, s
		}
		check(t, counted(NewBuilder("app"), Session(millis(gap)).Grace(time.Hour), all), want)
	})
}

// TestSuppressedWindowsAreToldOnce and with everything that came in time.
func TestSuppressedWindowsAreToldOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := rapid.SampledFrom([]Windows{Tumbling(10 * time.Millisecond), Sliding(7 * time.Millisecond), Session(5 * time.Millisecond)}).Draw(t, "windows").
			Grace(millis(rapid.Int64Range(0, 20).Draw(t, "grace")))
		all := append(events(t, "events"), event{"end", 1000})
		want := counted(NewBuilder("app"), w, all)
		b, out := NewBuilder("app"), Topic[Windowed[string], int64]{Name: "final"}
		To(Updates(UntilWindowCloses(Count(In(GroupByKey(From(b, in)), w), "n"), "final")), out)
		d := onePartition(b)
		for _, e := range all {
			PipeRecord(d, in, Record[string, int64]{Key: e.key, Timestamp: e.time})
		}
		got := map[Windowed[string]]int64{}
		for _, r := range Read(d, out) {
			if _, twice := got[r.Key]; twice || r.NoValue {
				t.Fatalf("%v was told twice, or deleted", r.Key)
			}
			got[r.Key] = r.Value
		}
		maps.DeleteFunc(want, func(k Windowed[string], _ int64) bool { return k.Key == "end" })
		check(t, got, want)
	})
}
