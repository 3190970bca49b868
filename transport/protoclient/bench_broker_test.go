package protoclient

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// benchBroker runs in another process, so that its CPU time and memory do not count.
type benchBroker struct {
	kafka  string
	system *actor.ActorSystem // one for all clients: each costs every garbage collection some milliseconds
	names  int
}

func startBenchBroker(b *testing.B) *benchBroker {
	port := testkit.PortText(b)
	dev := exec.Command(must(process.Build(b.TempDir())), "dev", "--data", b.TempDir(), "--topics", "bench:6",
		"--port", port, "--http-port", testkit.PortText(b),
		"--set", "log.durability=os")
	must(0, dev.Start())
	b.Cleanup(func() { _, _ = dev.Process.Kill(), dev.Wait() })
	broker := &benchBroker{kafka: "127.0.0.1:" + port, system: silentSystem()}
	must(0, broker.connect(b).Close(b.Context()))
	return broker
}

func (k *benchBroker) connect(b *testing.B) *Client {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	c := must(Connect(ctx, k.system, Config{Addresses: []string{k.kafka}}))
	b.Cleanup(func() { must(0, c.Close(context.Background())) })
	return c
}

func (k *benchBroker) franz(b *testing.B, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(k.kafka), kgo.ProducerBatchCompression(kgo.NoCompression()))
	c := must(kgo.NewClient(options...))
	b.Cleanup(c.Close)
	return c
}

func (k *benchBroker) newName() string {
	k.names++
	return fmt.Sprint("bench-", k.names)
}

// fill creates a topic whose records take the keys in turn.
func (k *benchBroker) fill(b *testing.B, partitions int32, records, keys int, value []byte) (topic string) {
	c, topic := k.franz(b), k.newName()
	must(kadm.NewClient(c).CreateTopic(b.Context(), partitions, 1, nil, topic))
	for i := range records {
		r := &kgo.Record{Topic: topic, Key: strconv.AppendInt([]byte("key-"), int64(i%keys), 10), Value: value}
		c.Produce(b.Context(), r, func(_ *kgo.Record, err error) { must(0, err) })
	}
	must(0, c.Flush(b.Context()))
	return topic
}

// meter measures the processing of a number of records. Elapsed time counts from the first, after the group has formed.
type meter struct {
	total int64
	seen  atomic.Int64
	cpu   time.Duration
	began time.Time
	done  chan struct{}
}

func newMeter(records int) *meter {
	return &meter{total: int64(records), cpu: cpuTime(), done: make(chan struct{})}
}

// add reports whether more records are to come.
func (m *meter) add(n int) bool {
	seen := m.seen.Add(int64(n))
	if seen == int64(n) {
		m.began = time.Now()
	}
	if seen == m.total {
		close(m.done)
	}
	return seen < m.total
}

func (m *meter) report(b *testing.B) {
	<-m.done
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(m.total)/time.Since(m.began).Seconds(), "records/s")
	b.ReportMetric(float64(m.total)/(cpuTime()-m.cpu).Seconds(), "records/cpu-s")
}
