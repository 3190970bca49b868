package troupetest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func (q *queue) shareConsumer(topic string) *kgo.Client {
	c, err := kgo.NewClient(kgo.SeedBrokers(q.cluster.Bootstrap()...), kgo.ShareGroup("workers"),
		kgo.ConsumeTopics(topic), kgo.FetchMaxWait(200*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
	q.must(err)
	return c
}

// TestPoisonRecordsWithKafkaClient has a consumer of three brokers fail with its whole poll if that has a poison
// record: it releases the records, or is closed and replaced.
func TestPoisonRecordsWithKafkaClient(t *testing.T) {
	const partitions, records = 6, 6
	q := newQueue(t, troupetest.Nodes(3))
	q.cluster.CreateTopic("mixed", partitions)
	q.must(q.set("share.delivery.count.limit", "2"))
	good := map[string]bool{}
	var batch []*kgo.Record
	for i := range partitions * records {
		value := "poison"
		if i%7 != 3 {
			value = fmt.Sprint(i)
			good[value] = true
		}
		batch = append(batch, &kgo.Record{Topic: "mixed", Partition: int32(i / records), Value: []byte(value)})
	}
	q.must(dial(t, q.cluster, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(q.ctx, batch...).FirstErr())
	c := q.shareConsumer("mixed")
	defer func() { c.Close() }()
	for failures := 0; len(good) > 0; {
		polled := c.PollFetches(q.ctx).Records()
		if q.ctx.Err() != nil {
			t.Fatalf("never processed: %v", good)
		}
		time.Sleep(20 * time.Millisecond) // processing, while the client fetches more
		status := kgo.AckAccept
		if slices.ContainsFunc(polled, func(r *kgo.Record) bool { return string(r.Value) == "poison" }) {
			status, failures = kgo.AckRelease, failures+1
			if failures%3 == 0 {
				c.Close()
				c = q.shareConsumer("mixed")
				continue
			}
		}
		for _, r := range polled {
			r.Ack(status)
			if status == kgo.AckAccept {
				delete(good, string(r.Value))
			}
		}
	}
}

func TestLastDeliveryOutlastsBrokerRestart(t *testing.T) {
	for name, stop := range map[string]func(*troupetest.Cluster, int){
		"stop": (*troupetest.Cluster).Stop, "kill": (*troupetest.Cluster).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			q := newQueue(t)
			q.must(q.set("share.delivery.count.limit", "2"))
			q.fill(1, 1)
			poll := func(c *kgo.Client, delivery int32) *kgo.Record {
				ctx, cancel := context.WithTimeout(q.ctx, 30*time.Second)
				defer cancel()
				for ctx.Err() == nil {
					if got := c.PollFetches(ctx).Records(); len(got) > 0 && got[0].DeliveryCount() == delivery {
						return got[0]
					}
				}
				t.Fatalf("there is no delivery %d", delivery)
				return nil
			}
			first := q.shareConsumer("jobs")
			defer first.Close()
			poll(first, 1).Ack(kgo.AckRelease)
			poll(first, 2)
			leader := q.cluster.Leader("jobs", 0)
			stop(q.cluster, leader)
			q.cluster.Restart(leader)
			poll(first, 3)
		})
	}
}
