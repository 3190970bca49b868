package compat

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestFranzGoCopiesExactlyOnceOverThreeNodes: the partitions, the group and the transactional ids of the copiers are on different nodes. Each client
// knows one node at first, and not the same, and every third transaction is aborted and done again.
func TestFranzGoCopiesExactlyOnceOverThreeNodes(t *testing.T) {
	const copiers, partitions = 3, 6
	c, err := process.StartCluster(binary, t.TempDir(), 3, testkit.Ports(t, 9), map[string]string{
		"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "6", "transaction.state.log.num.partitions": "6",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client := func(seed int, options ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Addrs()[seed]))...)
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}
	writer := client(0, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer writer.Close()
	if made, err := kadm.NewClient(writer).CreateTopics(ctx, partitions, 1, nil, "in", "out"); err != nil || made.Error() != nil {
		t.Fatal(err, made.Error())
	}
	write := func(topic string, values ...string) {
		var records []*kgo.Record
		for i, v := range values {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: []byte(v)})
		}
		if err := writer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	var want []string
	for i := range records() / 10 {
		want = append(want, string(line(i)))
	}
	write("in", want...)

	copying, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, copiers)
	for i := range copiers {
		go func() {
			ended <- copyRecords(copying, kgo.SeedBrokers(c.Addrs()[i]), kgo.TransactionalID(fmt.Sprint("copier-", i)))
		}()
	}
	reader := client(1, kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer reader.Close()
	var got []string
	read := func(atLeast int) {
		for len(got) < atLeast {
			fetches := reader.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("after %d of %d records: %v", len(got), atLeast, err)
			}
			fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
		}
	}
	read(len(want))
	stop()
	for range copiers {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	ends := slices.Repeat([]string{"the end"}, partitions) // behind whatever was copied twice
	write("out", ends...)
	read(len(want) + partitions)
	want = append(want, ends...)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("%d records came out, want %d, or others", len(got), len(want))
	}
}

// copyRecords copies from "in" to "out" in transactions until the context ends.
func copyRecords(ctx context.Context, options ...kgo.Opt) error {
	s, err := kgo.NewGroupTransactSession(append(options, kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("in"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for round := 0; ctx.Err() == nil; round++ {
		fetches := s.PollRecords(ctx, 100)
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := s.Begin(); err != nil {
			return err
		}
		failed := kgo.AbortingFirstErrPromise(s.Client())
		fetches.EachRecord(func(r *kgo.Record) {
			s.Produce(ctx, &kgo.Record{Topic: "out", Key: strconv.AppendInt(nil, r.Offset, 10), Value: r.Value}, failed.Promise())
		})
		if _, err := s.End(context.WithoutCancel(ctx), kgo.TransactionEndTry(failed.Err() == nil && round%3 != 1)); err != nil {
			return err
		}
	}
	return nil
}
