package task

import (
	"context"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// forgetful loses its unflushed records at the third Put.
type forgetful struct {
	*table
	puts *int
}

func (s forgetful) Put(ctx context.Context, records []connect.Record) error {
	*s.puts++
	if *s.puts != 3 {
		return s.table.Put(ctx, records)
	}
	s.Stop()
	return connect.ErrRedeliver
}

func (s forgetful) Flush(ctx context.Context) (map[connect.Partition]int64, error) {
	if *s.puts <= 3 {
		return map[connect.Partition]int64{}, nil
	}
	return s.table.Flush(ctx)
}

func TestRecordsThatASinkLostAreDeliveredAgain(t *testing.T) {
	t.Parallel()
	client, to := fake(t, "in"), forgetful{newTable(), new(int)}
	fill(t, client, "in", 0, 30)
	s := spec(t, client, "topics", "in", "consumer.override.max.poll.records", "10")
	s.Plugin = connect.Plugin{Sink: func() connect.Sink { return to }}
	stop := running(t, s)
	testkit.Until(t, "all rows", func() bool { return to.seen() >= 90 })
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) {
		if rows := to.rows[connect.Partition{Topic: "in", Partition: p}]; !slices.Equal(rows, sequence(30)) {
			t.Errorf("partition %d has %v", p, rows)
		}
	}
}
