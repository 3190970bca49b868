package protoclient

// These benchmarks have a fixed size: run them with -benchtime 1x.

import (
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

// inspect is the least that a consumer does with a record.
func inspect(key []byte) {
	if key[0] != 'k' {
		panic("a wrong key")
	}
}

func counting(m *meter, work time.Duration) *actor.Props {
	return actor.PropsFromFunc(onBatch(func(_ actor.Context, b *Batch) {
		time.Sleep(work)
		for i := range b.Records {
			inspect(b.Records[i].Key)
		}
		b.Ack()
		m.add(len(b.Records))
	}))
}

// BenchmarkConsume reads 100-byte records from six partitions in a group, with default settings.
func BenchmarkConsume(b *testing.B) {
	const records = 5_000_000
	broker := startBenchBroker(b)
	topic := broker.fill(b, 6, records, 1024, make([]byte, 100))
	b.Run("franz-go", func(b *testing.B) {
		m := newMeter(records)
		c := broker.franz(b, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(broker.newName()))
		for more := true; more; {
			fetches := c.PollFetches(b.Context())
			fetches.EachRecord(func(r *kgo.Record) { inspect(r.Key) })
			more = m.add(fetches.NumRecords())
		}
		m.report(b)
	})
	b.Run("protoclient", func(b *testing.B) {
		m, c := newMeter(records), broker.connect(b)
		config := Subscription{Topics: []string{topic}, Group: broker.newName()}
		must(c.Subscribe(c.system.Root.Spawn(counting(m, 0)), config))
		m.report(b)
	})
}

// BenchmarkOnePartition has a handler of 10 ms and 1,000 keys, which allow 100,000 records/s in key order. The peer is
// a goroutine per key behind franz-go, which commits nothing and handles no failure.
func BenchmarkOnePartition(b *testing.B) {
	const records, keys, work = 300_000, 1000, 10 * time.Millisecond
	broker := startBenchBroker(b)
	topic := broker.fill(b, 1, records, keys, make([]byte, 100))
	b.Run("franz-go", func(b *testing.B) {
		m, c, queues := newMeter(records), broker.franz(b, kgo.ConsumeTopics(topic)), map[string]chan *kgo.Record{}
		for i := range keys {
			queue := make(chan *kgo.Record, 1)
			queues[fmt.Sprint("key-", i)] = queue
			b.Cleanup(func() { close(queue) })
			go func() {
				for range queue {
					time.Sleep(work)
					m.add(1)
				}
			}()
		}
		for left := records; left > 0; {
			fetches := c.PollFetches(b.Context())
			fetches.EachRecord(func(r *kgo.Record) { queues[string(r.Key)] <- r })
			left -= fetches.NumRecords()
		}
		m.report(b)
	})
	b.Run("per-key", func(b *testing.B) {
		m, c := newMeter(records), broker.connect(b)
		must(c.SubscribePerKey(counting(m, work), Subscription{Topics: []string{topic}, Group: broker.newName()}))
		m.report(b)
	})
	b.Run("durable", func(b *testing.B) {
		m, c := newMeter(records), broker.connect(b)
		must(SubscribeDurable(c, Durable[int64, []byte]{
			Group: broker.newName(), Topic: Topic[string, []byte]{Name: topic},
			Receive: func(a *Actor[int64], _ []byte) error {
				time.Sleep(work)
				a.State++
				m.add(1)
				return nil
			},
		}))
		m.report(b)
	})
}

type (
	benchAccount struct{ Balance, Deposits int64 }
	benchDeposit struct{ Cents int64 }
)

var benchDepositJSON = []byte(`{"Cents":250}`)

// runAccounts returns when all deposits are committed.
func runAccounts(b *testing.B, c *Client, group, topic string, m *meter) {
	must(SubscribeDurable(c, Durable[benchAccount, benchDeposit]{
		Group: group, Topic: Topic[string, benchDeposit]{Name: topic},
		Receive: func(a *Actor[benchAccount], d benchDeposit) error {
			a.State = benchAccount{a.State.Balance + d.Cents, a.State.Deposits + 1}
			m.add(1)
			return nil
		},
	}))
	<-m.done
	must(0, c.Close(b.Context()))
}

// BenchmarkDurable updates 100,000 accounts, with messages and state in JSON. Every update reaches the changelog,
// because no key repeats within a transaction. The peer is Streams on franz-go, exactly once.
func BenchmarkDurable(b *testing.B) {
	const records = 2_000_000
	broker := startBenchBroker(b)
	topic := broker.fill(b, 6, records, 100_000, benchDepositJSON)
	b.Run("franz-go", func(b *testing.B) {
		m := newMeter(records)
		app := streams.NewBuilder(broker.newName())
		deposits := streams.GroupByKey(streams.From(app, Topic[string, benchDeposit]{Name: topic}))
		streams.Aggregate(deposits, "accounts", func(a benchAccount, d benchDeposit) benchAccount {
			m.add(1)
			return benchAccount{a.Balance + d.Cents, a.Deposits + 1}
		})
		config := instance.Config{Brokers: []string{broker.kafka}, Log: broker.system.Logger()}
		running := must(instance.Start(b.Context(), app, config))
		<-m.done
		must(0, running.Stop(b.Context()))
		m.report(b)
	})
	b.Run("durable", func(b *testing.B) {
		m := newMeter(records)
		runAccounts(b, broker.connect(b), broker.newName(), topic, m)
		m.report(b)
	})
}

// BenchmarkMillionKeys reports the peak resident memory of the process while each key gets two records. It needs Linux.
func BenchmarkMillionKeys(b *testing.B) {
	const keys = 1_000_000
	broker := startBenchBroker(b)
	topic := broker.fill(b, 6, 2*keys, keys, benchDepositJSON)
	b.Run("per-key", peakMemory(func(b *testing.B) {
		m, c := newMeter(2*keys), broker.connect(b)
		must(c.SubscribePerKey(counting(m, 0), Subscription{Topics: []string{topic}, Group: broker.newName()}))
		m.report(b)
	}))
	b.Run("durable", peakMemory(func(b *testing.B) {
		m := newMeter(2 * keys)
		runAccounts(b, broker.connect(b), broker.newName(), topic, m)
		m.report(b)
	}))
}

func peakMemory(run func(*testing.B)) func(*testing.B) {
	return func(b *testing.B) {
		debug.FreeOSMemory()
		must(0, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)) // resets the peak
		run(b)
		_, status, _ := strings.Cut(string(must(os.ReadFile("/proc/self/status"))), "VmHWM:")
		var kiB float64
		must(fmt.Sscan(status, &kiB))
		b.ReportMetric(kiB*1024/1e6, "peak-MB")
	}
}
