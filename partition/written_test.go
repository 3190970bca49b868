package partition

import (
	"runtime"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// More replicas than there are workers append to a disk that does not return.
func TestHungDiskStopsNoActor(t *testing.T) {
	for name, config := range durabilities {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			var replicas []*Handle
			for n := range 2*runtime.GOMAXPROCS(0) + 2 {
				replicas = append(replicas, w.led(protocol.TopicPartition{Topic: topicNumber(n)}, config()))
			}
			hung, producer := make(chan struct{}), w.edge("producer")
			w.faults.holdWrite.Store(&hung)
			for _, h := range replicas {
				m := w.message(h, batchOf(producing{}))
				m.ReplyTo = producer.pid
				w.system.Send(h.PID, m)
			}
			testkit.Until(t, "a write hangs", func() bool { return w.faults.writes.Load() > 0 })
			for _, h := range replicas {
				ask[*protocol.RecordsReady](w, h.PID, &protocol.AwaitRecords{Partition: h.Partition, Offset: 9})
			}
			if producer.len() > 0 {
				t.Errorf("responses before the write: %+v", producer.all())
			}
			close(hung)
			testkit.Until(t, "all responses", func() bool { return producer.len() == len(replicas) })
		})
	}
}
