package instance

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reader is a client for catchUp. It reads what is committed, and the markers of transactions too: the last offset of a partition may be one.
func reader(options []kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(options, []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords()})...)
}

// catchUp gives take what cl reads until nothing is left before the ends, which are exclusive. A partition that has come to its end is deleted from left before take is called.
func catchUp(ctx context.Context, cl *kgo.Client, left map[partition]int64, take func(kgo.Fetches) error) error {
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			if p, n := (partition{f.Topic, f.Partition}), len(f.Records); n > 0 && f.Records[n-1].Offset+1 >= left[p] {
				delete(left, p)
			}
		})
		if err := take(fetches); err != nil {
			return err
		}
	}
	return nil
}
