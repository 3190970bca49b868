package batches

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// listTimeout bounds the lookup of a log's start. After a failure the next fetch causes another one.
const listTimeout = 5 * time.Second

// Gap is a range of offsets that retention or DeleteRecords removed before a consumer read them. To is exclusive.
type Gap struct {
	Topic     string
	Partition int32
	From, To  int64
	Resume    int64 // where the consumer continues: To, unless it resets to the end
}

func (g Gap) Error() string {
	return fmt.Sprintf("data loss: offsets %d to %d of partition %d of topic %s were deleted before they were read",
		g.From, g.To-1, g.Partition, g.Topic)
}

// GapDetector finds the gaps of a franz-go consumer, which by itself resets its position silently. Only offsets below
// the log start count, so compaction and aborted transactions cause no gap.
//
// The client needs kgo.ConsumeResetOffset(kgo.NoResetOffset()), its own kgo.ConsumeStartOffset, and
// kgo.KeepControlRecords, without which a deleted transaction marker would count as unread.
type GapDetector struct {
	// Stop keeps a partition in front of its gap, and leaves other out-of-range errors to the caller.
	Stop bool
	// Latest resumes at the end instead of the log start if the very first offset is out of range.
	Latest bool

	mu        sync.Mutex
	positions map[topicPartition]position // guarded by mu
}

type topicPartition struct {
	topic     string
	partition int32
}

type position struct {
	next int64 // negative: the consumer has no offset yet, so it cannot have missed anything
	read bool  // records have arrived since Expect
}

// Expect sets the offset at which the consumer starts to read a partition; a negative one means that it has none. It
// may be called from any goroutine.
func (d *GapDetector) Expect(topic string, partition int32, offset int64) {
	d.set(topicPartition{topic, partition}, position{next: offset})
}

func (d *GapDetector) set(at topicPartition, p position) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.positions == nil {
		d.positions = map[topicPartition]position{}
	}
	d.positions[at] = p
}

func (d *GapDetector) get(at topicPartition) position {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p, ok := d.positions[at]; ok {
		return p
	}
	return position{next: -1}
}

// Check must see the result of every poll before its records and errors are used. It returns the new gaps, moves the
// client past them, and removes the out-of-range errors that it has handled from fetches. If a log has lost records
// that were already read, the error becomes a *kgo.ErrDataLoss.
func (d *GapDetector) Check(ctx context.Context, client *kgo.Client, fetches kgo.Fetches) (gaps []Gap) {
	moves := map[string]map[int32]kgo.EpochOffset{}
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				f, at := &topic.Partitions[i], topicPartition{topic.Topic, topic.Partitions[i].Partition}
				if _, moved := moves[at.topic][at.partition]; moved { // fetched before the move takes effect
					f.Records, f.Err = nil, nil
					continue
				}
				from := d.get(at).next
				start, resume := d.check(ctx, client, at, f)
				if 0 <= from && from < start {
					gaps = append(gaps, Gap{at.topic, at.partition, from, start, max(start, resume)})
				}
				if resume < 0 {
					continue
				}
				if moves[at.topic] == nil {
					moves[at.topic] = map[int32]kgo.EpochOffset{}
				}
				moves[at.topic][at.partition] = kgo.EpochOffset{Epoch: -1, Offset: resume}
			}
		}
	}
	client.SetOffsets(moves)
	return gaps
}

// check returns the offset below which records are known to be deleted, and where to move the client. Either may be -1.
func (d *GapDetector) check(ctx context.Context, client *kgo.Client, at topicPartition, f *kgo.FetchPartition,
) (start, resume int64) {
	if errors.Is(f.Err, kerr.OffsetOutOfRange) {
		return d.outOfRange(ctx, client, at, f)
	}
	if len(f.Records) == 0 {
		return -1, -1
	}
	start = -1
	if p := d.get(at); !p.read { // without metadata for a partition, the client clamps its first offset to the log
		start = min(f.LogStartOffset, f.Records[0].Offset)
		if d.Stop && 0 <= p.next && p.next < start {
			f.Records = nil
			return start, p.next
		}
	}
	d.set(at, position{f.Records[len(f.Records)-1].Offset + 1, true})
	return start, -1
}

func (d *GapDetector) outOfRange(ctx context.Context, client *kgo.Client, at topicPartition, f *kgo.FetchPartition,
) (start, resume int64) {
	const earliest, latest = -2, -1
	p, cause := d.get(at), f.Err
	start, err := listOffset(ctx, client, at, earliest)
	resume = start
	if err == nil && d.Latest && !p.read {
		resume, err = listOffset(ctx, client, at, latest)
	}
	f.Err = nil
	switch deleted := p.next < start; {
	case err != nil:
		if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable {
			f.Err = fmt.Errorf("%w; listing the log start offset: %w", cause, err)
		}
		return -1, -1
	case d.Stop && p.next >= 0:
		if !deleted {
			f.Err = cause
		}
		return start, -1
	case p.read && !deleted:
		f.Err = &kgo.ErrDataLoss{
			Topic: at.topic, Partition: at.partition, ConsumedTo: p.next, ConsumedToEpoch: -1,
			ResetTo: resume, ResetToEpoch: -1,
		}
	}
	d.set(at, position{resume, p.read})
	return start, resume
}

func listOffset(ctx context.Context, client *kgo.Client, at topicPartition, timestamp int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	req, row := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	row.Partition, row.Timestamp = at.partition, timestamp
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: at.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{row}},
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return -1, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return -1, kerr.UnknownServerError
	}
	got := resp.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}
