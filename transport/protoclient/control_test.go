package protoclient

import (
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

func TestStartAppliesOnlyWithoutACommittedOffset(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("ab")
		time.Sleep(time.Second)
		between := time.Now()
		f.fill("cd")
		for start, want := range map[Position]string{
			{Offset: 3}: "d", {Time: between}: "cd", {Offset: End}: "", {Offset: 9}: "",
			{Time: between.Add(time.Hour)}: "",
		} {
			f.expect(f.subscribe(Subscription{Topics: []string{"in"}, Start: start}, ack), want)
		}
		config := group
		config.Start.Offset = 2
		first := f.subscribe(config, hold)
		f.expect(first, "cd")
		f.root.Stop(first.pid)
		config.Start.Offset = 1
		f.expect(f.subscribe(config, ack), "cd")
	})
}

func TestASeekDuringAssignedPrecedesEveryBatch(t *testing.T) {
	for _, name := range []string{"actor", "per partition"} {
		simulate(t, func(f *fixture) {
			f.put("in", 0, "a b c d")
			var done journal[string]
			pid := shapes[name](f, func(ctx actor.Context) {
				if m, ok := ctx.Message().(*Assigned); ok {
					time.Sleep(3 * time.Second)
					p := Partition{Topic: m.Topic, Partition: m.Partition}
					must(0, f.client.Seek(ctx.Sender(), Position{Offset: 2}, p))
				}
				worker(&done, succeed)(ctx)
			}, group)
			settle()
			equal(f, done.String(), "c d")
			equal(f, f.client.Seek(pid, Position{}), nil)
			settle()
			equal(f, done.String(), "c d a b c d")
			err := f.client.Seek(pid, Position{}, Partition{Topic: "in", Partition: 1})
			equal(f, errors.Is(err, ErrNotAssigned), true)
		})
	}
}

func TestASeekIsCommittedAndVoidsEarlierBatches(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abcde")
		var batches journal[*Batch]
		pid := shapes["actor"](f, onBatch(func(_ actor.Context, b *Batch) { batches.add(b) }), group)
		settle()
		old := batches.all()
		equal(f, f.client.Seek(pid, Position{Offset: 1}), nil)
		settle()
		for _, b := range old {
			b.Ack()
		}
		f.root.Stop(pid)
		f.expect(f.subscribe(group, ack), "bcde")
	})
}

func TestAPausedPartitionTakesNoCreditFromOthers(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.cluster.CreateTopic("two", 2)
		var done journal[string]
		config := consuming("two")
		config.Credit = 1
		pid := subscribe(f, worker(&done, succeed), config)
		equal(f, f.client.Pause(pid), nil)
		f.put("two", 0, "a a")
		f.put("two", 1, "b b")
		settle()
		equal(f, f.client.Resume(pid, Partition{Topic: "two", Partition: 1}), nil)
		settle()
		equal(f, done.String(), "b b")
		equal(f, f.client.Resume(pid), nil)
		settle()
		equal(f, done.String(), "b b a a")
	})
}

func TestAPatternFindsNewTopicsButNotItsDeadLetters(t *testing.T) {
	for _, name := range []string{"", "g"} {
		simulate(t, func(f *fixture) {
			var done journal[string]
			shapes["actor"](f, worker(&done, poison), withDeadLetters(Subscription{Pattern: "o.*|_.*", Group: name}))
			settle()
			for _, topic := range []string{"orders", "not-orders"} {
				f.cluster.CreateTopic(topic, 1)
				f.put(topic, 0, topic+" !")
			}
			time.Sleep(30 * time.Second)
			equal(f, done.String(), "orders")
			equal(f, values(f.read("out")), "!")
		})
	}
}

func TestTypedCompressedRecordsCarryTheirTrace(t *testing.T) {
	simulate(t, func(f *fixture) {
		type order struct{ Item string }
		orders := Topic[int64, *order]{Name: "in"}
		producer := must(f.client.NewProducer(ProducerConfig{Compression: "snappy"}))
		f.root.Send(producer, &actor.MessageEnvelope{
			Header:  map[string]string{"traceparent": "00-1", "other": "x"},
			Message: must(Encode(orders, 7, &order{"tea"})),
		})
		f.root.Send(producer, must(Encode(orders, 7, nil)))
		var traces journal[map[string]string]
		f.subscribe(group, func(ctx actor.Context, _ *Batch) { traces.add(ctx.MessageHeader().ToMap()) })
		records := f.read("in")
		equal(f, len(traces.all()[0]), 1)
		equal(f, traces.all()[0]["traceparent"], "00-1")
		key, value, err := Decode(orders, records[0])
		equal(f, err == nil && key == 7 && value.Item == "tea" && records[1].Value == nil, true)
		_, _, err = Decode(orders, Record{Value: []byte("{")})
		equal(f, errors.Is(err, ErrPermanent), true)
		_, err = Encode(Topic[string, struct{ hidden int }]{Name: "in"}, "", struct{ hidden int }{1})
		equal(f, err != nil, true)
	})
}

func TestSettingsThatWouldBeIgnoredAreRefused(t *testing.T) {
	simulate(t, func(f *fixture) {
		pid := f.spawn(onBatch(ack))
		for _, config := range []Subscription{
			{Pattern: "("}, {Queue: true}, {Queue: true, Group: "q", Latest: true}, {MaxActors: 1},
			{Queue: true, Group: "q", Retry: Retry{DeadLetterTopic: "out"}}, {Retry: Retry{MaxDeliveries: 3}},
			{Retry: Retry{DeadLetterTopic: "in"}}, {Retry: Retry{Backoff: 2, MaxBackoff: 1}},
			{Latest: true, Start: Position{Offset: 1}}, {Start: Position{Offset: -1}},
		} {
			config.Topics = []string{"in"}
			if _, err := f.client.Subscribe(pid, config); !errors.Is(err, ErrInvalid) {
				f.Errorf("%+v: %v", config, err)
			}
		}
		_, err := f.client.NewProducer(ProducerConfig{Compression: "zip"})
		equal(f, errors.Is(err, ErrInvalid), true)
	})
}
