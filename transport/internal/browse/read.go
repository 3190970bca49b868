// Package browse reads, searches and writes the records of a topic in bounded steps, for any Kafka.
//
// Nothing is kept between steps: a cursor holds the offsets that remain. So an abandoned search costs nothing, and the
// broker authorizes every step. Reads use read_committed and no consumer group. No call creates a topic.
package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Query selects records.
type Query struct {
	Topic      string
	Partitions []int32 // empty means all
	// From is "newest" (the default), which reads backward; "live", which follows new records and skips what exceeds a
	// page; or a range for [admin.ParseRange], which is read forward up to the present end. Times select by
	// each record's timestamp.
	From   string
	Cursor string // of the previous page; overrides From

	Key      string // the whole key
	Contains string // in the key, the value or a header
	Regex    string // likewise
	Filter   string // an expression for [recordfilter.Compile]
	Columns  string // fields for [recordfilter.ParseColumns]

	// KeyDecoder and ValueDecoder are names for [decoders.New]. Where one is empty, Codec decides what is returned, and
	// Filter and Columns read what "auto" decodes.
	KeyDecoder, ValueDecoder string
	Files                    []decoders.File
	Registry                 *codec.Codec // for these decoders; default Codec

	Limit     int           // records; default 50
	Budget    time.Duration // the page ends after about this time, even if it is not full; default 5 s
	Preview   int           // if positive, keys, values and headers are text or base64 of at most this many bytes
	Codec     *codec.Codec  // decodes data with a schema ID before it is filtered; may be nil
	Raw       bool          // returns the original bytes of decoded records
	Unordered bool          // does not merge partitions by timestamp, which saves fetching records twice
}

// RecordPage is the result of one step. Offsets include transaction markers and the gaps left by compaction.
type RecordPage struct {
	Records     []PageRecord `json:"records"`
	Cursor      string       `json:"cursor,omitempty" doc:"repeat the request with it to continue; absent at the end"`
	Scanned     int64        `json:"scanned" doc:"offsets that this page covers"`
	Remaining   int64        `json:"remaining" doc:"offsets that the cursor has yet to cover"`
	Skipped     int64        `json:"skipped,omitempty" doc:"offsets that a live tail left out or that were deleted"`
	Uncommitted int64        `json:"uncommitted,omitempty" doc:"offsets found held back by open transactions"`
	Undecoded   int64        `json:"undecoded,omitempty" doc:"keys and values filtered as bytes after decoding failed"`
	Missing     []string     `json:"missing,omitempty" doc:"the partitions that could not be read, and why"`

	Columns     []string `json:"columns,omitempty" doc:"the fields that each record's columns hold"`
	Unfiltered  int64    `json:"unfiltered,omitempty" doc:"records left out because the filter failed on them"`
	FilterError string   `json:"filter_error,omitempty" doc:"the first of those failures"`

	registryErr error
}

// Read returns one page. Records of a partition are in offset order, reversed for "newest" and "live".
func Read(ctx context.Context, c *admin.Client, q Query) (RecordPage, error) {
	if q.Limit < 0 {
		return RecordPage{}, problem.Usage("", "the limit must not be negative")
	}
	q.Limit, q.Budget = cmp.Or(q.Limit, 50), cmp.Or(q.Budget, 5*time.Second)
	ctx, cancel := context.WithTimeout(ctx, q.Budget+c.Config().Timeout)
	defer cancel()
	filter, err := newFilter(ctx, q)
	if err != nil {
		return RecordPage{}, err
	}
	topic, err := describe(ctx, c, q.Topic, q.Partitions)
	if err != nil {
		return RecordPage{}, err
	}
	s := &scan{query: q, filter: filter, reader: newReader(c, topic), failed: map[int32]error{}}
	if err := s.position(ctx); err != nil {
		return RecordPage{}, err
	}
	before := slices.Clone(s.spans)
	err = s.run(ctx)
	switch page := s.finish(before); {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return RecordPage{}, &problem.Error{What: fmt.Sprintf("not authorized to read topic %q", q.Topic),
			Next: "troupe acl allow USER read topic:" + q.Topic, Kind: problem.Auth, Cause: err}
	case errors.Is(err, context.DeadlineExceeded) && page.Scanned == 0 && q.Filter+q.Regex != "" && s.fetched > 0:
		return RecordPage{}, &problem.Error{What: "the filter takes too long for these records",
			Next: "a simpler one, or troupe consume, which has no time limit", Kind: problem.Timeout, Cause: err}
	case err != nil && page.Scanned == 0: // otherwise only the last step was too slow, for example under a quota
		return RecordPage{}, err
	default:
		return page, nil
	}
}

// describe returns the metadata of the listed partitions, or of all.
func describe(ctx context.Context, c *admin.Client, name string, partitions []int32) (kadm.TopicDetail, error) {
	metadata, err := c.Admin.Metadata(ctx, name)
	topic := metadata.Topics[name]
	if err = cmp.Or(err, topic.Err); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return topic, fmt.Errorf("topic %q: %w", name, err)
	}
	if len(topic.Partitions) == 0 {
		what := fmt.Sprintf("no topic %q", name)
		return topic, &problem.Error{What: what, Next: "troupe topic list", Kind: problem.NotFound}
	}
	for _, p := range partitions {
		if _, ok := topic.Partitions[p]; !ok {
			what := fmt.Sprintf("topic %q has no partition %d", name, p)
			return topic, &problem.Error{What: what, Next: "troupe topic describe " + name, Kind: problem.NotFound}
		}
	}
	maps.DeleteFunc(topic.Partitions, func(p int32, _ kadm.PartitionDetail) bool {
		return len(partitions) > 0 && !slices.Contains(partitions, p)
	})
	return topic, nil
}

// position finds the offsets to scan.
func (s *scan) position(ctx context.Context) (err error) {
	if s.query.Cursor != "" {
		s.cursor, err = parseCursor(s.query.Cursor, s.topic)
		if err == nil && s.mode == live {
			s.extend(ctx)
		}
		return err
	}
	var bounds admin.OffsetRange
	switch s.query.From {
	case "", "newest":
		s.mode = backward
	case "live":
		s.mode, bounds.From.Kind = live, admin.BoundEnd
	default:
		if bounds, err = admin.ParseRange([]string{s.query.From}, s.client.Config().Now()); err != nil {
			return problem.Usage("newest, oldest, live, 42, 100:200, @-1h or @2026-05-01T10:00:00Z", "%v", err)
		}
	}
	if bounds.From.Kind == admin.BoundTime {
		s.mode, s.since, s.until = timed, max(0, bounds.From.At.UnixMilli()), math.MaxInt64
	}
	if bounds.To.Kind == admin.BoundTime { // timestamps need not grow, so any later offset may be in the range
		s.mode, s.until, bounds.To = timed, max(0, bounds.To.At.UnixMilli()), admin.Bound{}
	}
	bounds.AtEnd = true
	ranges, failed := s.client.ResolveAvailable(ctx, s.topic, bounds, true)
	for _, r := range ranges {
		s.spans = append(s.spans, span{partition: r.Partition, from: r.From, to: max(r.From, r.To)})
	}
	s.failed = failed
	if s.mode == live { // extend starts these at their end, unlike a new partition
		for _, p := range slices.Sorted(maps.Keys(failed)) {
			s.spans = append(s.spans, span{partition: p, from: math.MaxInt64, to: math.MaxInt64})
		}
	}
	return nil
}

// extend makes a live tail cover what was written since its last page, also to new partitions.
func (s *scan) extend(ctx context.Context) {
	next := map[int32]int64{}
	for _, p := range s.spans {
		next[p.partition] = p.from
	}
	ranges, failed := s.client.ResolveAvailable(ctx, s.topic, admin.OffsetRange{}, true)
	s.spans, s.failed = slices.DeleteFunc(s.spans, func(p span) bool { return failed[p.partition] == nil }), failed
	for _, r := range ranges {
		s.spans = append(s.spans, span{partition: r.Partition, from: min(next[r.Partition], r.End), to: r.End})
	}
	slices.SortFunc(s.spans, func(a, b span) int { return cmp.Compare(a.partition, b.partition) })
}

// finish builds the page from the spans before and after the scan.
func (s *scan) finish(before []span) RecordPage {
	page := RecordPage{Records: []PageRecord{}, Skipped: s.deleted, Undecoded: s.filter.undecoded}
	page.registryErr = s.filter.registryErr
	if e := s.filter.expression; e != nil {
		page.Unfiltered, page.FilterError = e.Failed, e.Example
	}
	for _, c := range s.filter.columns {
		page.Columns = append(page.Columns, c.Path)
	}
	for _, m := range s.best {
		page.Records = append(page.Records, m.json(s.query.Preview > 0))
	}
	for i, p := range s.spans {
		page.Scanned += before[i].size() - p.size()
		page.Uncommitted += s.uncommitted[p.partition]
		switch {
		case s.mode != live:
			page.Remaining += p.size()
		case s.failed[p.partition] == nil || p.to != before[i].to: // otherwise the next page tries again
			page.Skipped += p.size()
			s.spans[i].from, s.spans[i].to = before[i].to, before[i].to
		}
	}
	for _, p := range slices.Sorted(maps.Keys(s.failed)) {
		page.Missing = append(page.Missing, fmt.Sprintf("partition %d: %v", p, s.failed[p]))
	}
	if page.Remaining > 0 || s.mode == live {
		page.Cursor = s.encode(s.topic.ID)
	}
	return page
}
