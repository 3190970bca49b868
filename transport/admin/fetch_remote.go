package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/batches"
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
	rest := batches.Span{Topic: f.about.Topic, Partition: f.partition, From: f.offset, To: f.end(got)}
	leader := c.Broker(int(f.about.Partitions[f.partition].Leader))
	if withheld, err := rest.Withheld(ctx, leader); !withheld {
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
	return len(got.RecordBatches) == 0 && f.offset < f.end(got)
}

func (f partitionFetch) end(got *kmsg.FetchResponseTopicPartition) int64 {
	if f.committed {
		return got.LastStableOffset
	}
	return got.HighWatermark
}
