package tiered

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAReaderOfDeletedRecordsIsToldTheNewStart(t *testing.T) {
	w := create(t, nil)
	w.produce(numbered(0, 2000)...)
	w.awaitRemoteOnly()
	c := w.dial(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxPartitionBytes(1), kgo.KeepRetryableFetchErrors())
	w.must(c.PollFetches(w.ctx).Err())
	before := len(w.objects())
	w.deleteBefore(1900)
	testkit.Until(w, "the objects are deleted", func() bool { return len(w.objects()) < before/4 })
	var err error
	for err == nil {
		err = c.PollFetches(w.ctx).Err()
	}
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("the reader gets %v", err)
	}
	w.expectNoProblem()
}

func TestAFetchOfManyPartitionsSharesASmallCache(t *testing.T) {
	t.Parallel()
	const cacheBytes, remote, each = 1 << 20, 4, 100
	w := start(t, t.TempDir(), troupetest.Set("remote.storage.cache.bytes", fmt.Sprint(cacheBytes)),
		troupetest.Set("remote.storage.object.bytes", "400000"))
	w.CreateTopic(topic, remote)
	w.CreateTopic("local", 1)
	producer := w.dial(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(100_000))
	for i := range (remote + 1) * each {
		r := &kgo.Record{Partition: int32(i / each), Value: fmt.Appendf(nil, "%020000d", i%each)}
		if r.Partition == remote {
			r.Topic, r.Partition = "local", 0
		}
		producer.Produce(w.ctx, r, nil)
	}
	w.must(producer.Flush(w.ctx))
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	testkit.Until(w, "the local logs are empty", func() bool {
		starts, err := w.admin.ListLocalLogStartOffsets(w.ctx, topic)
		empty := 0
		starts.Each(func(o kadm.ListedOffset) { empty += int(o.Offset / each) })
		return err == nil && empty == remote
	})
	c, next := w.dial(kgo.ConsumeTopics(topic, "local"), kgo.FetchMaxPartitionBytes(100_000)), map[string]int64{}
	for read := 0; read < (remote+1)*each; {
		fetches := c.PollFetches(w.ctx)
		w.must(fetches.Err())
		for _, r := range fetches.Records() {
			name := fmt.Sprint(r.Topic, r.Partition)
			if r.Offset != next[name] || string(r.Value) != fmt.Sprintf("%020000d", r.Offset) {
				t.Fatalf("read offset %d of %s, want %d", r.Offset, name, next[name])
			}
			next[name], read = r.Offset+1, read+1
		}
		if size := w.status(1).CacheBytes; size > cacheBytes {
			t.Fatalf("the cache has %d bytes", size)
		}
	}
}

func TestReadCommittedDownloadsEachChunkOnce(t *testing.T) {
	w := create(t, nil)
	c := w.dial(kgo.TransactionalID("x"))
	for i := range 20 {
		w.must(c.BeginTransaction())
		w.must(c.ProduceSync(w.ctx, numbered(0, 40)...).FirstErr())
		w.must(c.EndTransaction(w.ctx, i%2 == 0))
	}
	last := kgo.StringRecord("last")
	w.produce(last)
	w.awaitRemoteOnly()
	testkit.Until(w, "the small chunks are merged", func() bool { return !w.stores("/shared/") })
	for range 3 {
		if got := w.read(last.Offset); len(got) != 401 {
			t.Fatalf("read %d records", len(got))
		}
	}
	if s := w.status(1); s.CacheHits+s.CacheMisses > int64(len(w.objects())) {
		t.Errorf("%d downloads for %d objects", s.CacheHits+s.CacheMisses, len(w.objects()))
	}
}

func TestANewReplicaCopiesOnlyTheTailAndServesTheRest(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Nodes(2))
	_, err := w.admin.CreateTopic(w.ctx, 1, 1, nil, topic)
	w.must(err)
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	w.produce(numbered(0, 1000)...)
	w.awaitRemoteOnly()
	w.set("local.retention.ms=86400000")
	w.produce(numbered(1000, 1100)...)
	old := w.Leader(topic, 0)
	target := kadm.AlterPartitionAssignmentsReq{topic: {0: {int32(3 - old)}}}
	moved, err := w.admin.AlterPartitionAssignments(w.ctx, target)
	w.must(errors.Join(err, moved.Error()))
	testkit.Until(w, "the partition has moved", func() bool { return w.Leader(topic, 0) != old })
	if start := w.offset(earliestLocal); start != 1000 || w.status(3-old).CacheMisses != 0 {
		t.Errorf("the new replica starts at offset %d, after %d downloads", start, w.status(3-old).CacheMisses)
	}
	dirs, err := w.admin.DescribeBrokerLogDirs(w.ctx, int32(3-old), kadm.TopicsSet{topic: {0: {}}})
	w.must(err)
	if dirs.Size() < 10_000 || dirs.Size() > 20_000 {
		t.Errorf("the replica's size is %d bytes, want that of its 100 local records", dirs.Size())
	}
	w.expect(0, 1100)
}

func TestAShareGroupGetsRemoteRecordsOnceAndDeadLettersKeepThem(t *testing.T) {
	w := create(t, nil, troupetest.Set("errors.deadletterqueue.auto.create.topics.enable", "true"),
		troupetest.Set("share.coordinator.state.topic.num.partitions", "1"))
	want := numbered(0, 300)
	w.produce(want...)
	w.awaitRemoteOnly()
	group := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.jobs")},
			{Name: "errors.deadletterqueue.copy.record.enable", Value: new("true")},
		},
	}
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{group}}
	resp, err := req.RequestWith(w.ctx, w.client)
	w.must(err)
	w.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	c, rejected := w.dial(kgo.ShareGroup("workers"), kgo.ConsumeTopics(topic)), int64(137)
	for seen := map[int64]bool{}; len(seen) < len(want); w.must(w.ctx.Err()) {
		for _, r := range c.PollFetches(w.ctx).Records() {
			if seen[r.Offset] || r.DeliveryCount() != 1 || string(r.Value) != string(want[r.Offset].Value) {
				t.Fatalf("delivery %d of offset %d: %s", r.DeliveryCount(), r.Offset, r.Value)
			}
			seen[r.Offset] = true
			if r.Offset == rejected {
				r.Ack(kgo.AckReject)
			}
		}
	}
	w.must(c.FlushAcks(w.ctx))
	letters := w.dial(kgo.ConsumeTopics("dlq.jobs"), kgo.MetadataMaxAge(100*time.Millisecond))
	testkit.Until(w, "the dead letter arrives", func() bool {
		ctx, cancel := context.WithTimeout(w.ctx, time.Second)
		defer cancel()
		got := letters.PollFetches(ctx).Records()
		if len(got) > 0 && string(got[0].Value) != string(want[rejected].Value) {
			t.Errorf("the dead letter has the value %q", got[0].Value)
		}
		return len(got) > 0
	})
}

func TestALongScanLeavesMostOfTheCacheFree(t *testing.T) {
	t.Parallel()
	const records, recordBytes = 400, 500_000
	w := start(t, t.TempDir(), troupetest.Set("remote.storage.object.bytes", "1100000"))
	w.CreateTopic(topic, 1)
	w.set("remote.storage.enable=true", "local.retention.ms=1", "durability=os")
	producer, value := w.dial(kgo.ProducerBatchMaxBytes(1_000_000)), make([]byte, recordBytes)
	for range records {
		producer.Produce(w.ctx, &kgo.Record{Value: value}, nil)
	}
	w.must(producer.Flush(w.ctx))
	w.awaitRemoteOnly()
	c := w.dial(kgo.ConsumeTopics(topic))
	for read := 0; read < records; {
		fetches := c.PollFetches(w.ctx)
		w.must(fetches.Err())
		read += fetches.NumRecords()
	}
	if size := w.status(1).CacheBytes; size > records*recordBytes*9/10 {
		t.Errorf("the cache has %d bytes", size)
	}
}
