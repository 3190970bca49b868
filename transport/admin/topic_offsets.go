package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Offset is one offset of one partition.
type Offset struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	At          string `json:"at" doc:"the requested offset or time"`
	Offset      *int64 `json:"offset" doc:"null if there is none"`
	Timestamp   *int64 `json:"timestamp,omitempty" doc:"of the record there, milliseconds since 1970"`
	LeaderEpoch *int32 `json:"leader_epoch,omitempty" doc:"in which the record was written"`
	Error       string `json:"error,omitempty"`
}

type Offsets []Offset

// OffsetQuery is one offset that is asked of every partition.
type OffsetQuery struct {
	name      string
	timestamp int64 // as in ListOffsets
	committed bool
	byTime    bool // the answer has a timestamp, if there is such a record
}

// namedQuestions are those that are no time, by their names; the first is the one shown.
var namedQuestions = []struct {
	names []string
	OffsetQuery
}{
	{[]string{"start", "earliest", "beginning", "oldest", "-2"}, OffsetQuery{timestamp: logStartTimestamp}},
	{[]string{"end", "latest", "newest", "-1"}, OffsetQuery{timestamp: logEndTimestamp}},
	{[]string{"stable", "committed"}, OffsetQuery{timestamp: logEndTimestamp, committed: true}},
	{[]string{"max-timestamp", "-3"}, OffsetQuery{timestamp: maxTimestamp, byTime: true}},
}

// ParseOffsetQueries reads start, end, stable, max-timestamp, or times as ParseSeekTarget does.
func ParseOffsetQueries(values []string, now time.Time) (out []OffsetQuery, err error) {
	for _, v := range values {
		q, err := parseQuestion(v, now)
		if err != nil {
			return nil, err
		}
		out = append(out, q)
	}
	return out, nil
}

func parseQuestion(s string, now time.Time) (OffsetQuery, error) {
	for _, n := range namedQuestions {
		if slices.Contains(n.names, s) {
			q := n.OffsetQuery
			q.name = n.names[0]
			return q, nil
		}
	}
	at, err := parseTime(strings.TrimPrefix(s, "@"), now)
	if err != nil {
		return OffsetQuery{}, problem.Usage("--at start, end, stable, max-timestamp, -1h or 2026-05-01T10:00:00Z", "%q is not a valid offset or time", s)
	}
	return OffsetQuery{name: at.At.UTC().Format(time.RFC3339), byTime: true, timestamp: at.timestamp()}, nil
}

// ListOffsets asks every question of every partition, or of the listed ones; the rows are sorted by topic, partition and question.
func (c *Client) ListOffsets(ctx context.Context, topics []string, partitions []int32, questions []OffsetQuery) (Offsets, error) {
	rows := Offsets{}
	offsets, err := c.newOffsetLister(ctx, topics)
	if err != nil {
		return rows, err
	}
	var bad []error
	for _, q := range questions {
		var got kadm.ListedOffsets
		if q.timestamp >= 0 {
			got = offsets.after(ctx, q.timestamp)
		} else {
			got = offsets.list(ctx, q.timestamp, q.committed)
		}
		got.Each(func(o kadm.ListedOffset) {
			if o.Partition < 0 || len(partitions) > 0 && !slices.Contains(partitions, o.Partition) {
				return
			}
			if o.Err != nil {
				bad = append(bad, fmt.Errorf("topic %q partition %d, %s: %w", o.Topic, o.Partition, q.name, o.Err))
			}
			rows = append(rows, q.row(o))
		})
	}
	slices.SortStableFunc(rows, func(x, y Offset) int { return ComparePartitions(x.Topic, x.Partition, y.Topic, y.Partition) })
	if len(rows) == 0 && len(bad) == 0 {
		return nil, &problem.Error{What: "none of these partitions exists", Next: "troupe topic describe TOPIC", Kind: problem.NotFound}
	}
	return rows, errors.Join(bad...)
}

// ListMatchingOffsets is ListOffsets for the topics that match one of the expressions.
func (c *Client) ListMatchingOffsets(ctx context.Context, expressions []string, partitions []int32,
	questions []OffsetQuery,
) (Offsets, error) {
	return readMatching(ctx, c, expressions, func(topics []string) (Offsets, error) {
		return c.ListOffsets(ctx, topics, partitions, questions)
	})
}

func (q OffsetQuery) row(o kadm.ListedOffset) Offset {
	r := Offset{Topic: o.Topic, Partition: o.Partition, At: q.name, Error: display.ErrorText(o.Err)}
	if o.Err != nil || o.Offset < 0 {
		return r
	}
	r.Offset = &o.Offset
	if q.byTime && o.Timestamp >= 0 {
		r.Timestamp = &o.Timestamp
	}
	if o.LeaderEpoch >= 0 {
		r.LeaderEpoch = &o.LeaderEpoch
	}
	return r
}
