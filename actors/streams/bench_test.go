package streams_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
)

// BenchmarkWindowedCount is records through a windowed count, with a thousand keys, from bytes to bytes.
func BenchmarkWindowedCount(b *testing.B) {
	in := streams.Topic[string, string]{Name: "in"}
	app := streams.NewBuilder("bench")
	windows := streams.In(streams.GroupByKey(streams.From(app, in)), streams.Tumbling(time.Second).Grace(time.Second))
	streams.To(streams.Updates(streams.Count(windows, "counts")), streams.Topic[streams.Windowed[string], int64]{Name: "out"})
	d := streams.NewDriverWith(app, streams.DriverConfig{Partitions: 1})
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = "user-" + strconv.Itoa(i)
	}
	b.ReportAllocs()
	b.ResetTimer()
	for i := range b.N {
		streams.PipeRecord(d, in, streams.Record[string, string]{Key: keys[i%len(keys)], Value: "v", Timestamp: int64(i / 100)})
		if i%10_000 == 0 {
			streams.Read(d, streams.Topic[streams.Windowed[string], int64]{Name: "out"})
		}
	}
}
