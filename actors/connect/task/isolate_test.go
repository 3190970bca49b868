package task

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// spoiled is numbers, with a bad value in place of 5 in partition 1 for the first three times.
type spoiled struct {
	numbers
	bad      string
	refusals int
}

func (s *spoiled) Poll(ctx context.Context) ([]connect.Record, error) {
	records, err := s.numbers.Poll(ctx)
	for i := range records {
		r := &records[i]
		r.Offset, _ = strconv.ParseInt(r.Value.Value.(string), 10, 64)
		r.Original.Partition = r.Partition
		if r.Partition == 1 && r.Offset == 5 && s.refusals < 3 {
			r.Value.Value = s.bad
		}
	}
	return records, err
}

func (s *spoiled) Refused(r connect.Record, _ error) connect.SourceOffset {
	s.refusals++
	s.next[r.Partition] = int(r.Offset)
	return connect.SourceOffset{Partition: r.SourcePartition, Offset: connect.Position{"next": r.Offset}}
}

func TestARefusedRecordStopsOnlyItsPartitionAndNothingOvertakesIt(t *testing.T) {
	t.Parallel()
	for _, once := range []string{"enabled", "disabled"} {
		for _, bad := range []string{"unwritable", strings.Repeat("x", 5000)} {
			s := spec(t, fake(t, "out"), "producer.override.max.request.size", "1000")
			with(s.Worker, "exactly.once.source.support", once)
			from := &spoiled{numbers: numbers{end: 100, atATime: 50, parts: 3, topic: "out"}, bad: bad}
			s.Plugin = connect.Plugin{Source: func() connect.Source { return from }, ExactlyOnce: true}
			stop := running(t, s)
			testkit.Until(t, "all is committed", from.done)
			if err := stop(); err != nil || from.refusals != 3 {
				t.Fatalf("%d refusals: %v", from.refusals, err)
			}
			for p, got := range values(t, s.Client, "out", 300) {
				if !slices.Equal(got, sequence(100)) {
					t.Errorf("exactly once %s: partition %d has %v", once, p, got)
				}
			}
		}
	}
}
