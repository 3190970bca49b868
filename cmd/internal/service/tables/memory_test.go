package tables

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestABatchBeyondTheMemoryStopsItsTable(t *testing.T) {
	f := start(t, 1, troupetest.Set("iceberg.memory.bytes", "8388608"))
	_, err := f.admin.CreateTopic(f.Context(), 1, 1, map[string]*string{"iceberg.enable": new("true")}, "orders")
	f.check(err)
	f.run()
	producer := f.dial(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(64<<20),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<20))
	batch := func(records int) {
		produced := kgo.AbortingFirstErrPromise(producer)
		for range records {
			producer.Produce(f.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 2000)}, produced.Promise())
		}
		f.check(producer.Flush(f.Context()))
		f.check(produced.Err())
	}
	batch(3000) // a large one that fits
	f.await("the rows", func(s protocol.TableStatus) bool { return s.Rows == 3000 })
	batch(6000)
	s := f.await("the stop", func(s protocol.TableStatus) bool { return s.State == protocol.TableStopped })
	if !strings.Contains(s.Advice, "iceberg.memory.bytes") || s.Rows != 3000 {
		t.Errorf("got %+v", s)
	}
}
