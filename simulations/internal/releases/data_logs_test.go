package releases

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// records fills several segments, with every compression codec.
func records(d *deployment) func() {
	d.createTopic("records -p 3 -c segment.bytes=1048576 -c retention.ms=-1")
	// Releases forget the producer of records older than a day at each retention check, and append its retries again.
	start := time.Now().Add(-time.Hour).UnixMilli()
	var written [3][]*kgo.Record
	write := func(codec kgo.CompressionCodec) {
		var batch []*kgo.Record
		for i := range 120 {
			n := len(written[i%3])
			r := &kgo.Record{Partition: int32(i % 3), Timestamp: time.UnixMilli(start + int64(n))}
			if n%10 != 0 { // the others have a null key and a null value
				r.Key, r.Value = fmt.Append(nil, "key-", i), []byte(strings.Repeat(fmt.Sprintf("%04d", n), 10_000))
				r.Headers = []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, n)}, {Key: "null"}}
			}
			batch, written[i%3] = append(batch, r), append(written[i%3], r)
		}
		d.produce(d.client(kgo.ProducerBatchCompression(codec)), "records", batch...)
	}
	for _, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
		kgo.ZstdCompression(),
	} {
		write(codec)
	}
	return func() {
		write(kgo.SnappyCompression())
		for _, partition := range written {
			d.expect(partition)
		}
		d.await("offset for a timestamp", 30, func() (any, error) {
			offsets, err := d.admin.ListOffsetsAfterMilli(d.ctx, written[0][30].Timestamp.UnixMilli(), "records")
			return offsets["records"][0].Offset, err
		})
	}
}

// compactedTopic leaves a log that the release has compacted, with a gap and a tombstone.
func compactedTopic(d *deployment) func() {
	d.createTopic("compacted -p 1 -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
	client, record := d.client(), kgo.KeyStringRecord
	kept := []*kgo.Record{record("a", "1"), record("b", "2"), {Key: []byte("c")}}
	d.produce(client, "compacted", kept[0], record("b", "1"), record("c", "1"), kept[1], kept[2])
	compacted := func() {
		d.await("obsolete records", 0, func() (any, error) {
			roll := record(fmt.Sprint(len(kept)), "rolls the segment")
			kept = append(kept, d.produce(client, "compacted", roll)...)
			return len(d.readThrough(roll)) - len(kept), nil
		})
		d.expect(kept)
	}
	compacted()
	return func() {
		client = d.client()
		kept = append(kept[1:], d.produce(client, "compacted", record("a", "2"))...)
		compacted()
	}
}

// transactions leaves a committed, an aborted and an open transaction. The next producer epoch aborts the open one.
func transactions(d *deployment) func() {
	d.createTopic("transactions -p 1")
	var all []*kgo.Record
	opts := []kgo.Opt{kgo.TransactionalID("writer"), kgo.TransactionTimeout(10 * time.Minute)}
	client := d.client(opts...)
	begin := func(value string) {
		check(d.t, client.BeginTransaction())
		all = append(all, d.produce(client, "transactions", kgo.StringRecord(value))...)
	}
	begin("committed")
	check(d.t, client.EndTransaction(d.ctx, kgo.TryCommit))
	begin("aborted")
	check(d.t, client.EndTransaction(d.ctx, kgo.TryAbort))
	begin("open")
	return func() {
		d.await("last stable offset", all[2].Offset, func() (any, error) {
			offsets, err := d.admin.ListCommittedOffsets(d.ctx, "transactions")
			return offsets["transactions"][0].Offset, err
		})
		client = d.client(opts...)
		begin("committed after the upgrade")
		check(d.t, client.EndTransaction(d.ctx, kgo.TryCommit))
		d.expect(all)
		d.expect([]*kgo.Record{all[0], all[3]}, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
}

func (d *deployment) createTopic(args string) {
	run(d.t, d.cli("topic create "+args))
}

// produce returns the records with their offsets set.
func (d *deployment) produce(client *kgo.Client, topic string, records ...*kgo.Record) []*kgo.Record {
	d.t.Helper()
	for _, r := range records {
		r.Topic = topic
	}
	check(d.t, client.ProduceSync(d.ctx, records...).FirstErr())
	return records
}

// readThrough reads the partition of last from its start until it has reached the offset of last.
func (d *deployment) readThrough(last *kgo.Record, opts ...kgo.Opt) (out []*kgo.Record) {
	d.t.Helper()
	from := map[string]map[int32]kgo.Offset{last.Topic: {last.Partition: kgo.NewOffset().AtStart()}}
	client := d.client(append(opts, kgo.ConsumePartitions(from))...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(d.ctx, time.Minute)
	defer cancel()
	for len(out) == 0 || out[len(out)-1].Offset < last.Offset {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			d.t.Fatalf("reading %s up to offset %d, after %d records: %v", last.Topic, last.Offset, len(out), err)
		}
		out = append(out, fetches.Records()...)
	}
	return out
}

// describeRuns shows where the offsets jump or the producer changes, which tells a repeated read from a repeated write.
func describeRuns(records []*kgo.Record) string {
	var runs strings.Builder
	last := &kgo.Record{Offset: -2}
	for _, r := range records {
		if r.Offset != last.Offset+1 || r.ProducerID != last.ProducerID || r.ProducerEpoch != last.ProducerEpoch {
			fmt.Fprintf(&runs, "offset %d: producer %d, producer epoch %d, leader epoch %d, timestamp %d\n",
				r.Offset, r.ProducerID, r.ProducerEpoch, r.LeaderEpoch, r.Timestamp.UnixMilli())
		}
		last = r
	}
	return runs.String()
}

// expect fails unless a partition has exactly these records.
func (d *deployment) expect(want []*kgo.Record, opts ...kgo.Opt) {
	d.t.Helper()
	got := d.readThrough(want[len(want)-1], opts...)
	if len(got) != len(want) {
		d.t.Fatalf("%s has %d records, want %d:\n%s", want[0].Topic, len(got), len(want), describeRuns(got))
	}
	describe := func(r *kgo.Record) string {
		return fmt.Sprintf("offset %d, timestamp %d, key %#v, headers %#v, value %.40q (null: %t)",
			r.Offset, r.Timestamp.UnixMilli(), r.Key, slices.Concat(r.Headers), r.Value, r.Value == nil)
	}
	for i, w := range want {
		if describe(got[i]) != describe(w) || !slices.Equal(got[i].Value, w.Value) {
			d.t.Fatalf("%s-%d:\n got %s\nwant %s", w.Topic, w.Partition, describe(got[i]), describe(w))
		}
	}
}
