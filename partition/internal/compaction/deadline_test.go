package compaction

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A cleaner that obeys a Deadline compacts each record in time, whatever the timestamps and pauses are.
func TestDeadlineIsKept(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := &protocol.LogConfig{Compact: true, MaxCompactionLag: time.Duration(10+random.IntN(1000)) * time.Second}
		every, _ := CheckInterval(c)
		var (
			d        Deadline
			arrivals []int64 // by offset
			cleaned  int64
		)
		segments := []storage.Segment{{First: -1}}
		for now := int64(1); now < 20*c.MaxCompactionLag.Milliseconds(); now += every.Milliseconds() {
			active := &segments[len(segments)-1]
			if random.IntN(1+int(seed%30)) == 0 {
				arrivals = append(arrivals, now-random.Int64N(every.Milliseconds()))
				active.Next, active.Size, active.First = active.Next+1, active.Size+1, now+random.Int64N(1<<40)
			}
			roll, due := d.Check(segments, cleaned, c, now)
			if roll {
				segments = append(segments, storage.Segment{Base: active.Next, Next: active.Next, First: -1})
			}
			if due {
				cleaned = segments[len(segments)-1].Base
			}
			if cleaned < int64(len(arrivals)) && now-arrivals[cleaned] > c.MaxCompactionLag.Milliseconds() {
				t.Fatalf("seed %d: offset %d is dirty after %d ms", seed, cleaned, now-arrivals[cleaned])
			}
		}
		if len(segments) > 20*4 {
			t.Fatalf("seed %d: %d segments in 20 times the lag", seed, len(segments))
		}
	}
}
