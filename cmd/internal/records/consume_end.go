package records

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// tracker knows how far each partition has been read and which are done.
type tracker struct {
	Open     map[admin.TopicPartition]*progress
	bounded  bool               // some partition has an end
	finished map[string][]int32 // done since they were last taken out of the client
	gaps     batches.GapDetector
	lost     offline // bounded partitions that were given up because their leader stayed away
}

// progress is one partition being read: next is the first offset not yet seen, to its exclusive end or negative.
type progress struct {
	next, to int64
	away     time.Time // since when probes find no leader; zero: the last one did
}

func NewTracker(parts []admin.PartitionRange) *tracker {
	t := &tracker{Open: map[admin.TopicPartition]*progress{}, finished: map[string][]int32{}}
	t.lost.parts = map[admin.TopicPartition]error{}
	t.add(parts)
	return t
}

// add starts to track partitions, and returns where the client has to begin in them.
func (t *tracker) add(parts []admin.PartitionRange) map[string]map[int32]kgo.Offset {
	offsets := map[string]map[int32]kgo.Offset{}
	for _, p := range parts {
		if p.To >= 0 {
			t.bounded = true
			if p.From >= p.To {
				continue
			}
		}
		t.Open[admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = &progress{next: p.From, to: p.To}
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.Offset{}
		}
		offsets[p.Topic][p.Partition] = kgo.NewOffset().At(p.From)
		t.gaps.Expect(p.Topic, p.Partition, p.From)
	}
	return offsets
}

// begin has the client read more partitions. An exact start offset that is deleted already is reported.
func (t *tracker) begin(a *shell.App, c *admin.Client, f *ConsumeFlags, within admin.OffsetRange,
	parts []admin.PartitionRange,
) error {
	for _, p := range parts {
		gap := batches.Gap{Topic: p.Topic, Partition: p.Partition, From: within.From.N, To: p.Start}
		if p.To >= 0 {
			gap.To = min(gap.To, p.To)
		}
		if within.From.Kind == admin.BoundOffset && gap.From < gap.To {
			if err := f.reportGaps(a, gap); err != nil {
				return err
			}
		}
	}
	if offsets := t.add(parts); len(offsets) > 0 {
		c.AddConsumePartitions(offsets)
	}
	return nil
}

// check reports deleted records within the bounds, and moves past them.
func (t *tracker) check(a *shell.App, f *ConsumeFlags, gaps []batches.Gap) error {
	for _, gap := range gaps {
		at := admin.TopicPartition{Topic: gap.Topic, Partition: gap.Partition}
		p := t.Open[at]
		if p == nil {
			continue
		}
		if p.next = gap.To; p.to >= 0 && gap.To >= p.to {
			gap.To = p.to
			t.finish(at)
		}
		if err := f.reportGaps(a, gap); err != nil {
			return err
		}
	}
	return nil
}

// Skipped names the partitions that were given up.
func (t *tracker) Skipped() error { return t.lost.err() }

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
		if p.to < 0 {
			continue
		}
		next, ended, err := probeEnd(ctx, c, tp, p.next, p.to, committed)
		if err == nil || next > p.next {
			p.away = time.Time{}
		}
		if ended {
			t.finish(tp)
			continue
		}
		p.next = next
		switch {
		case err == nil:
		case errors.Is(err, kerr.OffsetOutOfRange): // the client's own fetch reports it
		case healing(err) && ctx.Err() == nil:
			t.unavailable(c, tp, err)
		default:
			return err
		}
	}
	return nil
}

// unavailable gives a partition up once its leader has been away for --timeout.
func (t *tracker) unavailable(c *admin.Client, tp admin.TopicPartition, err error) {
	if p := t.Open[tp]; p.away.IsZero() {
		p.away = time.Now()
	} else if time.Since(p.away) > c.Config().Timeout {
		t.lost.parts[tp] = err
		t.finish(tp)
	}
}

// probeEnd returns the first offset that may hold a record, and whether none is left before the bound.
func probeEnd(ctx context.Context, c *admin.Client, tp admin.TopicPartition, from, bound int64, committed bool,
) (next int64, ended bool, _ error) {
	var readable int64
	span := batches.Span{Topic: tp.Topic, Partition: tp.Partition, From: from, To: bound}
	scan := batches.Scan{Span: span, Committed: committed}
	scan.Fetch = func(offset int64) (*kmsg.FetchResponseTopicPartition, error) {
		response, err := fetchPartition(ctx, c, tp, offset, committed)
		if err != nil {
			return nil, err
		}
		readable = readableEnd(response, committed)
		return response, nil
	}
	records, _, err := scan.Read()
	if err != nil || len(records) > 0 {
		return scan.From, false, err
	}
	// fetchPartition waits for downloads, so a response without a batch shows that the log has nothing more.
	return scan.From, scan.From >= bound || readable >= bound, nil
}

// readableEnd is the offset after the last one that may be read.
func readableEnd(response *kmsg.FetchResponseTopicPartition, committed bool) int64 {
	if committed {
		return response.LastStableOffset
	}
	return response.HighWatermark
}

func fetchPartition(ctx context.Context, c *admin.Client, tp admin.TopicPartition, offset int64, committed bool) (*kmsg.FetchResponseTopicPartition, error) {
	topics, err := c.Admin.ListTopicsWithInternal(ctx, tp.Topic)
	if err != nil {
		return nil, err
	}
	return c.FetchFrom(ctx, topics[tp.Topic], tp.Partition, offset, committed)
}
