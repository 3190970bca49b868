package protoclient

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func (f *fixture) grow(topic string, partitions int) {
	must(0, must(kadm.NewClient(f.kafka()).UpdatePartitions(f.Context(), partitions, topic)).Error())
	time.Sleep(time.Millisecond)
}

func (f *fixture) recreate(topic string) {
	must(kadm.NewClient(f.kafka()).DeleteTopic(f.Context(), topic))
	f.cluster.CreateTopic(topic, 1)
	time.Sleep(time.Millisecond)
}

// refused expects a subscription to fail with advice, and connects again.
func (f *fixture) refused(advice string) {
	f.Helper()
	settle()
	if err := f.client.Close(f.Context()); err == nil || !strings.Contains(err.Error(), advice) {
		f.Fatalf("got %v, want %q", err, advice)
	}
	f.connect(f.cluster.Bootstrap()...)
}

func TestLatestMissesNothingOfNewPartitionsAndRecreatedTopics(t *testing.T) {
	for _, name := range []string{"", "g"} {
		simulate(t, func(f *fixture) {
			f.fill("a")
			s := f.subscribe(Subscription{Topics: []string{"in"}, Group: name, Latest: true}, ack)
			settle()
			f.grow("in", 2)
			f.put("in", 1, "b")
			f.expect(s, "b")
			f.recreate("in")
			f.fill("c")
			f.expect(s, "bc")
		})
	}
}

func TestDurableActorsRefuseStateWithoutOffsetsAndOffsetsWithoutState(t *testing.T) {
	simulate(t, func(f *fixture) {
		admin := kadm.NewClient(f.kafka())
		start := func() { must(SubscribeDurable(f.client, collector(healthy))) }
		f.put("in", 0, "a1 a2")
		start()
		settle()
		f.reconnect()
		must(admin.DeleteGroup(f.Context(), "d"))
		f.put("in", 0, "a3")
		start()
		f.refused("troupe group seek d --topic in:0 --to 2")
		must(0, admin.CommitAllOffsets(f.Context(), "d", kadm.Offsets{"in": {0: {At: 2, LeaderEpoch: -1}}}))
		start()
		settle()
		f.reconnect()
		f.recreate("in")
		f.put("in", 0, "a4")
		start()
		f.refused("if the topic is a new one, seek to 0")
		must(0, admin.CommitAllOffsets(f.Context(), "d", kadm.Offsets{"in": {0: {At: 0, LeaderEpoch: -1}}}))
		start()
		equal(f, values(f.read("out")), "a1 a1+a2 a1+a2+a3 a1+a2+a3+a4")
		f.reconnect()
		must(admin.DeleteTopic(f.Context(), "d-state-changelog"))
		start()
		f.refused("restore that topic")
	})
}

func TestDurableActorsKeepTheirStateWhenTheirTopicGrows(t *testing.T) {
	simulate(t, func(f *fixture) {
		d := collector(healthy)
		f.put("in", 0, "a1 b1 c1")
		must(SubscribeDurable(f.client, d))
		settle()
		f.grow("in", 7)
		f.refused("Durable.Partitions to 1")
		f.put("in", 5, "a2 b2 c2")
		f.grow("d-state-changelog", 7)
		must(SubscribeDurable(f.client, d))
		f.refused("Durable.Partitions to 1")
		d.Partitions = 1
		must(SubscribeDurable(f.client, d))
		equal(f, values(f.read("out")), "a1 b1 c1 a1+a2 b1+b2 c1+c2")
	})
}

// Long reads reuse the memory of batches, and must not fragment them.
func TestALongReadWithFailuresKeepsItsRecordsAndItsBatchSize(t *testing.T) {
	simulate(t, func(f *fixture) {
		const records = 40_000
		value := func(offset int64) string { return fmt.Sprintf("%0500d", offset) }
		producer := must(f.client.NewProducer(ProducerConfig{}))
		for i := range int64(records) {
			m := &Produce{Topic: "in", Value: []byte(value(i)), Headers: make([]Header, i%3)}
			f.root.Send(producer, m)
		}
		settle()
		var done journal[*Batch]
		f.subscribe(consuming("in"), func(_ actor.Context, b *Batch) {
			time.Sleep(time.Millisecond)
			if first := b.Records[0].Offset; b.Deliveries == 1 && first/128 == 100 {
				b.Nack(nil, 0)
				return
			}
			done.add(b)
			b.Ack()
		})
		settle()
		next, batches := int64(0), 0
		for _, b := range done.all() {
			b.Nack(nil, 0) // too late
			if b.Deliveries == 1 {
				batches++
			}
			for _, r := range b.Records {
				equal(f, r.Offset == next && string(r.Value) == value(next) && len(r.Headers) == int(next%3), true)
				next++
			}
		}
		equal(f, next, records)
		equal(f, max(batches, records/60), records/60)
	})
}

func TestDurableActorsRefuseStateAndOffsetsFromDifferentTimes(t *testing.T) {
	simulate(t, func(f *fixture) {
		const changelog = "d-state-changelog"
		admin := kadm.NewClient(f.kafka())
		run := func(words string) kadm.Offsets {
			f.put("in", 0, words)
			must(SubscribeDurable(f.client, collector(healthy)))
			settle()
			f.reconnect()
			return must(admin.FetchOffsets(f.Context(), "d")).Offsets()
		}
		before := run("a1")
		old := f.read(changelog)[0]
		after := run("a2 a3")

		must(0, admin.CommitAllOffsets(f.Context(), "d", before))
		must(SubscribeDurable(f.client, collector(healthy)))
		f.refused("afterwards; to resume after its last change: troupe group seek d --topic in:0 --to 3")

		must(0, admin.CommitAllOffsets(f.Context(), "d", after))
		f.recreate(changelog)
		restored := &Produce{Topic: changelog, Key: old.Key, Value: old.Value, Headers: old.Headers}
		must(Await[Produced](f.request(must(f.client.NewProducer(ProducerConfig{})), restored)))
		must(SubscribeDurable(f.client, collector(healthy)))
		f.refused("will repeat); to resume after its last change: troupe group seek d --topic in:0 --to 1")
	})
}

func TestARebalanceWaitsForAJobOnlyIfItReportsProgress(t *testing.T) {
	for reports, want := range map[bool]int{true: 2, false: 3} {
		simulate(t, func(f *fixture) {
			f.grow("in", 2)
			f.put("in", 0, "a")
			f.put("in", 1, "b")
			var started journal[string]
			for range 2 {
				f.subscribe(consuming("in"), func(_ actor.Context, b *Batch) {
					started.add(values(b.Records))
					time.AfterFunc(80*time.Second, b.Ack)
					if reports {
						b.InProgress()
					}
				})
				settle()
			}
			time.Sleep(2 * time.Minute)
			equal(f, len(started.all()), want)
		})
	}
}

func TestAnInvalidRecordDoesNotFailTheOthersOfItsBatch(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.alter(kmsg.ConfigResourceTypeTopic, "out", "cleanup.policy=compact")
		producer := must(f.client.NewProducer(ProducerConfig{}))
		keys := [][]byte{{'a'}, {'b'}, nil, {'c'}, {'d'}, nil, nil, {'e'}}
		var futures []*actor.Future
		for _, key := range keys {
			futures = append(futures, f.request(producer, &Produce{Topic: "out", Key: key, Value: key}))
		}
		for i, future := range futures {
			_, err := Await[Produced](future)
			equal(f, errors.Is(err, protocol.InvalidRecord), keys[i] == nil)
		}
		equal(f, values(f.read("out")), "a b c d e")
	})
}

func TestADurableActorWaitsForADeadLetterThatIsRejected(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.alter(kmsg.ConfigResourceTypeTopic, "out", "cleanup.policy=compact")
		f.fill("k") // without a key
		d, retries := collector(healthy), events[*Retrying](f)
		d.Retry.DeadLetterTopic = "out"
		must(SubscribeDurable(f.client, d))
		settle()
		equal(f, errors.Is(retries.all()[0].Err, protocol.InvalidRecord), true)
		f.alter(kmsg.ConfigResourceTypeTopic, "out", "cleanup.policy=delete")
		equal(f, values(f.read("out")), "k")
	})
}
