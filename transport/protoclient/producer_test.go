package protoclient

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestKeysArePartitionedAsByFranzGoAndKeepTheirOrderInAFailover(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.cluster.CreateTopic("keyed", 7)
		producer := must(f.client.NewProducer(ProducerConfig{BufferBytes: 20_000}))
		var futures []*actor.Future
		for i := range 2000 {
			if i == 1000 {
				f.cluster.Kill(f.cluster.Leader("keyed", 0))
			}
			key := []byte(strings.Repeat(fmt.Sprint("é", i%97), i%5))
			futures = append(futures, f.request(producer, &Produce{Topic: "keyed", Key: key}))
		}
		franz, next := kgo.StickyKeyPartitioner(nil).ForTopic("keyed"), [7]int64{}
		for _, future := range futures {
			got := must(Await[Produced](future))
			want := franz.Partition(&kgo.Record{Key: got.Request.Key}, 7)
			if int(got.Partition) != want || got.Offset != next[want] {
				f.Fatalf("key %q: %+v, want partition %d, offset %d", got.Request.Key, got, want, next[want])
			}
			next[want]++
		}
	}, troupetest.Nodes(3))
}

func TestRecordsArriveIntact(t *testing.T) {
	simulate(t, func(f *fixture) {
		headers := []Header{{Key: "a"}, {Key: "a", Value: []byte{}}, {Value: []byte("v")}}
		want := []Record{
			{0, nil, []byte{}, headers, time.UnixMilli(1234)},
			{1, []byte{}, nil, nil, time.UnixMilli(0)},
		}
		producer := must(f.client.NewProducer(ProducerConfig{}))
		for _, r := range want {
			f.root.Send(producer, &Produce{"in", r.Key, r.Value, r.Headers, r.Timestamp, nil})
		}
		f.root.Send(producer, &Produce{Topic: "in"})
		want = append(want, Record{Offset: 2, Timestamp: time.UnixMilli(time.Now().UnixMilli())})
		s := f.subscribe(Subscription{Topics: []string{"in"}, BatchRecords: 1}, ack)
		settle()
		for i, r := range want {
			if got := s.batches[i].Records[0]; !reflect.DeepEqual(got, r) {
				f.Errorf("got %#v, want %#v", got, r)
			}
		}
	})
}

func TestFailuresAreErrors(t *testing.T) {
	simulate(t, func(f *fixture) {
		producer := must(f.client.NewProducer(ProducerConfig{}))
		for m, want := range map[any]error{
			&Produce{Topic: "missing"}:                        protocol.UnknownTopicOrPartition,
			&Produce{Topic: "in", Partition: new(int32(1))}:   protocol.UnknownTopicOrPartition,
			&Produce{Topic: "in", Value: make([]byte, 2<<20)}: protocol.MessageTooLarge,
			&Produce{Topic: "in", Partition: new(int32(-1))}:  ErrInvalid,
			(*Produce)(nil): ErrInvalid, &Transaction{}: ErrInvalid, "text": ErrInvalid,
		} {
			if _, err := Await[Produced](f.request(producer, m)); !errors.Is(err, want) {
				f.Errorf("got %v, want %v", err, want)
			}
		}
	})
}

func TestAutoCreationFollowsTheSettingAndExcludesInternalTopics(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		simulate(t, func(f *fixture) {
			producer := must(f.client.NewProducer(ProducerConfig{}))
			for topic, want := range map[string]bool{"new": enabled, protocol.OffsetsTopic: false} {
				_, err := Await[Produced](f.request(producer, &Produce{Topic: topic}))
				if _, exists := f.cluster.Node(1).Images().Load().Topic(topic); exists != want || (err == nil) != want {
					f.Errorf("%s: exists %v, want %v; error %v", topic, exists, want, err)
				}
			}
		}, troupetest.Set("auto.create.topics.enable", fmt.Sprint(enabled)))
	}
}

func TestCloseFlushesAndReportsFailuresWithoutASender(t *testing.T) {
	simulate(t, func(f *fixture) {
		producer := must(f.client.NewProducer(ProducerConfig{}))
		f.root.Send(producer, &Produce{Topic: "missing"})
		for range 3000 {
			f.root.Send(producer, &Produce{Topic: "in", Value: []byte("x")})
		}
		if err := f.client.Close(f.Context()); !errors.Is(err, protocol.UnknownTopicOrPartition) {
			f.Fatal(err)
		}
		if _, err := Await[Produced](f.request(producer, &Produce{Topic: "in"})); err == nil {
			f.Fatal("produced after Close")
		}
		f.connect(f.cluster.Bootstrap()...)
		f.expect(f.subscribe(Subscription{Topics: []string{"in"}}, ack), strings.Repeat("x", 3000))
	})
}

func TestAnOutageBlocksSendersAndCloseFailsTheRest(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("a")
		f.expect(f.subscribe(group, hold), "a")
		producer := must(f.client.NewProducer(ProducerConfig{BufferBytes: 1, MaxBlock: time.Second}))
		f.cluster.Kill(1)
		first, began := f.request(producer, &Produce{Topic: "in"}), time.Now()
		_, err := Await[Produced](f.request(producer, &Produce{Topic: "in"}))
		if !errors.Is(err, ErrBufferFull) || time.Since(began) != time.Second {
			f.Fatal(err, time.Since(began))
		}
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		if err := f.client.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			f.Fatal(err)
		}
		if _, err := Await[Produced](first); !errors.Is(err, ErrClosed) {
			f.Fatal(err)
		}
	})
}

func TestTransactionsCopyOnceDespiteAnAbortAndAPanic(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abcde")
		producer, calls := must(f.client.NewProducer(ProducerConfig{TransactionalID: "t"})), 0
		copier := f.subscribe(group, func(ctx actor.Context, b *Batch) {
			txn := &Transaction{[]*Produce{{Topic: "out", Value: b.Records[0].Value}}, []*Batch{b}}
			calls++
			if calls == 2 {
				txn.Produce = append(txn.Produce, &Produce{Topic: "missing"})
			}
			ctx.Request(producer, txn)
			if calls == 1 {
				panic("after sending")
			}
		})
		f.expect(f.subscribe(Subscription{Topics: []string{"out"}, ReadCommitted: true}, ack), "abcde")
		_, err := Await[Committed](f.request(producer, &Transaction{Ack: copier.batches[:1]}))
		if !errors.Is(err, ErrAcknowledged) {
			f.Fatal(err)
		}
		f.root.Stop(copier.pid)
		settle()
		f.fill("f")
		f.expect(f.subscribe(group, hold), "f")
	})
}

func TestANewerTransactionalProducerFencesTheOlder(t *testing.T) {
	simulate(t, func(f *fixture) {
		config, txn := ProducerConfig{TransactionalID: "t"}, &Transaction{Produce: []*Produce{{Topic: "out"}}}
		older := must(f.client.NewProducer(config))
		must(Await[Committed](f.request(older, txn)))
		must(Await[Committed](f.request(must(f.client.NewProducer(config)), txn)))
		if _, err := Await[Committed](f.request(older, txn)); !errors.Is(err, protocol.ProducerFenced) {
			f.Fatal(err)
		}
	})
}

func TestALaterTransactionDoesNotSkipTheInputOfARejectedOne(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.fill("abcde")
		producer, calls := must(f.client.NewProducer(ProducerConfig{TransactionalID: "t"})), 0
		f.subscribe(group, func(ctx actor.Context, b *Batch) {
			txn := &Transaction{[]*Produce{{Topic: "out", Value: b.Records[0].Value}}, []*Batch{b}}
			calls++
			if calls == 2 {
				txn.Produce[0].Topic = ""
			}
			ctx.Request(producer, txn)
		})
		time.Sleep(2 * group.AckTimeout)
		f.expect(f.subscribe(Subscription{Topics: []string{"out"}, ReadCommitted: true}, ack), "abcde")
	})
}
