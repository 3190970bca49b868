package releases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// records fills several segments, with every compression codec.
var records = fixture{
	level: 1,
	store: func(d *deployment) {
		d.createTopic("records -p 3 -c segment.bytes=1048576")
		for _, codec := range []kgo.CompressionCodec{
			kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
			kgo.ZstdCompression(),
		} {
			d.writeRecords(codec)
		}
	},
	verify: func(d *deployment) {
		d.writeRecords(kgo.SnappyCompression())
		for partition := range int32(3) {
			var want []*kgo.Record
			for batch := range d.stored.Batches {
				want = append(want, d.batch(partition, batch)...)
			}
			d.expect(want)
		}
		d.await("offset for a timestamp", 30, func() (any, error) {
			offsets, err := d.admin.ListOffsetsAfterMilli(d.ctx, d.stored.Batches[0]+30, "records")
			return offsets["records"][0].Offset, err
		})
	},
}

func (d *deployment) writeRecords(codec kgo.CompressionCodec) {
	// Releases forget the producer of records older than a day at each retention check, and append its retries again.
	start := time.Now().Add(-time.Hour).UnixMilli()
	n := len(d.stored.Batches)
	d.stored.Batches = append(d.stored.Batches, start)
	all := slices.Concat(d.batch(0, n), d.batch(1, n), d.batch(2, n))
	d.produce(d.client(kgo.ProducerBatchCompression(codec)), "records", all...)
}

// batch returns the records that one write adds to a partition.
func (d *deployment) batch(partition int32, batch int) (out []*kgo.Record) {
	const size = 40
	for i := range int64(size) {
		n := int64(batch)*size + i
		timestamp := time.UnixMilli(d.stored.Batches[batch] + i)
		r := &kgo.Record{Topic: "records", Partition: partition, Offset: n, Timestamp: timestamp}
		if n%10 != 0 { // the others have a null key and a null value
			r.Key = fmt.Append(nil, "key-", partition)
			r.Value = []byte(strings.Repeat(fmt.Sprintf("%04d", n), 10_000))
			r.Headers = []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, n)}, {Key: "null"}}
		}
		out = append(out, r)
	}
	return out
}

// compactedTopic leaves a log that the release has compacted, with a gap and a tombstone.
var compactedTopic = fixture{
	level: 1,
	store: func(d *deployment) {
		d.createTopic("compacted -p 1 -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
		client, record := d.client(), kgo.KeyStringRecord
		kept := []*kgo.Record{record("a", "1"), record("b", "2"), {Key: []byte("c")}}
		d.produce(client, "compacted", kept[0], record("b", "1"), record("c", "1"), kept[1], kept[2])
		d.awaitCompaction(client, kept)
	},
	verify: func(d *deployment) {
		d.expect(d.stored.Compacted)
		client := d.client()
		kept := slices.DeleteFunc(d.stored.Compacted, func(r *kgo.Record) bool { return string(r.Key) == "a" })
		kept = append(kept, d.produce(client, "compacted", kgo.KeyStringRecord("a", "2"))...)
		d.awaitCompaction(client, kept)
	},
}

func (d *deployment) awaitCompaction(client *kgo.Client, kept []*kgo.Record) {
	d.await("obsolete records", 0, func() (any, error) {
		roll := kgo.KeyStringRecord(fmt.Sprint(len(kept)), "rolls the segment")
		kept = append(kept, d.produce(client, "compacted", roll)...)
		return len(d.readThrough(roll)) - len(kept), nil
	})
	d.expect(kept)
	d.stored.Compacted = kept
}

// transactions leaves a committed, an aborted and an open transaction. The next producer epoch aborts the open one. In
// an archive it has timed out, since no timeout can exceed 25 days, and the coordinator must abort it by itself.
var transactions = fixture{
	level: 1,
	store: func(d *deployment) {
		d.createTopic("transactions -p 1")
		client := d.transactionalClient()
		d.begin(client, "committed")
		check(d.t, client.EndTransaction(d.ctx, kgo.TryCommit))
		d.begin(client, "aborted")
		check(d.t, client.EndTransaction(d.ctx, kgo.TryAbort))
		d.begin(client, "open")
	},
	verify: func(d *deployment) {
		stable := d.openTransaction()
		if d.stored.Expiring {
			stable += 2 // the record and its marker
		}
		d.awaitStableOffset(stable)
		client := d.transactionalClient()
		d.begin(client, "committed")
		check(d.t, client.EndTransaction(d.ctx, kgo.TryCommit))
		d.expect(d.stored.Transactions)
		committed := slices.DeleteFunc(slices.Clone(d.stored.Transactions), func(r *kgo.Record) bool {
			return string(r.Value) != "committed"
		})
		d.expect(committed, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		d.begin(client, "open")
	},
}

func (d *deployment) transactionalClient() *kgo.Client {
	timeout := 10 * time.Minute
	if d.archiving {
		timeout = 30 * time.Second
	}
	d.stored.Expiring = d.archiving
	return d.client(kgo.TransactionalID("writer"), kgo.TransactionTimeout(timeout))
}

func (d *deployment) begin(client *kgo.Client, value string) {
	check(d.t, client.BeginTransaction())
	d.stored.Transactions = append(d.stored.Transactions, d.produce(client, "transactions", kgo.StringRecord(value))...)
}

// openTransaction returns the first offset of the transaction that was left open.
func (d *deployment) openTransaction() int64 {
	return d.stored.Transactions[len(d.stored.Transactions)-1].Offset
}

func (d *deployment) awaitStableOffset(want int64) {
	d.await("last stable offset", want, func() (any, error) {
		offsets, err := d.admin.ListCommittedOffsets(d.ctx, "transactions")
		return offsets["transactions"][0].Offset, err
	})
}

// deletions leaves a deleted topic, and one that was created again and then trimmed.
var deletions = fixture{
	level: 1,
	store: func(d *deployment) {
		d.createTopic("gone recreated -p 1")
		d.produceWords("gone", "old")
		d.produceWords("recreated", "old old old")
		run(d.t, d.cli("topic delete gone recreated --yes"))
		d.createTopic("recreated -p 1")
		d.produceWords("recreated", "trimmed 0")
		var start kadm.Offsets
		start.AddOffset("recreated", 0, 1, -1)
		d.await("the trim", nil, func() (any, error) {
			trimmed, err := d.admin.DeleteRecords(d.ctx, start)
			return nil, errors.Join(err, trimmed.Error())
		})
	},
	verify: func(d *deployment) {
		topics, err := d.admin.ListTopics(d.ctx)
		check(d.t, err)
		if topics.Has("gone") {
			d.t.Error("a deleted topic is back")
		}
		d.produceWords("recreated", fmt.Sprint(d.stored.Round+1))
		d.consume("recreated", numbers(d.stored.Round+1))
	},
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
	for _, r := range records {
		r.Context = nil // it has no JSON form
	}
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
