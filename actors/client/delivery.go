package client

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// give tells the actor that has the lease of a partition, whose place is known.
func (c *consumer) give(ctx *actors.Context, o *owned) {
	ctx.Send(c.crew[o.by].pid, &protocol.PartitionAssigned{Lease: c.leaseOf(ctx, o), MemberEpoch: c.epoch, Offset: o.acked})
	o.opened = true
}

// read asks for the next records, if there are none to deliver.
func (c *consumer) read(ctx *actors.Context, o *owned) {
	if o.phase != reading || o.lease == 0 || o.fetch != 0 || o.waits || len(o.buffer) > 0 || o.undecoded != nil {
		return
	}
	if o.search != nil {
		c.searchNext(ctx, o)
		return
	}
	follower := o.position >= 0 && !o.strict // only the leader knows where a partition begins and ends
	reader, code := c.Routes.Reader(o.tp, follower)
	if code != protocol.None {
		o.strict = false // a leader that cannot be asked has had its turn
		c.fetchFailed(ctx, o, code)
		return
	}
	m := &protocol.FetchRecords{Partition: o.tp, Offset: o.position, MaxBytes: c.FetchBytes, Committed: c.ReadCommitted, Deadline: ctx.Mono() + fetchWait, Follower: follower}
	if epoch := o.epochs.before(o.position); epoch >= 0 && o.position >= 0 {
		m.LastEpoch = &epoch
	}
	o.fetch = ctx.Request(reader, m, fetchWait+answerGrace)
	c.fetches[o.fetch] = o
}

func (c *consumer) readLater(ctx *actors.Context, o *owned) {
	o.waits = true
	ctx.After(retryWait, fetchDue{o})
}

// reset is where to begin without an offset of the group.
func (c *consumer) reset() int64 {
	if c.Latest {
		return protocol.OffsetLatest
	}
	return protocol.OffsetEarliest
}

// fetched takes what a reader answered.
func (c *consumer) fetched(ctx *actors.Context, m *protocol.RecordsFetched) {
	o := c.fetches[m.ID]
	if o == nil {
		return // of a partition that is not read any more
	}
	delete(c.fetches, m.ID)
	o.fetch = 0
	switch {
	case o.phase != reading:
	case o.search != nil:
		c.searched(ctx, o, m.Offset, m.Fault)
	case m.DivergingEnd != nil:
		c.diverged(ctx, o, *m.DivergingEnd)
	case m.Code == protocol.OffsetOutOfRange && o.position >= 0 && !o.strict:
		o.strict = true
		c.read(ctx, o)
	case m.Code == protocol.OffsetOutOfRange:
		if o.position < 0 {
			c.readLater(ctx, o)
			return
		}
		o.outside, o.position = o.position, c.reset() // retention was faster; what is out goes on
		c.read(ctx, o)
	case m.Code == protocol.CorruptMessage || m.Code == protocol.TopicAuthorizationFailed:
		c.unreadable(ctx, o, m.Code, cmp.Or(m.Reason, "cannot read the partition"))
	case m.Failed():
		o.strict = !o.strict && m.Code != protocol.ThrottlingQuotaExceeded // Source: FetchCollector.handleInitializeErrors
		c.fetchFailed(ctx, o, m.Code)
	default:
		o.failing = trouble{}
		c.arrived(ctx, o, m)
	}
}

// arrived takes an answer that is no failure.
func (c *consumer) arrived(ctx *actors.Context, o *owned, m *protocol.RecordsFetched) {
	undecoded, err := newDecoding(m.Batches, m.Offset, m.Aborted)
	if err != nil {
		c.unreadable(ctx, o, protocol.CorruptMessage, err.Error())
		return
	}
	if o.position < 0 && o.begun && o.outside < m.Offset && !c.skip(ctx, o, m.Offset) {
		return
	}
	if o.position < 0 {
		c.begin(ctx, o, m.Offset)
	}
	if !o.opened {
		c.give(ctx, o)
	}
	o.strict, o.epochs = false, o.epochs.read(m, o.acked, m.Next)
	o.undecoded, o.fetchEnd = undecoded, m.Next
	if !c.refill(ctx, o, deliverMax) {
		return
	}
	c.pump(ctx, o.by)
	c.read(ctx, o)
	c.commitSoon(ctx)
}

// refill reports false if the consumer has ended.
func (c *consumer) refill(ctx *actors.Context, o *owned, n int) bool {
	if o.undecoded == nil || len(o.buffer) > 0 {
		return !c.over
	}
	if err := o.refill(c.spare.get(min(n, o.undecoded.estimate)), n); err != nil && !c.over {
		c.unreadable(ctx, o, protocol.CorruptMessage, err.Error())
	}
	return !c.over
}

// begin is told where a partition begins or ends.
func (c *consumer) begin(ctx *actors.Context, o *owned, offset int64) {
	switch {
	case !o.begun:
		o.begun = true
		o.lane.begin(offset, protocol.NoLeaderEpoch)
		if c.Latest { // the end moves on: who reads next would pass over what lies between
			o.clean, o.unplaced = -1, true
			c.commit(ctx)
		}
	case offset < o.delivered:
		c.goBack(ctx, o, offset, protocol.NoLeaderEpoch)
	default:
		o.position = offset
	}
}

// diverged is told that the log has lost what was read from end on. Source: KIP-320; SubscriptionState.maybeCompleteValidation.
func (c *consumer) diverged(ctx *actors.Context, o *owned, end int64) {
	if len(c.undecided[o.tp]) > 0 { // a transaction may yet move the group: from where that is then, it is found again
		c.renew(ctx, o)
		return
	}
	ctx.Logger().Warn("data loss: the log no longer has records that a native consumer had read", "group", c.Group, "topic", o.topic, "partition", o.tp.Partition, "from", end, "to", o.position)
	offset := min(end, o.acked)
	c.goBack(ctx, o, offset, o.epochs.before(offset)) // the next leader may have still less
	c.give(ctx, o)
	c.read(ctx, o)
	c.pump(ctx, o.by)
	c.commitSoon(ctx)
}

// goBack begins again before what was delivered, under another lease: the log is not what it was (an unclean election).
func (c *consumer) goBack(ctx *actors.Context, o *owned, offset int64, epoch protocol.LeaderEpoch) {
	by := o.by
	c.revoked(ctx, o, true)
	c.withdraw(o)
	c.assignTo(o, by)
	o.lane.begin(offset, epoch)
	o.clean = -1 // the group may be beyond it, and would pass over what is written there
}

// pump delivers to one actor what its credit allows, its partitions by turns.
func (c *consumer) pump(ctx *actors.Context, by int) {
	h := &c.crew[by]
	for idle, n := 0, len(c.owned); idle < n; {
		h.turn = (h.turn + 1) % n
		o := c.owned[h.turn]
		idle++
		if o.by != by || o.phase != reading || !o.opened || o.unplaced || o.lease == 0 {
			continue
		}
		if !c.creditOf(o).available() || len(o.buffer) == 0 && o.undecoded == nil {
			continue
		}
		if !c.refill(ctx, o, min(deliverMax, c.creditOf(o).records)) {
			return
		}
		if len(o.buffer) == 0 { // the rest were empty batches
			c.read(ctx, o)
			continue
		}
		idle = 0
		records, next := o.deliver(c.creditOf(o), deliverMax)
		ctx.Send(h.pid, &protocol.Delivered{Lease: c.leaseOf(ctx, o), MemberEpoch: c.epoch, Records: records, Next: next, From: records[0].Offset})
		c.read(ctx, o)
	}
}

// acknowledged takes what an actor is done with.
func (c *consumer) acknowledged(ctx *actors.Context, m *protocol.Acknowledge) {
	o := c.find(m.Partition)
	if o == nil || o.lease != m.Number {
		return // the lease is over
	}
	o.acknowledge(m.Next, c.creditOf(o))
	if o.phase == revoking {
		if m.Release {
			o.drop(c.creditOf(o))
		}
		c.settle(ctx, o)
	}
	if !c.over {
		c.pump(ctx, o.by)
		c.commitSoon(ctx)
	}
}

// notTaken: the actor's mailbox was full. It begins anew, after a while, behind what it acknowledged.
func (c *consumer) notTaken(ctx *actors.Context, m *protocol.DeliveryRefused) {
	o := c.find(m.Partition)
	if o != nil && o.lease == m.Number {
		c.renew(ctx, o)
	}
}

// renew ends a lease and gives the partition to the same actor under another one, after a while.
func (c *consumer) renew(ctx *actors.Context, o *owned) {
	c.revoked(ctx, o, true)
	by := o.by
	c.withdraw(o)
	if o.phase == revoking {
		c.settle(ctx, o)
		c.pump(ctx, by) // no read of this partition will use the credit that came back
		return
	}
	if c.assignTo(o, by); o.exact {
		c.locateAgain(ctx, o)
		c.pump(ctx, by)
		return
	}
	ctx.After(retryWait, renewDue{o, o.lease})
}
