package browse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const (
	batchOverhead  = 96  // bytes, at most, of a batch with one record, besides its key, value and headers
	headerFraming  = 8   // bytes, at most, of the lengths in a header
	clientBatchMin = 512 // the smallest limit that franz-go accepts
	clientBatchMax = 64 << 20
)

// Written is the result of Write.
type Written struct {
	Records    int                `json:"records" doc:"acknowledged, or valid in a dry run"`
	Partitions []WrittenPartition `json:"partitions,omitempty"`
	Atomic     bool               `json:"atomic" doc:"there is one record, or a transaction holds them all"`
}

// WrittenPartition tells where records went.
type WrittenPartition struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset" doc:"of the first record"`
	Records   int   `json:"records"`
}

// WriteOptions are the options of Write.
type WriteOptions struct {
	DryRun bool
	// Atomic writes several records in a transaction. With OrPlain, they are written without one if it cannot begin.
	Atomic, OrPlain bool
}

// Write checks all records against the topic and then, except in a dry run, produces them with acks=all. Partition -1
// chooses by key. Without a transaction, an error says how many records were acknowledged.
func Write(ctx context.Context, c *admin.Client, topic string, records []*kgo.Record, o WriteOptions) (Written, error) {
	options, err := validate(ctx, c, topic, records)
	if err != nil {
		return Written{}, err
	}
	config := c.Config()
	config.Options = slices.Concat(config.Options, options, []kgo.Opt{kgo.RecordPartitioner(recordjson.Partitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression())})
	if o.Atomic && len(records) > 1 {
		out, begun, err := writeTransaction(ctx, config, records, o.DryRun)
		if !o.OrPlain || begun {
			return out, err
		}
	}
	if o.DryRun {
		return Written{Records: len(records), Atomic: len(records) == 1}, nil
	}
	config.Options = append(config.Options, kgo.AllowIdempotentProduceCancellation())
	producer, err := admin.Connect(ctx, config)
	if err != nil {
		return Written{}, err
	}
	defer producer.Close()
	results := producer.ProduceSync(ctx, records...)
	out := summarize(results)
	out.Atomic = len(records) == 1
	if results.FirstErr() != nil {
		p := problem.Explain(producer.Explain(results.FirstErr()))
		p.What = fmt.Sprintf("%d of %d records were acknowledged: %s", out.Records, len(records), p.What)
		return out, p
	}
	return out, nil
}

func summarize(results kgo.ProduceResults) (out Written) {
	partitions := map[int32]WrittenPartition{}
	for _, r := range results {
		if p := partitions[r.Record.Partition]; r.Err == nil {
			p.Records++
			if p.Records == 1 {
				p.Partition, p.Offset = r.Record.Partition, r.Record.Offset
			}
			partitions[p.Partition] = p
			out.Records++
		}
	}
	for _, p := range slices.Sorted(maps.Keys(partitions)) {
		out.Partitions = append(out.Partitions, partitions[p])
	}
	return out
}

// validate sets the records' topic and returns the producer options that suit both.
func validate(ctx context.Context, c *admin.Client, name string, records []*kgo.Record) (options []kgo.Opt, _ error) {
	topic, err := describe(ctx, c, name, nil)
	if err != nil {
		return nil, err
	}
	sizeMax, compacted := int64(clientBatchMax), false
	resources, _ := c.Admin.DescribeTopicConfigs(ctx, name) // without DESCRIBE_CONFIGS, only the broker checks
	settings, _ := resources.On(name, nil)
	for _, s := range settings.Configs {
		if n, err := strconv.ParseInt(s.MaybeValue(), 10, 32); err == nil && s.Key == "max.message.bytes" {
			sizeMax = min(sizeMax, n)
		}
		compacted = compacted || s.Key == "cleanup.policy" && strings.Contains(s.MaybeValue(), "compact")
	}
	batchSize := max(clientBatchMin, min(sizeMax, 256<<10))
	for i, r := range records {
		size := batches.Size(r) + batchOverhead + headerFraming*int64(len(r.Headers))
		switch {
		case r.Partition < -1 || int(r.Partition) >= len(topic.Partitions):
			err = fmt.Errorf("topic %q has no partition %d; repartition=true chooses by key", name, r.Partition)
		case size > sizeMax:
			err = fmt.Errorf("about %d bytes exceed max.message.bytes, which is %d", size, sizeMax)
		case compacted && r.Key == nil:
			err = fmt.Errorf("the compacted topic %q needs a key", name)
		}
		if err != nil {
			return nil, problem.Usage("nothing was written", "record %d: %v", i+1, err)
		}
		if p, named := topic.Partitions[r.Partition]; named && p.Leader < 0 {
			return nil, &problem.Error{What: fmt.Sprintf("partition %d of topic %q has no leader", r.Partition, name),
				Next: "nothing was written; try again later", Cause: kerr.LeaderNotAvailable}
		}
		r.Topic, batchSize = name, max(batchSize, size)
	}
	for _, p := range topic.Partitions {
		if p.Leader < 0 { // a key may belong there
			options = []kgo.Opt{kgo.RecordDeliveryTimeout(max(time.Second, c.Config().Timeout))}
		}
	}
	return append(options, kgo.ProducerBatchMaxBytes(int32(batchSize))), nil
}
