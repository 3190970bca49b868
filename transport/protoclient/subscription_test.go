package protoclient

import (
	"errors"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

var group = Subscription{Topics: []string{"in"}, Group: "g", Credit: 3, BatchRecords: 1, AckTimeout: time.Minute}

func TestCreditBoundsDeliveryAndAStoppedSubscriberReleasesTheRest(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abcdef")
		s := f.subscribe(group, hold)
		f.expect(s, "abc")
		s.batches[2].Ack() // must not acknowledge b
		s.batches[0].Ack()
		f.expect(s, "abcd")
		f.root.Stop(s.pid)
		f.expect(f.subscribe(group, ack), "bcdef")
	})
}

func TestARestartedSubscriberResumesInOrder(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abcde")
		calls := 0
		f.expect(f.subscribe(group, func(_ actor.Context, b *Batch) {
			calls++
			if calls == 3 {
				panic("at c, while b is unacknowledged")
			} else if calls != 2 {
				b.Ack()
			}
		}), "abcbcde")
	})
}

func TestAckTimeoutRedelivers(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("ab")
		s := f.subscribe(group, hold)
		f.expect(s, "ab")
		s.batches[0].Ack()
		time.Sleep(group.AckTimeout)
		f.expect(s, "abb")
	})
}

func TestCloseCommitsWhatIsAcknowledged(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abc")
		s := f.subscribe(group, hold)
		f.expect(s, "abc")
		time.AfterFunc(drainTimeout/2, s.batches[0].Ack)
		if err := f.client.Close(f.Context()); err != nil {
			f.Fatal(err)
		}
		f.connect(f.cluster.Bootstrap()...)
		f.expect(f.subscribe(group, ack), "bc")
	})
}

func TestARebalanceUnderLoadNeitherRepeatsNorSkips(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.cluster.CreateTopic("two", 2)
		producer := must(f.client.NewProducer(ProducerConfig{}))
		for i := range int32(100) {
			f.root.Send(producer, &Produce{Topic: "two", Partition: new(i % 2)})
		}
		config := Subscription{Topics: []string{"two"}, Group: "g", BatchRecords: 1, Credit: 10}
		slow := func(_ actor.Context, b *Batch) { time.Sleep(time.Second); b.Ack() }
		first := f.subscribe(config, slow)
		settle()
		second := f.subscribe(config, slow)
		time.Sleep(100 * time.Second)
		settle()
		var next [2]int64
		for _, b := range append(first.batches, second.batches...) {
			if b.Records[0].Offset != next[b.Partition] {
				f.Fatalf("got %+v, want offsets %v", b, next)
			}
			next[b.Partition]++
		}
		if next != [2]int64{50, 50} || len(second.batches) == 0 {
			f.Fatal(next, len(second.batches))
		}
	})
}

func TestSubscribersWithoutAGroupEachReadEverything(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("ab")
		all := f.subscribe(Subscription{Topics: []string{"in"}}, ack)
		latest := f.subscribe(Subscription{Topics: []string{"in"}, Latest: true}, ack)
		settle()
		f.cluster.Kill(1)
		f.cluster.Restart(1)
		f.fill("c")
		f.expect(all, "abc")
		f.expect(latest, "c")
	})
}

func TestAFailedSubscriptionTellsItsSubscriber(t *testing.T) {
	simulate(t, func(f *fixture) {
		future := actor.NewFuture(f.root.ActorSystem(), time.Minute)
		pid := f.root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
			if _, ok := ctx.Message().(error); ok {
				ctx.Forward(future.PID())
			}
		}))
		if _, err := f.client.Subscribe(pid, Subscription{}); !errors.Is(err, ErrInvalid) {
			f.Fatal(err)
		}
		if _, err := f.client.Subscribe(pid, Subscription{Topics: []string{"a b"}}); err == nil {
			f.Fatal("subscribed to an illegal name")
		}
		must(f.client.Subscribe(pid, group))
		if err := must(future.Result()).(error); !errors.Is(err, protocol.GroupAuthorizationFailed) {
			f.Fatal(err)
		}
	}, troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
}
