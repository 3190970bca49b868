package task

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
)

// checkGaps reports records that were deleted before the sink read them, or fails if auto.offset.reset is none.
func (w *sink) checkGaps(ctx context.Context, fetches kgo.Fetches) error {
	for _, gap := range w.gaps.Check(ctx, w.client, fetches) {
		p := w.has[connect.Partition{Topic: gap.Topic, Partition: gap.Partition}]
		if p == nil {
			continue // its next owner reports it
		}
		if w.tracker != nil {
			at := connect.Partition{Topic: gap.Topic, Partition: gap.Partition}
			if err := w.tracker.Deleted(at, gap.Resume); err != nil {
				return errors.Join(err, w.flush(ctx)) // the sink may have the only copy of earlier records
			}
		}
		if w.gaps.Stop {
			return fmt.Errorf("%w; to continue with the remaining records, move the connector's offsets or set "+
				"consumer.override.auto.offset.reset=earliest", gap)
		}
		w.Counters.Deleted.Add(gap.To - gap.From)
		connect.Warn(w.Log, "%v", gap)
		p.next, w.dirty = max(p.next, gap.Resume), true // so that a restart does not report it again
	}
	return nil
}

// A sink that stores its own offsets knows only the records that it was given. The task may be further, past
// transaction markers and dropped records, and retention may delete those without any loss. So each commit of the group
// notes the sink's offset, and a sink that still has that offset resumes at the group's.
func sinkOffsetNote(offset int64) string { return "sink-offset=" + strconv.FormatInt(offset, 10) }

// withSinkOffsets returns a context in which commits carry the notes.
func (w *sink) withSinkOffsets(ctx context.Context) context.Context {
	if !w.own.Load() {
		return ctx
	}
	return kgo.PreCommitFnContext(ctx, func(req *kmsg.OffsetCommitRequest) error {
		for _, t := range req.Topics {
			for i, row := range t.Partitions {
				p := w.has[connect.Partition{Topic: t.Topic, Partition: row.Partition}]
				if p != nil && 0 <= p.put && p.put < row.Offset {
					t.Partitions[i].Metadata = new(sinkOffsetNote(p.put))
				}
			}
		}
		return nil
	})
}

// starts is called by the client between moved(came) and the first fetch. It applies the sink's own offsets.
func (w *sink) starts(ctx context.Context, offsets map[string]map[int32]kgo.Offset,
) (map[string]map[int32]kgo.Offset, error) {
	var committed kadm.OffsetResponses
	for topic, partitions := range offsets {
		for n, offset := range partitions {
			at := offset.EpochOffset().Offset
			w.mu.Lock()
			own, stored := w.opened[connect.Partition{Topic: topic, Partition: n}]
			w.mu.Unlock()
			if stored && own < at && committed == nil {
				var err error
				if committed, err = kadm.NewClient(w.client).FetchOffsets(ctx, groupOf(&w.Spec)); err != nil {
					return nil, fmt.Errorf("fetching the group's offsets: %w", err)
				}
			}
			if stored && (own >= at || committed[topic][n].Metadata != sinkOffsetNote(own)) {
				at, partitions[n] = own, kgo.NewOffset().At(own)
			}
			w.gaps.Expect(topic, n, at)
		}
	}
	return offsets, nil
}
