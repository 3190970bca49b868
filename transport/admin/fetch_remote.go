package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// downloadPoll is how long a leader holds one fetch for a download. Other fetches on its connection wait meanwhile.
const downloadPoll = 250 * time.Millisecond

// fetchBothTiers fetches, and repeats that while the leader downloads the records. A caller would take the empty
// response for the end of the log. A download that outlasts the timeout is an error, returned with the last response.
func (c *Client) fetchBothTiers(ctx context.Context, f partitionFetch) (*kmsg.FetchResponseTopicPartition, error) {
	got, err := c.fetchAtOnce(ctx, f)
	if err != nil || !f.unanswered(got) {
		return got, err
	}
	if remote, err := c.isRemote(ctx, f); !remote {
		return got, err
	}
	limit := time.Now().Add(c.config.Timeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(limit) {
		limit = deadline
	}
	for time.Until(limit) > 2*downloadPoll { // cancelling a fetch would close its connection
		if got, err = c.fetch(ctx, f, downloadPoll); err != nil || !f.unanswered(got) {
			return got, err
		}
	}
	return got, fmt.Errorf("the leader is still downloading offset %d from the object store; try again", f.offset)
}

// unanswered reports whether a response has no batch although the offset is below the end of the log.
func (f partitionFetch) unanswered(got *kmsg.FetchResponseTopicPartition) bool {
	end := got.HighWatermark
	if f.committed {
		end = got.LastStableOffset
	}
	return len(got.RecordBatches) == 0 && f.offset < end
}

// isRemote reports whether the offset is below the leader's local log. If it is not, an empty response means that
// compaction has removed the last records.
func (c *Client) isRemote(ctx context.Context, f partitionFetch) (bool, error) {
	one := f.about
	one.Partitions = kadm.PartitionDetails{f.partition: f.about.Partitions[f.partition]}
	l := &offsetLister{client: c, topics: kadm.TopicDetails{one.Topic: one}, failed: map[TopicPartition]error{}}
	local, _ := l.list(ctx, localStartTimestamp, false).Lookup(one.Topic, f.partition)
	if errors.Is(local.Err, kerr.UnsupportedVersion) || local.Timestamp > 0 { // the broker predates tiered storage
		return false, nil
	}
	return local.Err == nil && f.offset < local.Offset, local.Err
}
