package redrive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/transport/admin"
)

const (
	transactionRecordsMax = 100 // what read_uncommitted consumers can see twice after a kill
	transactionAgeMax     = time.Second
	recordSizeMax         = 64 << 20 // bytes; below that, the topic's limit decides
)

// writer commits records together with an offset. An interrupt cancels none of its writes.
//
// franz-go commits offsets only for group members, and does not end a transaction without records. So the writer sends
// those requests itself, in the versions before KIP-890, in which a commit keeps the producer epoch.
type writer struct {
	client        *admin.Client
	name          string // the transactional ID and the group
	producerID    int64
	producerEpoch int16
	began         time.Time // of the open transaction's first record, or zero
	failed        error     // once set, nothing commits
}

// newWriter fences the previous writer of this name, and aborts its open transaction.
func newWriter(ctx context.Context, config admin.Config, name string) (*writer, error) {
	config.Options = slices.Concat(config.Options, []kgo.Opt{
		kgo.TransactionalID(name), kgo.MaxVersions(kversion.V3_9_0()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(recordSizeMax),
	})
	c, err := admin.Connect(ctx, config)
	if err != nil {
		return nil, err
	}
	w := &writer{client: c, name: name}
	err = retry(ctx, c, func(ctx context.Context) (err error) {
		w.producerID, w.producerEpoch, err = c.ProducerID(ctx)
		return err
	})
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("transactional ID %q: %w", name, err)
	}
	return w, nil
}

// write waits for the acknowledgement, and returns a refusal if the topic rejects the record. With several records in
// flight, a rejection would need an abort, and share groups by default also receive aborted records.
func (w *writer) write(ctx context.Context, r *kgo.Record) error {
	if w.began.IsZero() {
		w.began = time.Now()
		if err := w.client.BeginTransaction(); err != nil {
			return w.fail("beginning a transaction", err)
		}
	}
	done := make(chan error, 1)
	w.client.Produce(context.WithoutCancel(ctx), r, func(_ *kgo.Record, err error) { done <- err })
	err := context.DeadlineExceeded
	select {
	case err = <-done:
	case <-time.After(w.client.Config().Timeout): // franz-go does not cancel a record in flight
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge),
		errors.Is(err, kerr.InvalidRecord), errors.Is(err, kerr.InvalidTopicException):
		return refusal(fmt.Sprintf("topic %q rejects the record: %v", r.Topic, err))
	}
	return w.fail(fmt.Sprintf("writing to topic %q", r.Topic), err)
}

func (w *writer) wrote(r *kgo.Record) bool {
	return r.ProducerID == w.producerID && r.ProducerEpoch == w.producerEpoch
}

// due reports whether the open transaction has delayed read_committed consumers for long enough.
func (w *writer) due() bool { return !w.began.IsZero() && time.Since(w.began) > transactionAgeMax }

func (w *writer) commit(ctx context.Context, at position, metadata string) error {
	if w.failed != nil {
		return w.failed
	}
	ctx, cancel := w.client.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	for _, request := range append(w.store(at, metadata), w.end(true)) {
		if err := transact(ctx, w.client, request); err != nil {
			return w.fail(fmt.Sprintf("the commit to group %q was not confirmed", w.name), err)
		}
	}
	w.began = time.Time{}
	// This resets franz-go's state. The coordinator takes it for a retry of the commit.
	if err := w.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return w.fail("the last commit was not confirmed", err)
	}
	return nil
}

// store returns the requests that add an offset to the transaction.
func (w *writer) store(at position, metadata string) []kmsg.Request {
	add := &kmsg.AddOffsetsToTxnRequest{
		TransactionalID: w.name, ProducerID: w.producerID, ProducerEpoch: w.producerEpoch, Group: w.name,
	}
	offsets := []kmsg.TxnOffsetCommitRequestTopicPartition{
		{Partition: at.partition, Offset: at.offset, LeaderEpoch: -1, Metadata: &metadata},
	}
	store := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: w.name, ProducerID: w.producerID, ProducerEpoch: w.producerEpoch, Group: w.name,
		Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: at.topic, Partitions: offsets}},
	}
	return []kmsg.Request{add, store}
}

func (w *writer) end(commit bool) kmsg.Request {
	return &kmsg.EndTxnRequest{
		TransactionalID: w.name, ProducerID: w.producerID, ProducerEpoch: w.producerEpoch, Commit: commit,
	}
}

func (w *writer) fail(what string, err error) error {
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		what = "another run has taken over, or the transaction timed out"
	}
	w.failed = fmt.Errorf("%s: %w", what, err)
	return w.failed
}

func (w *writer) close(ctx context.Context, partitions []admin.PartitionRange) {
	defer w.client.Close()
	if w.failed != nil {
		_ = transact(context.WithoutCancel(ctx), w.client, w.end(false)) // or the next run or its timeout aborts it
		return
	}
	_, _ = fetchProgress(ctx, w.client, w.name, partitions, true) // only waits, so that a dry run sees the last commit
}
