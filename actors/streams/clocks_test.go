package streams

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// ringing is an application with a timer of 10 ms, and when that has rung.
func ringing(clock Clock) (*Driver, *[]int64) {
	b, rings := New("app"), new([]int64)
	Process(From(b, numbers2), "clock", func(c *Context, _ func(Record[string, int64])) func(Record[string, int64]) error {
		c.Every(10*time.Millisecond, clock, func(now time.Time) error { *rings = append(*rings, now.UnixMilli()); return nil })
		return func(Record[string, int64]) error { return nil }
	})
	return NewDriver(b), rings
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
