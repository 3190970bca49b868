package instance

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
)

// TestALaneKeepsItsOrderInMemoryThatItHadBefore, however much is read and processed at a time.
func TestALaneKeepsItsOrderInMemoryThatItHadBefore(t *testing.T) {
	l, processed := &lane{}, int64(0)
	q := queue{lanes: map[partition]*lane{{"a", 0}: l}}
	for round := range 200 {
		l.grow(round % 7)
		for range round % 7 {
			l.records = append(l.records, streams.Input{Offset: l.next})
			l.next++
		}
		for range min(round*3%8, len(l.records)) {
			if in := q.pop(time.Time{}); in.Offset != processed {
				t.Fatalf("record %d came in place of %d", in.Offset, processed)
			}
			processed++
		}
	}
	if cap(l.memory) > 50 {
		t.Errorf("it has room for %d records", cap(l.memory))
	}
}
