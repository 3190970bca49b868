package task

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
)

// Unread reports whether a partition has anything to read from an offset on, also if its leader is slow to return it.
func Unread(ctx context.Context, client *kgo.Client, topic string, partition int32, from int64) (bool, error) {
	return batches.Span{Topic: topic, Partition: partition, From: from, To: math.MaxInt64}.Remaining(ctx, client)
}
