package mirror

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
)

// offsetReader follows the offset syncs of a flow.
type offsetReader struct {
	*flow
	log *slog.Logger
	followed
	synced map[connect.Partition]time.Time // of the last offset sync
	syncs  *kgo.Client                     // nil until it is opened
	next   map[int32]int64                 // its offsets
}

func (o *offsetReader) close() {
	if o.syncs != nil {
		o.syncs.Close()
	}
}

// catchUp reads the earlier checkpoints, once, and the offset syncs up to now.
func (o *offsetReader) catchUp(ctx context.Context) (err error) {
	if err = o.remember(ctx); err != nil || o.keeps() || !o.config.Bool("emit.offset-syncs.enabled") {
		return err
	}
	if o.syncs == nil {
		o.next = map[int32]int64{}
		o.syncs, err = o.open(o.syncsAt(), "consumer")
		if err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	err = link.ReadTopic(ctx, o.syncs, o.syncsTopic(), o.next, func(r record.Record) {
		if s, err := readOffsetSync(r.Key, r.Value); err != nil {
			o.log.Warn("skipped an invalid record", "topic", o.syncsTopic(), "offset", r.Offset, "error", err)
		} else {
			o.sync(s)
			o.synced[s.Partition] = time.UnixMilli(r.Timestamp)
		}
	})
	if err != nil {
		return o.away(o.syncsAt(), "reading offset syncs", err)
	}
	o.revise(o.flow)
	return nil
}

func (o *offsetReader) remember(ctx context.Context) error {
	if o.last != nil {
		return nil
	}
	k := followed{map[connect.Partition]history{}, map[string]map[connect.Partition]Checkpoint{}}
	topic := o.policy.Checkpoints(o.source)
	err := o.readAll(ctx, atTarget, topic, func(r record.Record) {
		if c, err := readCheckpoint(r.Key, r.Value); err != nil {
			o.log.Warn("skipped an invalid record", "topic", topic, "offset", r.Offset, "error", err)
		} else {
			k.note(c)
		}
	})
	if err != nil {
		return o.away(atTarget, "reading checkpoints", err)
	}
	o.followed, o.synced = k, map[connect.Partition]time.Time{}
	return nil
}

// translate implements link.Translated.Translate. An earlier checkpoint can be more precise than the remaining syncs.
func (o *offsetReader) translate(group string, p link.Partition, up int64) link.Translation {
	h, out := o.histories[connect.Partition(p)], link.Translation{Target: -1}
	if down, ok := h.translate(up); ok {
		out.Target = down
	}
	if c, ok := o.last[group][o.copyOf(connect.Partition(p))]; ok && c.Up <= up {
		out.Target = max(out.Target, c.Down)
	}
	for _, known := range slices.Backward(h) {
		if known.Up <= up {
			out.Before = &link.OffsetPair{Source: known.Up, Target: known.Down}
			break
		}
		out.After = &link.OffsetPair{Source: known.Up, Target: known.Down}
	}
	return out
}
