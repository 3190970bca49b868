package protoclient

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestKeysOfOnePartitionRunInParallelAndInOrder(t *testing.T) {
	for _, name := range []string{"per key", "round robin by key", "consistent hash"} {
		simulate(t, func(f *fixture) {
			for round := range 3 {
				for key := 'a'; key <= 'z'; key++ {
					f.put("in", 0, fmt.Sprintf("%c%d", key, round))
				}
			}
			var done journal[string]
			shapes[name](f, worker(&done, func(string) { time.Sleep(time.Second) }), consuming("in"))
			time.Sleep(70 * time.Second)
			equal(f, len(done.all()), 78)
			next := map[byte]byte{}
			for _, value := range done.all() {
				equal(f, value[1], '0'+next[value[0]])
				next[value[0]]++
			}
		})
	}
}

func TestASlowKeyTakesOnlyTheCreditOfItsOwnRecords(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.put("in", 0, "a a "+strings.Repeat("b ", 50)+"a b")
		var done journal[string]
		release := make(chan struct{})
		shapes["per key"](f, worker(&done, func(v string) {
			if v == "a" {
				<-release
			}
		}), group)
		settle()
		equal(f, len(done.all()), 50)
		close(release)
		settle()
		equal(f, len(done.all()), 54)
	})
}

func TestIdleActorsAreStoppedAndSpawnedAgain(t *testing.T) {
	simulate(t, func(f *fixture) {
		var alive, batches atomic.Int32
		config := consuming("in")
		config.MaxActors, config.IdleTimeout = 2, 20*time.Second
		shapes["per key"](f, func(ctx actor.Context) {
			switch m := ctx.Message().(type) {
			case *actor.Started:
				alive.Add(1)
			case *actor.Stopped:
				alive.Add(-1)
				panic("while stopping")
			case *Batch:
				batches.Add(1)
				m.Ack()
			}
		}, config)
		for range 2 {
			f.put("in", 0, "a b c d e")
			settle()
			equal(f, alive.Load(), 2)
			settle()
			equal(f, alive.Load(), 0)
		}
		equal(f, batches.Load(), 10)
	})
}

func TestAnActorThatCannotStartOrStopsItselfLosesNoRecord(t *testing.T) {
	for _, name := range []string{"per key", "per partition"} {
		simulate(t, func(f *fixture) {
			f.put("in", 0, "a1 a2 a3")
			var done, starts journal[string]
			config := withDeadLetters(group)
			config.Retry.MaxDeliveries = 1
			shapes[name](f, func(ctx actor.Context) {
				switch m := ctx.Message().(type) {
				case *actor.Started:
					if starts.add("") <= 3 {
						panic("no database")
					}
				case *Batch:
					done.add(values(m.Records))
					m.Ack()
					ctx.Stop(ctx.Self())
				}
			}, config)
			settle()
			equal(f, done.String(), "a1 a2 a3")
		})
	}
}

func TestAPartitionActorSeesItsWholeLifeBeforeCloseReturns(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("a")
		var seen journal[string]
		shapes["per partition"](f, func(ctx actor.Context) {
			_, name, _ := strings.Cut(fmt.Sprintf("%T", ctx.Message()), ".")
			time.Sleep(3 * time.Second)
			seen.add(name)
			onBatch(ack)(ctx)
		}, group)
		settle()
		equal(f, f.client.Close(f.Context()), nil)
		equal(f, seen.String(), "Started Assigned Batch Revoked Stopping Stopped")
	})
}

func (f *fixture) queue(settings ...string) Subscription {
	f.alter(kmsg.ConfigResourceTypeGroupConfig, "q", append(settings, "share.auto.offset.reset=earliest")...)
	return Subscription{Topics: []string{"in"}, Group: "q", Queue: true}
}

func TestAQueueHasTheKeyOrderAndDeadLettersOfItsGroup(t *testing.T) {
	for _, name := range []string{"actor", "round robin", "per key"} {
		simulate(t, func(f *fixture) {
			f.cluster.CreateTopic("dlq.in", 1)
			f.alter(kmsg.ConfigResourceTypeTopic, "dlq.in", "errors.deadletterqueue.group.enable=true")
			config := f.queue("share.key.order.enable=true", "errors.deadletterqueue.topic.name=dlq.in",
				"errors.deadletterqueue.copy.record.enable=true")
			f.put("in", 0, "a! a2 b1 b2")
			var done journal[string]
			letters := events[*DeadLettered](f)
			shapes[name](f, worker(&done, poison), config)
			shapes[name](f, worker(&done, poison), config)
			settle()
			equal(f, values(f.read("dlq.in")), "a!")
			equal(f, done.String(), "b1 b2 a2")
			equal(f, letters.all()[0].Deliveries, 5)
			equal(f, f.client.Close(f.Context()), nil)
		})
	}
}

func TestAQueueWithoutDeadLettersKeepsARecordPastItsDeliveryLimit(t *testing.T) {
	simulate(t, func(f *fixture) {
		config := f.queue()
		f.put("in", 0, "a b")
		var done journal[string]
		f.subscribe(config, func(_ actor.Context, b *Batch) {
			if values(b.Records) == "a" && b.Deliveries < 9 {
				b.Nack(nil, 0)
				return
			}
			done.add(values(b.Records))
			b.Ack()
		})
		time.Sleep(2 * time.Minute)
		equal(f, done.String(), "b a")
	})
}

func TestAQueueWithoutDeadLettersKeepsFailingRecordsThroughRestarts(t *testing.T) {
	for _, limit := range []string{"2", "3", "5"} {
		simulate(t, func(f *fixture) {
			config := f.queue("share.delivery.count.limit=" + limit)
			f.put("in", 0, "a! b!")
			var done, repaired journal[string]
			for restarts := range 12 {
				f.put("in", 0, "c")
				shapes["per key"](f, worker(&done, poison), config)
				settle()
				equal(f, len(done.all()), restarts+1)
				f.reconnect()
			}
			shapes["per key"](f, worker(&repaired, succeed), config)
			settle()
			equal(f, sorted(&repaired), "a! b!")
			equal(f, f.logged("has no dead-letter topic"), 12)
		})
	}
}
