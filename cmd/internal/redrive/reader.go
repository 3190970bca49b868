package redrive

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
)

// windowsMax bounds the cached fetches; at the bound all are dropped.
const windowsMax = 64

type position struct {
	topic     string
	partition int32
	offset    int64
}

func (p position) String() string {
	return fmt.Sprintf("offset %d of %s-%d", p.offset, p.topic, p.partition)
}

// reader looks up records by offset. It keeps each partition's last fetch, since dead letters often are neighbours.
type reader struct {
	client  *admin.Client
	topics  kadm.TopicDetails
	windows map[windowKey]window
}

type windowKey struct {
	topic     string
	partition int32
	committed bool
}

// window has all records from one offset to another, exclusive.
type window struct {
	from, to int64
	records  []*kgo.Record
}

func newReader(c *admin.Client) *reader {
	return &reader{c, kadm.TopicDetails{}, map[windowKey]window{}}
}

func (r *reader) describe(ctx context.Context, name string) (kadm.TopicDetail, error) {
	if _, known := r.topics[name]; !known {
		ctx, cancel := r.client.WithTimeout(ctx)
		defer cancel()
		metadata, err := r.client.Admin.Metadata(ctx, name)
		if err != nil {
			return kadm.TopicDetail{}, err
		}
		r.topics[name] = metadata.Topics[name]
	}
	return r.topics[name], r.topics[name].Err
}

// checkExists returns a refusal if the topic or the partition is missing.
func (r *reader) checkExists(ctx context.Context, at position) error {
	topic, err := r.describe(ctx, at.topic)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return refusal(fmt.Sprintf("no topic %q", at.topic))
	case err != nil:
		return fmt.Errorf("topic %q: %w", at.topic, err)
	case int(at.partition) >= len(topic.Partitions):
		return refusal(fmt.Sprintf("topic %q has no partition %d", at.topic, at.partition))
	}
	return nil
}

// checkCommitted refuses an aborted record, which a read_uncommitted group can have dead-lettered: sending it back
// would commit it.
func (r *reader) checkCommitted(ctx context.Context, at position) error {
	record, _, err := r.read(ctx, at, true)
	if err == nil && record == nil {
		return refusal(fmt.Sprintf("the record at %v belongs to an aborted transaction", at))
	}
	return err
}

// read returns the record at exactly this position, or nil, and the next offset that may hold one.
func (r *reader) read(ctx context.Context, at position, committed bool) (_ *kgo.Record, next int64, _ error) {
	key := windowKey{at.topic, at.partition, committed}
	w := r.windows[key]
	if at.offset < w.from || at.offset >= w.to {
		err := retry(ctx, r.client, func(ctx context.Context) (err error) {
			w, err = r.fetch(ctx, at, committed)
			return err
		})
		if err != nil {
			return nil, 0, fmt.Errorf("reading %v: %w", at, err)
		}
		if len(r.windows) >= windowsMax {
			clear(r.windows)
		}
		r.windows[key] = w
	}
	i := sort.Search(len(w.records), func(i int) bool { return w.records[i].Offset >= at.offset })
	switch {
	case i == len(w.records):
		return nil, w.to, nil
	case w.records[i].Offset > at.offset:
		return nil, w.records[i].Offset, nil
	}
	return w.records[i], at.offset + 1, nil
}

var errUnstable = errors.New("an open transaction holds it back; run again later")

func (r *reader) fetch(ctx context.Context, at position, committed bool) (window, error) {
	topic, err := r.describe(ctx, at.topic)
	if err != nil {
		return window{}, err
	}
	response, err := r.client.FetchFrom(ctx, topic, at.partition, at.offset, committed)
	if err != nil {
		delete(r.topics, at.topic) // the leader may have changed
		return window{}, err
	}
	options := kgo.ProcessFetchPartitionOpts{Topic: at.topic, Partition: at.partition, Offset: at.offset}
	if committed {
		if at.offset >= response.LastStableOffset {
			return window{}, errUnstable
		}
		options.IsolationLevel = kgo.ReadCommitted()
	}
	got, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
	return window{at.offset, max(next, at.offset+1), got.Records}, got.Err
}
