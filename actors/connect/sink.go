package connect

import (
	"context"
	"log/slog"
	"time"
)

// Partition is one of a topic.
type Partition struct {
	Topic     string
	Partition int32
}

// Sink is one task of a sink connector. One goroutine calls its methods, one at a time.
//
// Records come in the order of their partitions. After a failure those since the last committed offset come again: a sink whose writes can be repeated, or that
// keeps offsets beside what it writes (Open), has each record once.
type Sink interface {
	Start(ctx context.Context, task SinkTask) error
	// Open gives the task partitions. For those in the answer it begins at these offsets, whatever the consumer group has committed. A sink that keeps
	// offsets never answers nil, also when it has none yet: then dead letters are written before it gets past them.
	Open(ctx context.Context, partitions []Partition) (map[Partition]int64, error)
	// Put takes records: they may be written now or at the next Flush. An error that wraps ErrRetriable has the same records put again after a pause; a
	// *RecordError blames one record, which is tolerated or not as errors.tolerance says, and the others are put again; any other error ends the task.
	Put(ctx context.Context, records []Record) error
	// Flush makes last what was put. Its answer has the offsets that may be committed, each that of the next record to come, by the records' Original; nil stands
	// for everything put. One that is further than the last Put without an error is not committed. After an error that wraps ErrRetriable it is called again; any
	// other ends the task.
	Flush(ctx context.Context) (map[Partition]int64, error)
	// Close takes partitions away. Flush was called before, unless the task failed or the partitions are lost already.
	Close(ctx context.Context, partitions []Partition) error
	// Stop gives back what Start took. It is called after every Start, also one that failed.
	Stop()
}

// SinkTask is what a task of a sink connector is given.
type SinkTask struct {
	Connector string
	ID        int // 0 is the first
	Config    Config
	// Report leaves out a record that the sink did not want, and hands it to the dead letter queue if there is one. Where errors.tolerance does not allow that it
	// returns the error, which ends the task when Put returns it. Any goroutine may call it. Source: KIP-610.
	Report func(Record, error) error
	Log    *slog.Logger
	// OriginalValue returns the value of a record as it is in the topic, before converters and transforms.
	OriginalValue func(Record) []byte
	// Topics may be used from Open on.
	Topics TopicReader
}

// TopicReader describes the topics that a sink reads. Errors that may pass wrap ErrRetriable.
type TopicReader interface {
	// ID returns the topic ID in Kafka's text form. It changes when a topic is deleted and created again.
	ID(ctx context.Context, topic string) (string, error)
	// Settings returns the topic's configuration, defaults included.
	Settings(ctx context.Context, topic string) (Config, error)
	// Offsets returns the range of each partition, by partition number.
	Offsets(ctx context.Context, topic string) ([]OffsetRange, error)
}

// OffsetRange is the log start offset and the high watermark of a partition. Both are -1 if it is unavailable.
type OffsetRange struct{ Start, End int64 }

// Tracker is a Sink that accounts for every offset, also for those without a record.
type Tracker interface {
	// FlushInterval is the time between calls of Flush, in place of offset.flush.interval.ms.
	FlushInterval() time.Duration
	// Advance says that all records before next have been put. The other offsets were transaction markers, or records
	// that were aborted, compacted or filtered.
	Advance(p Partition, next int64)
	// Deleted says that the offsets before start are gone, and that reading continues there. An error ends the task.
	Deleted(p Partition, start int64) error
}
