package admin

import (
	"context"
	"errors"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// PartitionRange is what to consume of one partition: offsets from until to, exclusive. Invariant: start <= from <= end.
type PartitionRange struct {
	Topic      string
	Partition  int32
	Start, End int64 // what the partition held when it was asked
	From       int64
	To         int64 // unbounded if negative
}

// settling is how long a new leader may need to know where its log ends for readers, and settlingPause the time between two questions.
const (
	settling      = 10 * time.Second
	settlingPause = 50 * time.Millisecond
)

// logEnds asks where the logs begin and end; committed means the end that read_committed sees. Leaders that do not know it yet are asked again.
func logEnds(ctx context.Context, c *Client, topics []string, committed bool) (start, end kadm.ListedOffsets, err error) {
	listEnd := c.Admin.ListEndOffsets
	if committed {
		listEnd = c.Admin.ListCommittedOffsets
	}
	start, err = c.Admin.ListStartOffsets(ctx, topics...)
	end, endErr := listEnd(ctx, topics...)
	for began := time.Now(); errors.Is(end.Error(), kerr.OffsetNotAvailable) && time.Since(began) < settling && ctx.Err() == nil; {
		time.Sleep(settlingPause)
		end, endErr = listEnd(ctx, topics...)
	}
	return start, end, errors.Join(err, start.Error(), endErr, end.Error())
}

// ResolveRange finds the offsets of a range in every partition of the topics, or in the listed partitions of each.
func (c *Client) ResolveRange(ctx context.Context, topics []string, partitions []int32, r OffsetRange, committed bool) ([]PartitionRange, error) {
	start, end, err := logEnds(ctx, c, topics, committed)
	if err != nil {
		return nil, err
	}
	at := map[Bound]kadm.ListedOffsets{}
	for _, b := range []Bound{r.From, r.To} {
		if b.Kind == BoundTime && at[b] == nil {
			if at[b], err = c.Admin.ListOffsetsAfterMilli(ctx, b.timestamp(), topics...); err == nil {
				err = at[b].Error() // or it would count as a time behind all records
			}
			if err != nil {
				return nil, err
			}
		}
	}
	var out []PartitionRange
	start.Each(func(s kadm.ListedOffset) {
		if len(partitions) > 0 && !slices.Contains(partitions, s.Partition) {
			return
		}
		e, _ := end.Lookup(s.Topic, s.Partition)
		out = append(out, r.assign(s, e, at))
	})
	sort.Slice(out, func(i, j int) bool {
		x, y := out[i], out[j]
		return x.Topic < y.Topic || x.Topic == y.Topic && x.Partition < y.Partition
	})
	if len(out) == 0 {
		return nil, &problem.Error{What: "none of these partitions exists", Next: "troupe topic describe TOPIC", Kind: problem.NotFound}
	}
	return out, nil
}

func (r OffsetRange) assign(start, end kadm.ListedOffset, at map[Bound]kadm.ListedOffsets) PartitionRange {
	a := PartitionRange{Topic: start.Topic, Partition: start.Partition, Start: start.Offset, End: end.Offset, To: -1}
	place := func(b Bound) int64 {
		switch b.Kind {
		case BoundEnd:
			return a.End + b.N
		case BoundOffset:
			return b.N
		case BoundTime:
			if o, ok := at[b].Lookup(a.Topic, a.Partition); ok && o.Offset >= 0 {
				return o.Offset
			}
			return a.End
		}
		return a.Start + b.N
	}
	a.From = min(max(place(r.From), a.Start), a.End)
	if r.To.Kind != BoundOpen {
		a.To = max(place(r.To), 0)
	}
	if r.AtEnd && (a.To < 0 || a.To > a.End) {
		a.To = a.End
	}
	return a
}
