package group

import "github.com/troupe-broker/troupe/actors"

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
