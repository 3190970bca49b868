package client

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// locate asks where the group is in partitions that are new.
func (c *consumer) locate(ctx *actors.Context) {
	if c.locating != 0 || c.locateTimer != 0 || c.epoch == 0 {
		return
	}
	c.wanted = c.wanted[:0]
	m := &protocol.FetchOffsets{Member: c.member(), Generation: c.epoch, RequireStable: true}
	for _, o := range c.owned {
		if o.phase == locating && len(c.undecided[o.tp]) == 0 {
			c.wanted = append(c.wanted, o)
			m.Wanted = append(m.Wanted, protocol.WantedOffset{Topic: o.topic, Partition: o.tp.Partition, TopicID: o.tp.Topic})
		}
	}
	if len(c.wanted) == 0 {
		return
	}
	shard, code := c.Routes.Coordinator(c.Group)
	if code != protocol.None {
		c.locateTimer = ctx.After(retryWait, locateDue{})
		return
	}
	c.locating = ctx.Request(shard, m, coordinatorWait)
}

// located begins to read what was found.
func (c *consumer) located(ctx *actors.Context, m *protocol.OffsetsFetched) {
	if m.ID != c.locating {
		return
	}
	c.locating = 0
	switch {
	case Fences(m.Code):
		c.fenced(ctx)
		return
	case m.Code == protocol.StaleMemberEpoch:
		c.beat(ctx)
	case m.Failed() && !Retries(m.Code):
		c.end(ctx, m.Fault)
		return
	case !m.Failed() && len(m.Offsets) == len(c.wanted):
		for i, o := range c.wanted {
			if row := &m.Offsets[i]; o.phase == locating && row.Code == protocol.None {
				c.place(ctx, o, row.Offset, row.LeaderEpoch)
			} else if o.phase == locating {
				c.coordinatorFailed(ctx, &c.locateFailing, "get the committed offset of "+o.topic, row.Code)
			}
		}
	}
	for _, o := range c.owned {
		if o.phase == locating && c.locateTimer == 0 {
			c.locateTimer = ctx.After(retryWait, locateDue{})
		}
	}
}

// locateAgain finds out where the group is in a partition that was read before: a transaction may have moved it that nobody here has heard of.
func (c *consumer) locateAgain(ctx *actors.Context, o *owned) {
	if o.phase = locating; c.locateTimer == 0 {
		c.locateTimer = ctx.After(retryWait, locateDue{})
	}
}

// place begins at an offset of the group or, if that is -1, where the reader says that the partition begins or ends.
func (c *consumer) place(ctx *actors.Context, o *owned, offset int64, epoch protocol.LeaderEpoch) {
	o.phase, c.locateFailing = reading, trouble{}
	if o.search == nil && offset < 0 && !o.begun {
		o.search = c.firstSearch(o.tp)
	}
	if o.search != nil {
		c.read(ctx, o)
		return
	}
	if offset < 0 && o.begun {
		o.lane.begin(o.acked, o.epochs.before(o.acked)) // nothing was ever committed
		c.give(ctx, o)
		c.read(ctx, o)
		return
	}
	if offset < 0 {
		o.position = c.reset()
		c.read(ctx, o)
		return
	}
	o.lane.committed, o.begun = offset, true
	o.lane.begin(offset, epoch)
	c.give(ctx, o)
	c.read(ctx, o)
}

// commitSoon sees to it that what is acknowledged gets committed.
func (c *consumer) commitSoon(ctx *actors.Context) {
	if c.committing != 0 || c.commitTimer != 0 {
		return
	}
	for _, o := range c.owned {
		if o.dirty() {
			c.commitTimer = ctx.After(c.CommitEvery, commitDue{})
			return
		}
	}
}

// commit commits everything acknowledged; one request at a time.
func (c *consumer) commit(ctx *actors.Context) {
	if c.committing != 0 || c.epoch == 0 {
		return
	}
	ctx.Cancel(c.commitTimer)
	c.commitTimer = 0
	m := c.commitRequest()
	if m == nil {
		return
	}
	shard, code := c.Routes.Coordinator(c.Group)
	if code != protocol.None {
		c.commitFailed(ctx)
		return
	}
	c.committing = ctx.Request(shard, m, coordinatorWait)
}

// commitRequest is nil if there is nothing to commit.
func (c *consumer) commitRequest() *protocol.CommitOffsets {
	c.rows, c.offsets = c.rows[:0], nil
	for _, o := range c.owned {
		if o.dirty() {
			c.rows = append(c.rows, o)
			c.offsets = append(c.offsets, protocol.CommitOffset{Topic: o.topic, TopicID: o.tp.Topic, Partition: o.tp.Partition, Offset: o.acked, LeaderEpoch: o.epochs.before(o.acked)})
		}
	}
	if len(c.rows) == 0 {
		return nil
	}
	return &protocol.CommitOffsets{Member: c.member(), Generation: c.epoch, ProducerID: protocol.NoProducerID, ProducerEpoch: -1, Retention: -1, Offsets: c.offsets}
}

// commitFailed tries again after a while.
func (c *consumer) commitFailed(ctx *actors.Context) {
	c.committing = 0
	if c.commitTimer == 0 {
		c.commitTimer = ctx.After(retryWait, commitDue{})
	}
}

// committed takes the coordinator's answer.
func (c *consumer) committed(ctx *actors.Context, m *protocol.OffsetsCommitted) {
	if m.ID != c.committing {
		return
	}
	c.committing = 0
	if len(m.Codes) != len(c.rows) {
		c.commitFailed(ctx)
		return
	}
	again := false
	for i, o := range c.rows {
		switch code := m.Codes[i]; {
		case code == protocol.None:
			held := o.unplaced && len(o.buffer) > 0
			outdated := o.unplaced && o.acked != c.offsets[i].Offset // a seek has come meanwhile
			o.kept(c.offsets[i].Offset)
			o.unplaced = outdated
			if held {
				c.pump(ctx, o.by)
			}
		case Fences(code):
			c.fenced(ctx)
			return
		case code == protocol.FencedInstanceID:
			c.end(ctx, protocol.Fault{Code: code, Reason: "another member has the instance id " + c.InstanceID})
			return
		case code == protocol.StaleMemberEpoch:
			c.beat(ctx)
			again = true
		default: // of a topic that is deleted, too: then the partition is soon revoked
			c.coordinatorFailed(ctx, &c.commitFailing, "commit an offset of "+o.topic, code)
			again = true
		}
	}
	if !again {
		c.commitFailing = trouble{}
	}
	if again {
		c.commitFailed(ctx)
	} else if slices.ContainsFunc(c.owned, func(o *owned) bool { return o.unplaced }) { // it began while this commit was under way
		c.commit(ctx)
	}
	for _, o := range slices.Clone(c.owned) {
		if o.phase == revoking && !(again && o.dirty()) {
			c.settle(ctx, o)
		}
	}
	if !c.over {
		c.commitSoon(ctx)
	}
}
