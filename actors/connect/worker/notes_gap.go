package worker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect/task"
)

// gapPause is how long nothing may arrive before a reader looks for a gap at the end of a topic.
const gapPause = 200 * time.Millisecond

// skipGaps counts the partitions as read that have neither a record nor an open transaction between the offsets in
// behind and their ends. Compaction leaves such a gap, for which every rebalance would otherwise wait.
func (n *notes) skipGaps(ctx context.Context, topic string, behind map[place]int64, ends kadm.ListedOffsets) {
	if len(behind) == 0 {
		return
	}
	stable, _ := kadm.NewClient(n.client).ListCommittedOffsets(ctx, topic) // after an error, the reader waits
	for p, from := range behind {
		end := ends[topic][p.partition].Offset
		at, listed := stable.Lookup(topic, p.partition)
		if !listed || at.Err != nil || at.Offset < end {
			continue
		}
		more, err := task.Unread(ctx, n.client, topic, p.partition, from)
		if !more && err == nil {
			n.mu.Lock()
			n.next[p] = max(n.next[p], end)
			n.mu.Unlock()
		}
	}
}
