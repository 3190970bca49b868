package protoclient

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// A shape subscribes a handler in one of the ways that applications do.
type shape func(f *fixture, handler actor.ReceiveFunc, config Subscription) *actor.PID

func subscribeProps(props func(actor.ReceiveFunc) *actor.Props) shape {
	return func(f *fixture, handler actor.ReceiveFunc, config Subscription) *actor.PID {
		return must(f.client.Subscribe(f.root.Spawn(props(handler)), config))
	}
}

var shapes = map[string]shape{
	"actor": subscribeProps(func(h actor.ReceiveFunc) *actor.Props { return actor.PropsFromFunc(h) }),
	"round robin": subscribeProps(func(h actor.ReceiveFunc) *actor.Props {
		return router.NewRoundRobinPool(4, actor.WithFunc(h))
	}),
	"round robin by key": func(f *fixture, handler actor.ReceiveFunc, config Subscription) *actor.PID {
		config.OrderByKey = true
		return must(f.client.Subscribe(f.root.Spawn(router.NewRoundRobinPool(4, actor.WithFunc(handler))), config))
	},
	"consistent hash": subscribeProps(func(h actor.ReceiveFunc) *actor.Props {
		return router.NewConsistentHashPool(4, actor.WithFunc(h))
	}),
	"recovering middleware": subscribeProps(func(h actor.ReceiveFunc) *actor.Props {
		return actor.PropsFromFunc(h, actor.WithReceiverMiddleware(func(next actor.ReceiverFunc) actor.ReceiverFunc {
			return func(ctx actor.ReceiverContext, envelope *actor.MessageEnvelope) {
				defer func() { _ = recover() }()
				next(ctx, envelope)
			}
		}))
	}),
	"per partition": func(f *fixture, handler actor.ReceiveFunc, config Subscription) *actor.PID {
		return must(f.client.SubscribePerPartition(actor.PropsFromFunc(handler), config))
	},
	"per key": func(f *fixture, handler actor.ReceiveFunc, config Subscription) *actor.PID {
		return must(f.client.SubscribePerKey(actor.PropsFromFunc(handler), config))
	},
}

func eachShape(t *testing.T, test func(*fixture, shape)) {
	for name, subscribe := range shapes {
		t.Run(name, func(t *testing.T) { simulate(t, func(f *fixture) { test(f, subscribe) }) })
	}
}

func consuming(topic string) Subscription { return Subscription{Topics: []string{topic}, Group: "g"} }

func withDeadLetters(s Subscription) Subscription {
	s.Retry.DeadLetterTopic = "out"
	return s
}

func TestAHandlerOutageOnManyPartitionsLosesNothing(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		const partitions = 24
		f.cluster.CreateTopic("many", partitions)
		for p := range int32(partitions) {
			f.put("many", p, "a b c")
		}
		var done journal[string]
		back := time.Now().Add(40 * time.Second)
		subscribe(f, worker(&done, func(string) {
			if time.Now().Before(back) {
				panic("the database is down")
			}
		}), consuming("many"))
		time.Sleep(80 * time.Second)
		equal(f, len(done.all()), 3*partitions)
	})
}

func TestAPoisonRecordHoldsUpOnlyItsPartitionAndSaysSo(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.cluster.CreateTopic("two", 2)
		f.put("two", 0, "a1 a! "+strings.Repeat("a3 ", 30))
		var done journal[string]
		config, retries := consuming("two"), events[*Retrying](f)
		config.Credit = 5
		subscribe(f, worker(&done, poison), config)
		settle()
		f.put("two", 1, strings.Repeat("b ", 20))
		settle()
		equal(f, done.String(), "a1"+strings.Repeat(" b", 20))
		all := retries.all()
		if last := all[len(all)-1]; len(all) > 8 || last.Offset != 1 || last.Deliveries != len(all) {
			f.Fatalf("%d retries, the last %+v", len(all), last)
		}
	})
}

func TestOnlyThePoisonRecordIsDeadLettered(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.put("in", 0, "a1 a! a3 a4")
		var done journal[string]
		letters := events[*DeadLettered](f)
		pid := subscribe(f, worker(&done, poison), withDeadLetters(consuming("in")))
		settle()
		dead := f.read("out")
		equal(f, done.String(), "a1 a3 a4")
		equal(f, values(dead), "a!")
		headers := Headers(dead[0].Headers)
		equal(f, headers.Get("__dlq.errors.offset")+" "+headers.Get("__dlq.errors.delivery.count"), "1 5")
		equal(f, len(letters.all()), 1)
		f.root.Stop(pid)
		f.expect(f.subscribe(group, ack), "")
	})
}

func TestAPoisonRecordIsFoundInAWorkerOfTheSubscriber(t *testing.T) {
	for _, sibling := range []bool{false, true} {
		simulate(t, func(f *fixture) {
			f.put("in", 0, "a b! c d e! f g h")
			var done journal[string]
			var to *actor.PID
			config := withDeadLetters(consuming("in"))
			config.BatchRecords = 3
			f.subscribe(config, func(ctx actor.Context, b *Batch) {
				if to == nil && sibling {
					to = f.spawn(worker(&done, poison))
				} else if to == nil {
					to = ctx.Spawn(actor.PropsFromFunc(worker(&done, poison)))
				}
				ctx.Send(to, b)
			})
			time.Sleep(time.Minute)
			equal(f, sorted(&done), "a c d f g h")
			equal(f, values(f.read("out")), "b! e!")
		})
	}
}

func TestTheCauseAndDelayOfANackDecideTheRetry(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put("in", 0, "permanent unavailable delayed")
		config := withDeadLetters(group)
		config.Retry.MaxDeliveries = 2
		var seen journal[string]
		f.subscribe(config, func(_ actor.Context, b *Batch) {
			defer b.Ack()
			value := values(b.Records)
			seen.add(fmt.Sprint(value[:1], b.Deliveries))
			switch {
			case value == "permanent":
				b.Nack(ErrPermanent, 0)
			case value == "unavailable" && b.Deliveries < 4:
				b.Nack(ErrUnavailable, 0)
			case value == "delayed" && b.Deliveries == 1:
				b.Nack(nil, 20*time.Second)
			}
		})
		settle()
		equal(f, seen.String(), "p1 u1 u2 u3 u4 d1")
		equal(f, values(f.read("out")), "permanent")
		equal(f, seen.String(), "p1 u1 u2 u3 u4 d1 d2")
	})
}

func TestARecordWaitsForItsDeadLetterAndALargeOneLeavesItsPosition(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.alter(kmsg.ConfigResourceTypeTopic, "out", "max.message.bytes=100")
		f.put("in", 0, "a!"+strings.Repeat("x", 5000)+" b")
		var done journal[string]
		retries := events[*Retrying](f)
		shapes["actor"](f, worker(&done, poison), withDeadLetters(group))
		settle()
		all := retries.all()
		equal(f, errors.Is(all[len(all)-1].Err, protocol.MessageTooLarge), true)
		equal(f, done.String(), "")
		f.alter(kmsg.ConfigResourceTypeTopic, "out", "max.message.bytes=2000")
		dead := f.read("out")
		equal(f, done.String(), "b")
		equal(f, len(dead) == 1 && dead[0].Value == nil && len(dead[0].Headers) == 6, true)
	})
}

func TestAHungHandlerDoesNotKeepItsRecords(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.put("in", 0, "a1 a2")
		var done, calls journal[string]
		release := make(chan struct{})
		defer close(release)
		config := consuming("in")
		config.AckTimeout = 20 * time.Second
		subscribe(f, worker(&done, func(v string) {
			if calls.add(v) == 1 {
				<-release
			}
		}), config)
		settle()
		subscribe(f, worker(&done, succeed), config)
		time.Sleep(30 * time.Second)
		equal(f, done.String(), "a1 a2")
	})
}

func TestAHandlerSlowerThanAckTimeoutStillAdvances(t *testing.T) {
	for _, inProgress := range []bool{false, true} {
		simulate(t, func(f *fixture) {
			f.fill("abc")
			config, retries := group, events[*Retrying](f)
			config.AckTimeout = 2 * time.Second
			s := f.subscribe(config, func(_ actor.Context, b *Batch) {
				for range 10 {
					time.Sleep(time.Second)
					if inProgress {
						b.InProgress()
					}
				}
				b.Ack()
			})
			time.Sleep(time.Minute)
			f.expect(s, "abc")
			equal(f, len(retries.all()) == 0, inProgress)
		})
	}
}

func TestCloseFinishesRunningWorkAndRepeatsNone(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.put("in", 0, "a1 a2 b1 a3 b2 a4 b3 a5")
		var done journal[string]
		subscribe(f, worker(&done, func(string) { time.Sleep(10 * time.Second) }), consuming("in"))
		settle()
		equal(f, f.client.Close(f.Context()), nil)
		f.connect(f.cluster.Bootstrap()...)
		subscribe(f, worker(&done, succeed), consuming("in"))
		settle()
		equal(f, sorted(&done), "a1 a2 a3 a4 a5 b1 b2 b3")
	})
}

func TestCloseReportsAHandlerThatItCannotWaitFor(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.fill("a")
		release := make(chan struct{})
		defer close(release)
		subscribe(f, onBatch(func(actor.Context, *Batch) { <-release }), consuming("in"))
		settle()
		ctx, cancel := context.WithTimeout(f.Context(), 10*time.Second)
		defer cancel()
		equal(f, errors.Is(f.client.Close(ctx), context.DeadlineExceeded), true)
	})
}

func TestAnOutageIsAnEventAndEveryTransactionGetsAResult(t *testing.T) {
	simulate(t, func(f *fixture) {
		lost, back := events[*Disconnected](f), events[*Reconnected](f)
		producer := must(f.client.NewProducer(ProducerConfig{TransactionalID: "t", DeliveryTimeout: 5 * time.Second}))
		txn := &Transaction{Produce: []*Produce{{Topic: "out", Value: []byte("x")}}}
		must(Await[Committed](f.request(producer, txn)))
		f.cluster.Kill(1)
		for range 2 {
			_, err := Await[Committed](f.request(producer, txn))
			equal(f, errors.Is(err, protocol.RequestTimedOut), true)
		}
		equal(f, len(lost.all()) > 0 && len(back.all()) == 0, true)
		f.cluster.Restart(1)
		equal(f, values(f.read("out")), "x")
		equal(f, len(back.all()), 1)
	})
}

// The handler filters by Ack, and one of its results is too large. Key a is slow, so transactions come out of order.
func TestTransactionsMixWithAcksAndIsolateAnOversizedResult(t *testing.T) {
	eachShape(t, func(f *fixture, subscribe shape) {
		f.cluster.CreateTopic("copy", 1)
		f.put("in", 0, "a1 - b1 - c! a2 b2 - -")
		producer := must(f.client.NewProducer(ProducerConfig{TransactionalID: "t"}))
		config := withDeadLetters(consuming("in"))
		config.BatchRecords = 1
		pid := subscribe(f, onBatch(func(ctx actor.Context, b *Batch) {
			out := &Produce{Topic: "copy", Value: b.Records[0].Value}
			switch out.Value[0] {
			case '-':
				b.Ack()
				return
			case 'a':
				time.Sleep(100 * time.Millisecond)
			case 'c':
				out.Value = make([]byte, 2<<20)
			}
			ctx.Request(producer, &Transaction{Produce: []*Produce{out}, Ack: []*Batch{b}})
		}), config)
		time.Sleep(30 * time.Second)
		equal(f, values(f.read("copy")), "a1 b1 a2 b2")
		equal(f, values(f.read("out")), "c!")
		f.root.Stop(pid)
		f.expect(f.subscribe(group, ack), "")
	})
}
