package protoclient

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"
)

func TestNoBatchPrecedesASeekThatFirstPanics(t *testing.T) {
	for _, name := range []string{"actor", "round robin", "per partition"} {
		simulate(t, func(f *fixture) {
			f.put("in", 0, "a1 a2 a3")
			var done, lookups journal[string]
			shapes[name](f, func(ctx actor.Context) {
				if _, ok := ctx.Message().(*Assigned); ok {
					if lookups.add("") <= 3 {
						panic("the database with the offsets is down")
					}
					must(0, f.client.Seek(ctx.Sender(), Position{Offset: 2}))
				}
				worker(&done, succeed)(ctx)
			}, group)
			settle()
			equal(f, done.String(), "a3")
		})
	}
}

func TestCloseFlushesWhatAHandlerProducesAfterAckAndOnRevoked(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("a")
		producer, acked := must(f.client.NewProducer(ProducerConfig{})), make(chan struct{})
		shapes["actor"](f, func(ctx actor.Context) {
			switch m := ctx.Message().(type) {
			case *Batch:
				m.Ack()
				close(acked)
			case *Revoked:
			default:
				return
			}
			time.Sleep(1500 * time.Millisecond)
			ctx.Send(producer, &Produce{Topic: "out", Value: []byte("x")})
		}, group)
		<-acked
		f.reconnect()
		equal(f, values(f.read("out")), "x x")
	})
}

func TestAnotherStartRepeatsASubscription(t *testing.T) {
	simulate(t, func(f *fixture) {
		pid, config := f.spawn(onBatch(ack)), group
		first := must(f.client.Subscribe(pid, config))
		config.Start.Time = time.Now()
		equal(f, must(f.client.Subscribe(pid, config)), first)
	})
}

func TestTheFailureOfAnotherMessageDeadLettersNothing(t *testing.T) {
	simulate(t, func(f *fixture) {
		var done journal[string]
		pid := f.spawn(func(ctx actor.Context) {
			if ctx.Message() == "other" {
				time.Sleep(time.Second)
				panic(ErrPermanent)
			}
			worker(&done, func(string) { time.Sleep(100 * time.Millisecond) })(ctx)
		})
		must(f.client.Subscribe(pid, withDeadLetters(group)))
		settle()
		f.root.Send(pid, "other")
		f.fill("a")
		equal(f, values(f.read("out")), "")
		equal(f, done.String(), "a")
	})
}

func TestRouteesMayWaitForTheirTransactions(t *testing.T) {
	simulate(t, func(f *fixture) {
		const words = "a0 a1 b c d e f g h i j k"
		f.put("in", 0, words)
		producer := must(f.client.NewProducer(ProducerConfig{TransactionalID: "t"}))
		shapes["round robin by key"](f, onBatch(func(_ actor.Context, b *Batch) {
			out := []*Produce{{Topic: "out", Value: b.Records[0].Value}}
			must(Await[Committed](f.request(producer, &Transaction{Produce: out, Ack: []*Batch{b}})))
		}), consuming("in"))
		equal(f, values(f.read("out")), words)
	})
}

func TestARouterKeepsPartitionOrderAndWholeBatchesByDefault(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.cluster.CreateTopic("two", 2)
		words := strings.TrimSpace(strings.Repeat("a b c ", 100))
		f.put("two", 0, words)
		f.put("two", 1, words)
		var done [2]journal[string]
		shapes["round robin"](f, onBatch(func(_ actor.Context, b *Batch) {
			time.Sleep(time.Duration(len(b.Records)) * 100 * time.Millisecond)
			done[b.Partition].add(values(b.Records))
			b.Ack()
		}), consuming("two"))
		time.Sleep(45 * time.Second) // each partition takes 30
		for i := range done {
			equal(f, done[i].String(), words)
			equal(f, len(done[i].all()), 3)
		}
		equal(f, f.logged("set OrderByKey"), 1)
	})
}

func TestOrderByKeyIsRefusedWithoutARouter(t *testing.T) {
	simulate(t, func(f *fixture) {
		_, err := f.client.Subscribe(f.spawn(onBatch(ack)), Subscription{Topics: []string{"in"}, OrderByKey: true})
		equal(f, errors.Is(err, ErrInvalid), true)
	})
}

func TestAGroupRouterWorksWithAStoppedRoutee(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put("in", 0, "a1 a2 a3 a4")
		var done journal[string]
		live, stopped := f.spawn(worker(&done, succeed)), f.spawn(onBatch(hold))
		must(0, f.root.StopFuture(stopped).Wait())
		must(f.client.Subscribe(f.root.Spawn(router.NewRoundRobinGroup(live, stopped)), group))
		settle()
		equal(f, done.String(), "a1 a2 a3 a4")
	})
}

func TestARouterPerKeyIsRefused(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("a")
		must(f.client.SubscribePerKey(router.NewRoundRobinPool(2, actor.WithFunc(onBatch(ack))), group))
		settle()
		equal(f, errors.Is(f.client.Close(f.Context()), ErrInvalid), true)
	})
}
