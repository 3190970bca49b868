package tiered

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// Each partition of a wide world is one chunk, and each record one batch.
const wideRecords, wideRecordBytes = 30, 20_000

func wideValue(partition int32, offset int64) []byte {
	return fmt.Appendf(nil, "%0*d", wideRecordBytes, 1000*int64(partition)+offset)
}

// startWide returns a world with remote records whose timestamps are their offsets plus 1.
func startWide(t *testing.T, partitions int32, options ...troupetest.Option) *world {
	t.Parallel()
	w := start(t, t.TempDir(), append(options, troupetest.Set("remote.storage.object.bytes", "700000"))...)
	w.CreateTopic(topic, int(partitions))
	w.set("retention.ms=-1")
	producer := w.dial(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(wideRecordBytes*3/2))
	var records []*kgo.Record
	for p := range partitions {
		for i := range int64(wideRecords) {
			r := &kgo.Record{Partition: p, Value: wideValue(p, i), Timestamp: time.UnixMilli(i + 1)}
			records = append(records, r)
		}
	}
	w.must(producer.ProduceSync(w.ctx, records...).FirstErr())
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	testkit.Until(w, "the local logs are empty", func() bool {
		starts, err := w.admin.ListLocalLogStartOffsets(w.ctx, topic)
		empty := int32(0)
		starts.Each(func(o kadm.ListedOffset) { empty += int32(o.Offset / wideRecords) })
		return err == nil && empty == partitions
	})
	return w
}

// fetchOne checks one record of a wide world, which must come before an unused chunk could have expired.
func (w *world) fetchOne(c *kgo.Client, partition int32, offset int64) {
	w.Helper()
	topics, err := w.admin.ListTopics(w.ctx, topic)
	w.must(err)
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxWaitMillis, req.IsolationLevel = 1, 4000, 1
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}},
	}
	resp, err := req.RequestWith(w.ctx, c.Broker(1))
	w.must(err)
	row := &resp.Topics[0].Partitions[0]
	w.must(kerr.ErrorForCode(row.ErrorCode))
	got, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, row, kgo.DefaultDecompressor(), nil)
	if len(got.Records) != 1 || string(got.Records[0].Value) != string(wideValue(partition, offset)) {
		w.Fatalf("offset %d of partition %d: %d records, or the wrong one", offset, partition, len(got.Records))
	}
}

var (
	cacheOfOneChunk   = troupetest.Set("remote.storage.cache.bytes", "1048576")
	memoryOfSixChunks = []troupetest.Option{
		troupetest.Set("memory.limit.bytes", "67108864"), troupetest.Set("socket.receive.buffer.bytes", "-1"),
	}
)

func TestMoreReadersThanChunksDownloadEachByteAtMostTwice(t *testing.T) {
	const readers = 3
	w := startWide(t, readers, cacheOfOneChunk)
	clients, before := [readers]*kgo.Client{w.dial(), w.dial(), w.dial()}, w.status(1).Downloaded
	for offset := range int64(wideRecords) {
		for p, c := range clients {
			w.fetchOne(c, int32(p), offset)
		}
	}
	if n := w.status(1).Downloaded - before; n > 2*readers*wideRecords*wideRecordBytes*11/10 {
		t.Errorf("%d bytes were downloaded", n)
	}
	w.expectNoProblem()
}

func TestTimestampLookupsOfManyPartitionsPassASlowReader(t *testing.T) {
	const partitions = 12
	w := startWide(t, partitions, cacheOfOneChunk)
	w.fetchOne(w.dial(), 0, 0)
	for _, offset := range []int64{17, 5} { // the second finds the reader's chunk split
		found, err := w.admin.ListOffsetsAfterMilli(w.ctx, offset+1, topic)
		w.must(err)
		for p := range int32(partitions) {
			if o := found[topic][p]; o.Err != nil || o.Offset != offset {
				t.Errorf("found %+v, want offset %d", o, offset)
			}
		}
	}
}

func TestChunksThatExceedTheMemoryAreReadFromFiles(t *testing.T) {
	const partitions = 12
	w := startWide(t, partitions, memoryOfSixChunks...)
	for i := range int32(2 * partitions) {
		w.fetchOne(w.client, i%partitions, int64(i/partitions))
	}
	if s := w.status(1); s.CacheBytes < partitions*wideRecords*wideRecordBytes {
		t.Errorf("the cache has %d bytes after %d misses", s.CacheBytes, s.CacheMisses)
	}
}

func TestReadsContinueWhileTheCacheCannotWriteFiles(t *testing.T) {
	const partitions = 12
	w := startWide(t, partitions, memoryOfSixChunks...)
	dirs, err := w.admin.DescribeBrokerLogDirs(w.ctx, 1, nil)
	w.must(err)
	w.must(os.WriteFile(filepath.Join(dirs.Sorted()[0].Dir, "remote-cache"), nil, 0o600))
	for offset := range int64(3) {
		for p := range int32(partitions) {
			w.fetchOne(w.client, p, offset)
		}
	}
	w.awaitProblem("unavailable")
	if size := w.status(1).CacheBytes; size > 4<<20 {
		t.Errorf("the cache has %d bytes in memory", size)
	}
}
