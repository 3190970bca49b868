package instance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// TestATimestampIsReadAsItIsOrNotAtAll, also one in microseconds or nanoseconds.
func TestATimestampIsReadAsItIsOrNotAtAll(t *testing.T) {
	const now = 1_800_000_000_000
	for at, want := range map[int64]int64{0: 0, now: now, 9_223_372_036_854: 9_223_372_036_854, 20_000_000_000_000: -1, now * 1000: -1, now * 1_000_000: -1} {
		batch := kmsg.RecordBatch{FirstTimestamp: at, MaxTimestamp: at, NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil)}
		f, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: sealed(batch)}, nil, nil)
		if got := input(f.Records[0]).Timestamp; got != want {
			t.Errorf("%d is read as %d, not as %d", at, got, want)
		}
	}
}

func TestAResultIsNotWrittenWithAnotherTimestampThanItHas(t *testing.T) {
	_, config := fake(t)
	b := streams.NewBuilder("nanoseconds")
	streams.To(streams.Process(streams.From(b, words), "stamp", func(_ *streams.Context, emit func(streams.Record[string, string])) func(streams.Record[string, string]) error {
		return func(r streams.Record[string, string]) error { r.Timestamp = time.Now().UnixNano(); emit(r); return nil }
	}), names)
	i := start(t, b, config)
	say(t, config.Brokers, "word")
	eventually(t, func() (bool, any) { return i.Stats.Failed.Load()+i.Stats.Written.Load() > 0, i.State() })
	if i.Stats.Written.Load() > 0 {
		t.Fatal("it is written")
	}
	eventually(t, func() (bool, any) { s := fmt.Sprint(i.State()); return strings.Contains(s, "after the year 2262"), s })
}
