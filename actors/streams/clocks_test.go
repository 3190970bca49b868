package streams

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"
)

// ringing is an application with a timer of 10 ms, and when that has rung.
func ringing(clock Clock) (*Driver, *[]int64) {
	b, rings := NewBuilder("app"), new([]int64)
	Process(From(b, numbers2), "clock", func(c *Context, _ func(Record[string, int64])) func(Record[string, int64]) error {
		c.Every(10*time.Millisecond, clock, func(now time.Time) error { *rings = append(*rings, now.UnixMilli()); return nil })
		return func(Record[string, int64]) error { return nil }
	})
	return onePartition(b), rings
}

func TestStreamTimeStandsWithoutRecords(t *testing.T) {
	d, rings := ringing(StreamTime)
	for _, at := range []int64{5, 9, 12, 11, 45, 47, 50} {
		PipeRecord(d, numbers2, Record[string, int64]{Timestamp: at})
		d.Advance(time.Hour)
	}
	if want := []int64{5, 12, 45, 50}; !slices.Equal(*rings, want) {
		t.Errorf("it rang at %v, not %v", *rings, want)
	}
}

func TestARecordThatCannotBeReadMovesNoTime(t *testing.T) {
	d, rings := ringing(StreamTime)
	if e, _ := errors.AsType[*RecordError](d.Step(Input{Topic: numbers2.Name, Timestamp: 1000, Value: []byte("no number")})); e == nil || !e.Unread {
		t.Fatalf("it is %v", e)
	}
	PipeRecord(d, numbers2, Record[string, int64]{Timestamp: 5})
	if want := []int64{5}; !slices.Equal(*rings, want) {
		t.Errorf("it rang at %v, not %v", *rings, want)
	}
}

// TestATimerRingsOnceForAJumpAhead of the time of the day, and after one back when that has come to where it was. Source: PunctuationSchedule.next.
func TestATimerRingsOnceForAJumpAhead(t *testing.T) {
	d, rings := ringing(WallClock)
	start, hour := d.Now().UnixMilli(), time.Hour.Milliseconds()
	for _, ms := range []int64{hour + 5, 5, -hour, 20, hour - 20, 10} {
		d.Advance(millis(ms))
	}
	if want := []int64{start + hour + 5, start + hour + 10, start + hour + 20}; !slices.Equal(*rings, want) {
		t.Errorf("it rang at %v, not %v", *rings, want)
	}
}

// TestARecordOfTheFarFutureClosesAllWindows, as with Kafka Streams: what follows it is dropped, and counted. One whose time is none cannot be read, and closes nothing.
func TestARecordOfTheFarFutureClosesAllWindows(t *testing.T) {
	for name, w := range map[string]Windows{"tumbling": Tumbling(time.Second), "hopping": Hopping(2*time.Second, time.Second), "sliding": Sliding(time.Second), "session": Session(time.Second)} {
		b := NewBuilder("app")
		To(MapValues(Map(Updates(Count(In(GroupByKey(From(b, words)), w.Grace(time.Hour)), "n")), func(k Windowed[string], n int64) (string, int64) { return k.Key, n }),
			func(int64) string { return "counted" }), results)
		d := onePartition(b)
		step := func(key string, at int64) error {
			return d.Step(Input{Topic: words.Name, Key: []byte(key), Value: []byte{}, Timestamp: at})
		}
		for _, at := range []int64{-1, timestampMax + 1, math.MaxInt64} {
			if e, _ := errors.AsType[*RecordError](step("never", at)); e == nil || !e.Unread {
				t.Fatalf("%s: a record at %d is %v", name, at, e)
			}
		}
		if err := errors.Join(step("before", 0), step("ahead", timestampMax), step("after", 0)); err != nil {
			t.Fatal(name, err)
		}
		if expect(t, slices.Compact(texts(d, results)), "before=counted", "ahead=counted"); d.tasks[0].Dropped() != 1 {
			t.Errorf("%s: %d records were dropped", name, d.tasks[0].Dropped())
		}
	}
}
