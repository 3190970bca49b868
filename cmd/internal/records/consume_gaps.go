package records

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// offlinePatience is how long a read with an end waits for the leader of a partition, which covers an election.
const offlinePatience = 3 * time.Second

// DirectOptions are what Poll needs of its client. Control records move the position past the markers at the end of a
// log, so that the end is seen to be reached.
func (f *ConsumeFlags) DirectOptions() []kgo.Opt {
	return []kgo.Opt{
		f.Isolation(), kgo.KeepControlRecords(), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	}
}

// reportGaps warns of records that were deleted before they were read, or fails with --stop-on-data-loss.
func (f *ConsumeFlags) reportGaps(a *shell.App, gaps ...batches.Gap) error {
	for _, gap := range gaps {
		if f.stopOnLoss {
			next := "without --stop-on-data-loss or auto.offset.reset=none, consume continues with what is left"
			return &problem.Error{What: gap.Error(), Next: next, Kind: problem.Failed}
		}
		a.Say("warning: %v", gap)
	}
	return nil
}

// offline are the partitions whose offsets are not known yet, with the reason.
type offline struct {
	within    admin.OffsetRange
	committed bool
	parts     map[admin.TopicPartition]error
	since     time.Time
}

// resolveAvailable finds the offsets of a range in those partitions that have a leader, and warns of the others.
func resolveAvailable(a *shell.App, ctx context.Context, c *admin.Client, f *ConsumeFlags, topics []string,
	within admin.OffsetRange,
) ([]admin.PartitionRange, *offline, error) {
	o := &offline{within, f.Committed, map[admin.TopicPartition]error{}, time.Now()}
	parts, err := o.resolve(ctx, c, topics, func(at admin.TopicPartition) bool {
		return len(f.partitions) == 0 || slices.Contains(f.partitions, at.Partition)
	})
	for _, cause := range o.parts {
		if len(parts) == 0 && errors.As(cause, new(*problem.AddressError)) {
			return nil, o, cause // more likely a wrong advertised address, which waiting does not fix
		}
	}
	switch {
	case err != nil:
	case len(o.parts) > 0:
		a.Say("warning: %v; retrying", o.err())
	case len(parts) == 0:
		err = &problem.Error{
			What: "none of these partitions exists", Next: "troupe topic describe TOPIC", Kind: problem.NotFound,
		}
	}
	return parts, o, err
}

// resolve returns the ranges of the wanted partitions, and keeps those that are unavailable. Other failures end it.
func (o *offline) resolve(ctx context.Context, c *admin.Client, topics []string,
	wanted func(admin.TopicPartition) bool,
) (out []admin.PartitionRange, _ error) {
	details, err := c.Admin.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	for _, t := range details.Sorted() {
		if t.Err != nil {
			return out, fmt.Errorf("topic %q: %w", t.Topic, t.Err)
		}
		maps.DeleteFunc(t.Partitions, func(p int32, _ kadm.PartitionDetail) bool {
			return !wanted(admin.TopicPartition{Topic: t.Topic, Partition: p})
		})
		ranges, failed := c.ResolveAvailable(ctx, t, o.within, o.committed)
		for _, r := range ranges {
			delete(o.parts, admin.TopicPartition{Topic: r.Topic, Partition: r.Partition})
		}
		out = append(out, ranges...)
		for p, err := range failed {
			if !healing(err) {
				return out, fmt.Errorf("topic %q partition %d: %w", t.Topic, p, err)
			}
			o.parts[admin.TopicPartition{Topic: t.Topic, Partition: p}] = err
		}
	}
	return out, nil
}

// retry returns the ranges of the partitions that have a leader again.
func (o *offline) retry(ctx context.Context, c *admin.Client) ([]admin.PartitionRange, error) {
	topics := kadm.TopicsSet{}
	for at := range o.parts {
		topics.Add(at.Topic, at.Partition)
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	return o.resolve(ctx, c, topics.Topics(), func(at admin.TopicPartition) bool {
		return topics.Lookup(at.Topic, at.Partition)
	})
}

// overdue reports whether a read with an end has waited long enough.
func (o *offline) overdue() bool {
	return (o.within.AtEnd || o.within.To.Kind != admin.BoundOpen) && time.Since(o.since) > offlinePatience
}

// err names the partitions; it is nil if there are none.
func (o *offline) err() error {
	parts := slices.Collect(maps.Keys(o.parts))
	if len(parts) == 0 {
		return nil
	}
	names := admin.PartitionNames(parts) // sorts them
	return &problem.Error{
		What: "cannot read " + names, Why: problem.Explain(o.parts[parts[0]]).Error(), Next: "troupe cluster health",
		Kind: problem.Failed,
	}
}

// watch retries in the background, so that the other partitions are not held up. It sends the ranges of partitions that
// have a leader again, and closes the channel when none is left, it is overdue, or ctx ends. Then err may be called.
func (o *offline) watch(ctx context.Context, c *admin.Client) <-chan []admin.PartitionRange {
	found := make(chan []admin.PartitionRange)
	if len(o.parts) == 0 {
		close(found)
		return found
	}
	go func() {
		defer close(found)
		for len(o.parts) > 0 && !o.overdue() {
			if !sleep.For(ctx, 500*time.Millisecond) {
				return
			}
			parts, err := o.retry(ctx, c)
			select {
			case found <- parts:
			case <-ctx.Done():
				return
			}
			if err != nil && !healing(err) {
				for at := range o.parts {
					o.parts[at] = err
				}
				return
			}
		}
	}()
	return found
}
