package records

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// shareEnd decides when consume --share --exit-at-end is done. A time without records only triggers the check of the
// group's offsets, because a leader that is down or downloading returns no records either.
type shareEnd struct {
	app      *shell.App
	client   *admin.Client
	flags    *ConsumeFlags
	topics   []string
	quiet    time.Time // since when no record has arrived
	readable bool      // since the last record, the leaders were found able to return the unfinished ones
}

func (e *shareEnd) received() { e.quiet, e.readable = time.Now(), false }

// reached reports whether the group has no record for this member. It fails if an unfinished record cannot be read.
func (e *shareEnd) reached(ctx context.Context) (bool, error) {
	if !e.flags.atEnd || time.Since(e.quiet) < memberPatience {
		return false, nil
	}
	unfinished, err := e.unfinished(ctx)
	if err != nil {
		return false, fmt.Errorf("share group %q may have unread records: %w", e.flags.share, err)
	}
	if len(unfinished) > 0 && !e.readable { // a download may have just ended
		e.quiet, e.readable = time.Now(), true
		return false, nil
	}
	for _, p := range unfinished {
		e.app.Say("warning: %s-%d has unfinished records from offset %d on; other members may hold them, or they "+
			"wait for a retry", p.Topic, p.Partition, p.Start)
	}
	return true, nil
}

// unfinished returns the positions that are before a record, and an error if a leader cannot return that record.
func (e *shareEnd) unfinished(ctx context.Context) (out admin.SharePositions, _ error) {
	c := e.client
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	topics, err := e.onlineTopics(ctx)
	if err != nil {
		return nil, err
	}
	positions, err := c.ShareOffsets(ctx, e.flags.share)
	if err != nil {
		return nil, err
	}
	for _, p := range positions {
		if !topics.Has(p.Topic) || p.Lag != nil && *p.Lag == 0 {
			continue
		}
		records, err := c.ReadRecords(ctx, topics[p.Topic], p.Partition, p.Start+p.Deleted, 1, true)
		if err != nil {
			return nil, fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, err)
		}
		if len(records) > 0 {
			out = append(out, p)
		}
	}
	return out, nil
}

// onlineTopics describes the subscribed topics, and fails if a partition has no leader.
func (e *shareEnd) onlineTopics(ctx context.Context) (kadm.TopicDetails, error) {
	names, err := e.client.SelectTopics(ctx, e.topics, e.flags.regex)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	topics, err := e.client.Admin.ListTopicsWithInternal(ctx, names...)
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader < 0 {
			err = fmt.Errorf("%s-%d has no leader", p.Topic, p.Partition)
		}
	})
	return topics, err
}
