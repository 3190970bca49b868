package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// This file reports the records that a share group skips although no member has accepted or rejected them.

// discardLogInterval is the least time between a group's warnings about discarded records.
const discardLogInterval = time.Second

// discardLog limits those warnings.
type discardLog struct {
	next     time.Duration // no warning before this
	unlogged int64         // records since the previous one
}

// reportDiscarded reports the records that the delivery limit has discarded without a dead letter.
func (s *sharing) reportDiscarded(ctx *actors.Context, p *sharePart) {
	if p.machine == nil {
		return
	}
	discarded := p.machine.TakeDiscarded()
	if discarded.Records == 0 {
		return
	}
	if m := s.place.Metrics; m != nil {
		m.ShareDiscarded.Add(discarded.Records)
	}
	if ctx.Mono() < s.discards.next {
		s.discards.unlogged += discarded.Records
		return
	}
	ctx.Logger().Warn("a share group discarded a record at its delivery limit; a dead-letter topic would keep it",
		"group", s.self.id, "topic", p.handle.TopicName, "partition", p.tp.Partition, "offset", discarded.Offset,
		"limit", s.config.DeliveriesMax, "unlogged", s.discards.unlogged+discarded.Records-1)
	s.discards = discardLog{next: ctx.Mono() + discardLogInterval}
}

// skipDeleted moves a share-partition past records that were deleted before the group received them, and reports them.
// With share.stop.on.data.loss it returns false instead, until the operator moves the group's offsets.
func (s *sharing) skipDeleted(ctx *actors.Context, p *sharePart, logStart int64) bool {
	deleted := p.machine.Deleted(logStart)
	if deleted == 0 {
		p.machine.Advance(logStart) // changes no state that is stored
		return true
	}
	stop := s.group.ShareStopOnDataLoss
	if !stop || !p.stopped {
		ctx.Logger().Warn("data loss: records were deleted before a share group received them", "group", s.self.id,
			"topic", p.handle.TopicName, "partition", p.tp.Partition, "offsets", deleted, "log_start_offset", logStart,
			"stopped", stop)
	}
	p.stopped = stop
	if stop {
		return false
	}
	if m := s.place.Metrics; m != nil {
		m.ShareDeleted.Add(deleted)
	}
	p.machine.Advance(logStart)
	s.changed(p)
	return true
}
