package protoclient

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// benchWindow bounds the records in flight, for every client.
const benchWindow = 10_000

// A benchClient returns a function that produces one record. It calls done with each result, one call at a time.
type benchClient func(b *testing.B, c *Client, done func(error)) func(key, value []byte)

// BenchmarkProduce compares the client's CPU time for one keyed 100-byte record per message, with six partitions,
// acks=all, idempotence, no compression and a result for every record. The broker runs in another process.
func BenchmarkProduce(b *testing.B) {
	broker := startBenchBroker(b)
	c := broker.connect(b)
	b.Run("franz-go", func(b *testing.B) { measure(b, c, benchFranz(broker.kafka)) })
	b.Run("protoclient", func(b *testing.B) { measure(b, c, benchProtoclient) })
	b.Run("actors-client", func(b *testing.B) { measure(b, c, benchActorsClient) })
}

func measure(b *testing.B, c *Client, start benchClient) {
	const step = 100 // records per slot, so that the window itself costs little
	slots, finished, results := make(chan struct{}, benchWindow/step), make(chan struct{}), 0
	produce := start(b, c, func(err error) {
		if err != nil && !b.Failed() {
			b.Error(err)
		}
		results++
		if results == b.N {
			close(finished)
		} else if results%step == 0 {
			<-slots
		}
	})
	keys, value := make([][]byte, 1024), make([]byte, 100)
	for i := range keys {
		keys[i] = fmt.Append(nil, "key-", i)
	}
	b.ReportAllocs()
	b.ResetTimer()
	before := cpuTime()
	for i := range b.N {
		if i%step == 0 {
			slots <- struct{}{}
		}
		produce(keys[i%len(keys)], value)
	}
	<-finished
	b.ReportMetric(float64(b.N)/(cpuTime()-before).Seconds(), "records/cpu-s")
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func benchFranz(broker string) func(*testing.B, *Client, func(error)) func(key, value []byte) {
	return func(b *testing.B, _ *Client, done func(error)) func(key, value []byte) {
		k := must(kgo.NewClient(kgo.SeedBrokers(broker), kgo.MaxBufferedRecords(2*benchWindow),
			kgo.ProducerBatchCompression(kgo.NoCompression())))
		b.Cleanup(k.Close)
		promise := func(_ *kgo.Record, err error) { done(err) }
		return func(key, value []byte) {
			k.Produce(context.Background(), &kgo.Record{Topic: "bench", Key: key, Value: value}, promise)
		}
	}
}

func benchProtoclient(_ *testing.B, c *Client, done func(error)) func(key, value []byte) {
	producer := must(c.NewProducer(ProducerConfig{}))
	sender := c.system.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *Produced:
			done(nil)
		case error:
			done(m)
		}
	}))
	return func(key, value []byte) {
		c.system.Root.RequestWithCustomSender(producer, &Produce{Topic: "bench", Key: key, Value: value}, sender)
	}
}

type resultCounter func(error)

func (done resultCounter) Receive(_ *actors.Context, message any) {
	if m, ok := message.(*protocol.RecordsProduced); ok {
		done(errorOf(m.Fault))
	}
}

func benchActorsClient(_ *testing.B, c *Client, done func(error)) func(key, value []byte) {
	system := c.cluster.System()
	producer := must(system.Spawn(client.Produce(client.Production{Routes: c.cluster.Routes()})))
	sender := must(system.Spawn(actors.Spec{New: func() actors.Actor { return resultCounter(done) }}))
	return func(key, value []byte) {
		system.Send(producer, &protocol.ProduceRecords{
			Head: protocol.Head{ReplyTo: sender}, Topic: "bench", Partition: protocol.AnyPartition,
			Records: []protocol.Record{{Key: key, Value: value}},
		})
	}
}
