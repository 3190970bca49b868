package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin"
)

// tracker knows how far each partition has been read and which are done.
type tracker struct {
	Open     map[admin.TopicPartition]*progress
	bounded  bool               // some partition has an end
	finished map[string][]int32 // done since they were last taken out of the client
}

// progress is one partition being read: next is the first offset not yet seen, to its exclusive end or negative.
type progress struct{ next, to int64 }

func NewTracker(parts []admin.PartitionRange) *tracker {
	t := &tracker{Open: map[admin.TopicPartition]*progress{}, finished: map[string][]int32{}}
	for _, p := range parts {
		if p.To >= 0 {
			t.bounded = true
			if p.From >= p.To {
				continue
			}
		}
		t.Open[admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = &progress{next: p.From, to: p.To}
	}
	return t
}

// Offsets is where the client has to begin.
func (t *tracker) Offsets() map[string]map[int32]kgo.Offset {
	out := map[string]map[int32]kgo.Offset{}
	for tp, p := range t.Open {
		if out[tp.Topic] == nil {
			out[tp.Topic] = map[int32]kgo.Offset{}
		}
		out[tp.Topic][tp.Partition] = kgo.NewOffset().At(p.next)
	}
	return out
}

// take notes that r was read and reports whether it is within the bounds.
func (t *tracker) take(r *kgo.Record) bool {
	tp := admin.TopicPartition{Topic: r.Topic, Partition: r.Partition}
	p := t.Open[tp]
	if p == nil {
		return false
	}
	wanted := p.to < 0 || r.Offset < p.to
	p.next = r.Offset + 1
	if p.to >= 0 && p.next >= p.to {
		t.finish(tp)
	}
	return wanted
}

func (t *tracker) finish(tp admin.TopicPartition) {
	delete(t.Open, tp)
	t.finished[tp.Topic] = append(t.finished[tp.Topic], tp.Partition)
}

// probeEnds finishes partitions in which no record is left before the bound although its offset was never seen: compaction and
// aborted transactions leave such gaps, and the client passes over them without a word. Asked when nothing arrived for a while. The
// position is fetched from by hand; batches without records for us move it on, a record stops the probe, for the client will bring it.
func (t *tracker) probeEnds(ctx context.Context, c *admin.Client, committed bool) error {
	for tp, p := range t.Open {
		for p.to >= 0 {
			records, next, end, err := fetchOnce(ctx, c, tp, p.next, committed)
			if err != nil {
				return err
			}
			if records > 0 {
				break
			}
			gone := next == p.next && end >= p.to // the log reaches to the bound and has nothing from here on
			if gone || next >= p.to {
				t.finish(tp)
				break
			}
			if next == p.next {
				break // the log has not grown to the bound yet
			}
			p.next = next
		}
	}
	return nil
}

// fetchOnce fetches from offset and tells how many records came (control records not counted), the offset to go on at, and where
// what may be read ends.
func fetchOnce(ctx context.Context, c *admin.Client, tp admin.TopicPartition, offset int64, committed bool) (records int, next, end int64, err error) {
	rp, err := fetchPartition(ctx, c, tp, offset, committed)
	if err != nil {
		return 0, offset, 0, err
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: tp.Topic, Partition: tp.Partition}
	end = rp.HighWatermark
	if committed {
		opts.IsolationLevel, end = kgo.ReadCommitted(), rp.LastStableOffset
	}
	got, next := kgo.ProcessFetchPartition(opts, rp, kgo.DefaultDecompressor(), nil)
	return len(got.Records), next, end, got.Err
}

func fetchPartition(ctx context.Context, c *admin.Client, tp admin.TopicPartition, offset int64, committed bool) (*kmsg.FetchResponseTopicPartition, error) {
	topics, err := c.Admin.ListTopicsWithInternal(ctx, tp.Topic)
	if err != nil {
		return nil, err
	}
	return c.FetchFrom(ctx, topics[tp.Topic], tp.Partition, offset, committed)
}
