// Package replay returns records to a source that cannot keep their offsets, exactly once across crashes, and
// translates the offsets of groups.
package replay

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/topicconfig"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// replayBytes is the uncompressed size up to which small batches are merged.
const replayBytes = 512 << 10

// Progress is the stored progress of one partition's rollback.
//
// Each batch is recorded before it is sent, so after a crash only that batch is in doubt, and the source's log shows
// whether it arrived. If not, it is sent again with the same producer ID and sequence number, so the broker drops one
// of the two if the first was still in flight.
type Progress struct {
	SourceID  string `json:"source_id"`
	Common    int64  `json:"common"` // the logs agree before this offset
	Base      int64  `json:"base"`   // the source's end offset when the rollback began
	Truncated bool   `json:"truncated,omitempty"`

	Producer int64 `json:"producer"`
	Epoch    int16 `json:"epoch"`
	// The last batch has Count records, from the target's offsets From to To (exclusive). It was sent when the source
	// ended at Offset, after Sent other records.
	// Invariant: Count is 0 unless that batch is in doubt.
	From   int64 `json:"from"`
	To     int64 `json:"to"`
	Count  int64 `json:"count"`
	Offset int64 `json:"offset"`
	Sent   int64 `json:"sent"`
	// Positions maps offsets of groups from the target to the source.
	Positions map[int64]int64 `json:"positions"`
	Gaps      bool            `json:"gaps,omitempty"`    // compaction has removed some of the target's new records
	Foreign   bool            `json:"foreign,omitempty"` // other producers wrote to the source meanwhile
}

func (s Progress) sequence() int32 { return int32(s.Sent % (math.MaxInt32 + 1)) }

// Translate maps an offset of the target to the source, after all records are sent.
func (s Progress) Translate(ctx context.Context, target clusterapi.Log, offset int64) (int64, error) {
	if offset <= s.Common {
		return offset, nil
	}
	from, out := s.Common, s.Base
	for known, translated := range s.Positions {
		if from <= known && known <= offset {
			from, out = known, translated
		}
	}
	// This reads records only for a group that has moved since an interrupted rollback.
	err := target.ReadCommitted(from, min(offset, s.To)).Each(ctx, func(record.Record) error { out++; return nil })
	return out, err
}

// Replayer appends the committed records of a target partition to a source that is any Kafka.
type Replayer struct {
	*logpair.Logs
	Progress
	Save           func(context.Context) error // stores the progress
	Keys           *sync.Mutex                 // one table of keys is in memory at a time
	AcceptsForeign func() bool                 // whether other producers may have written to the source
	GroupOffsets   []int64                     // of the groups on the target

	batchMax int // the size of the largest batch that the source accepts
	builder  record.Builder
	// offsets are those on the target. Invariant: there is one for each record of the next batch, in order.
	offsets []int64
}

var errForeignWrites = errors.New("other producers write to the source during the rollback, and groups may skip " +
	"their records; stop them, and repeat the rollback with this difference accepted")

func (p *Replayer) Run(ctx context.Context) error {
	if err := p.resume(ctx); err != nil {
		return err
	}
	p.batchMax = topicconfig.LimitsOf(p.SourceLog.Topic.Settings, nil).BatchBytes()
	limit := min(replayBytes, p.batchMax/2)
	c := p.TargetLog.ReadCommitted(p.From, p.Target.End)
	for {
		b, err := c.Next(ctx)
		p.Gaps = p.Gaps || c.Gaps
		if err != nil {
			return err
		} else if b == nil {
			break
		}
		if err := p.add(ctx, b, &c.Decoder, max(p.From, c.Start), limit); err != nil {
			return err
		}
	}
	p.Target.Start = max(p.Target.Start, c.Start) // notes reports what retention has deleted meanwhile
	if err := p.flush(ctx, p.Target.End); err != nil {
		return err
	}
	if p.Gaps && p.Compacts() {
		if err := p.deleteStaleKeys(ctx, limit); err != nil {
			return err
		}
	}
	return p.Save(ctx)
}

// resume looks for the batch in doubt on the source.
func (p *Replayer) resume(ctx context.Context) error {
	if p.Source.End < p.Offset {
		return fmt.Errorf("the source has lost returned records: it ends at offset %d instead of %d", p.Source.End,
			p.Offset)
	}
	// Retention can remove an old batch at once. It has then arrived if the offsets add up.
	arrived := p.Offset < p.Source.Start && p.Source.End == p.Offset+p.Count
	for c := p.SourceLog.Read(p.Offset, p.Source.End); p.Count > 0 && !arrived; {
		b, err := c.Next(ctx)
		if err != nil {
			return err
		} else if b == nil {
			break
		}
		if arrived = b.ProducerID() == p.Producer && b.BaseSequence() == p.sequence(); arrived {
			p.shift(b.BaseOffset())
			if b.NextOffset() != p.Offset+p.Count {
				return fmt.Errorf("the batch at offset %d of the source is not the one that was sent last", p.Offset)
			}
		}
	}
	if arrived {
		p.confirm()
	}
	p.To, p.Count = p.From, 0
	p.shift(p.Source.End)
	if p.Foreign && !p.AcceptsForeign() {
		return errForeignWrites
	}
	return nil
}

// shift accounts for records of other producers before the last batch.
func (p *Replayer) shift(offset int64) {
	for at := range p.Positions {
		if at > p.From {
			p.Positions[at] += offset - p.Offset
		}
	}
	p.Foreign, p.Offset = p.Foreign || offset != p.Offset, offset
}

func (p *Replayer) confirm() {
	p.From, p.Offset, p.Sent, p.Count = p.To, p.Offset+p.Count, p.Sent+p.Count, 0
}

// add merges the records of a batch from an offset on. A large batch is sent as it is, because compressing it again
// could make it exceed the source's limit.
func (p *Replayer) add(ctx context.Context, b record.Batch, d *record.Decoder, from int64, limit int) error {
	large := len(b) > limit/2 && len(b) <= p.batchMax
	if large && clusterapi.Complete(b) && b.BaseOffset() >= from && !b.HasDeleteHorizon() && !b.IsLogAppendTime() {
		if err := p.flush(ctx, b.BaseOffset()); err != nil {
			return err
		}
		for offset := b.BaseOffset(); offset < b.NextOffset(); offset++ {
			p.offsets = append(p.offsets, offset)
		}
		return p.send(ctx, b, b.NextOffset())
	}
	return b.Each(d, func(r record.Record) error {
		if r.Offset < from {
			return nil
		}
		return p.merge(ctx, r, b.Codec(), limit)
	})
}

func (p *Replayer) merge(ctx context.Context, r record.Record, codec record.Codec, limit int) error {
	if len(p.offsets) > 0 && p.builder.Size()+topicconfig.PayloadBytes(r) > limit {
		if err := p.flush(ctx, r.Offset); err != nil {
			return err
		}
	}
	if len(p.offsets) == 0 {
		p.builder.Begin(record.Options{Codec: codec})
	}
	p.builder.Append(r.Timestamp, r.Key, r.Value, r.Headers)
	p.offsets = append(p.offsets, r.Offset)
	return nil
}

// flush sends the merged records, which are all that the target has before the offset to.
func (p *Replayer) flush(ctx context.Context, to int64) error {
	if len(p.offsets) == 0 {
		return p.send(ctx, nil, to)
	}
	b, err := p.builder.Build()
	if err != nil {
		return err
	}
	return p.send(ctx, b, to)
}

func (p *Replayer) send(ctx context.Context, b record.Batch, to int64) error {
	for _, at := range p.GroupOffsets {
		if before, _ := slices.BinarySearch(p.offsets, at); p.From < at && at <= to {
			p.Positions[at] = p.Offset + int64(before)
		}
	}
	p.To, p.Count, p.offsets = to, int64(len(p.offsets)), p.offsets[:0]
	if b == nil {
		p.confirm()
		return nil
	}
	if p.Producer < 0 {
		if err := p.initProducer(ctx); err != nil {
			return err
		}
	}
	invariant.Check(int64(b.NumRecords()) == p.Count, "recording %d records for a batch of %d", p.Count, b.NumRecords())
	stamped, err := withProducer(b, p.Producer, p.Epoch, p.sequence())
	if err == nil {
		err = p.Save(ctx)
	}
	if err != nil {
		return err
	}
	offset, err := p.SourceLog.Append(ctx, stamped)
	if err != nil {
		next := "fix the cause"
		if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
			errors.Is(err, kerr.InvalidTimestamp) {
			next = "raise the topic's limit on the source"
		}
		return fmt.Errorf("offsets %d to %d: %w; %s and repeat the rollback", p.From, p.To-1, err, next)
	} else if offset != p.Offset {
		return errForeignWrites
	}
	p.confirm()
	return nil
}

func (p *Replayer) initProducer(ctx context.Context) error {
	return p.SourceLog.Cluster.Wrap("requesting a producer ID", clusterapi.Retry(ctx, func() error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, p.SourceLog.Cluster)
		if err == nil {
			p.Producer, p.Epoch, err = resp.ProducerID, resp.ProducerEpoch, kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	}))
}

// withProducer returns a copy of a batch as an idempotent producer would send it, outside any transaction.
func withProducer(b record.Batch, id int64, epoch int16, sequence int32) (record.Batch, error) {
	var fields kmsg.RecordBatch
	if err := fields.ReadFrom(b); err != nil {
		return nil, err
	}
	fields.FirstOffset, fields.PartitionLeaderEpoch, fields.Attributes = 0, -1, int16(b.Codec())
	fields.ProducerID, fields.ProducerEpoch, fields.FirstSequence = id, epoch, sequence
	out := record.Batch(fields.AppendTo(nil))
	out.SealCRC()
	return out, nil
}

// deleteStaleKeys writes tombstones for keys that were deleted on the target, whose tombstones have expired there.
func (p *Replayer) deleteStaleKeys(ctx context.Context, limit int) error {
	invariant.Check(p.From == p.Target.End && p.Count == 0,
		"deleting keys when offsets from %d to %d have not returned", p.From, p.Target.End)
	p.Keys.Lock()
	defer p.Keys.Unlock()
	var stale []int64
	end := p.Offset
	sides := [2]logpair.KeyRange{
		{Log: p.SourceLog, First: p.Source.Start, End: end},
		{Log: p.TargetLog, First: p.Target.Start, End: p.Target.End},
	}
	err := logpair.CompareKeys(ctx, sides, logpair.KeysMax, func(v [2]logpair.KeyVersion) {
		if v[0].Value != 0 && v[1].Value == 0 && (v[0].Offset < p.Common || v[0].Offset >= p.Base && !p.Foreign) {
			stale = append(stale, v[0].Offset)
		}
	})
	slices.Sort(stale)
	if err != nil || len(stale) == 0 {
		return err
	}
	err = p.SourceLog.ReadCommitted(stale[0], end).Each(ctx, func(r record.Record) error {
		if _, ok := slices.BinarySearch(stale, r.Offset); !ok {
			return nil
		}
		return p.merge(ctx, record.Record{Offset: p.To, Timestamp: time.Now().UnixMilli(), Key: r.Key}, 0, limit)
	})
	if err != nil {
		return err
	}
	return p.flush(ctx, p.To)
}
