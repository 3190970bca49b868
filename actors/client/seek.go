package client

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Position is a place in a partition. The zero Position is its beginning.
type Position struct {
	Offset int64     // End, or any offset beyond the last record, is the end
	Time   time.Time // if not zero: the first record at or after this time, or the end if there is none
}

// End is the Offset of the end of every partition.
const End int64 = math.MaxInt64

type (
	// seek moves a partition. The consumer responds with repositioned, unless the partition is being revoked.
	seek struct {
		partition protocol.TopicPartition
		to        Position
	}
	// repositioned replaces a lease, so that acknowledgements from before a seek have no effect.
	repositioned struct {
		protocol.Lease
		previous uint64
	}
	// sought ends every seek. Records that came before it are from an earlier position, even under a new lease.
	sought protocol.TopicPartition
)

// search finds the offset of a Position. An offset is compared with both ends of the log first, because a fetch
// outside of them would reset the partition to whichever end the consumer is configured for.
type search struct {
	Position
	belowEnd bool
}

// firstSearch says where to start without a committed offset, or nil for the default. All records of a partition that
// is newer than the subscription are new to it, so neither Latest nor an offset applies there.
func (c *consumer) firstSearch(tp protocol.TopicPartition) *search {
	newer := c.existing != nil && tp.Partition >= c.existing[tp.Topic]
	switch {
	case newer && (c.Latest || c.startFrom.Offset > 0):
		return &search{}
	case c.startFrom != Position{}:
		return &search{Position: c.startFrom}
	}
	return nil
}

func (c *consumer) seek(ctx *actors.Context, m seek) {
	o := c.find(m.partition)
	if o == nil || o.phase >= revoking || o.lease == 0 {
		return
	}
	previous, opened := o.lease, o.opened
	c.withdraw(o)
	c.assignTo(o, o.by)
	o.opened, o.search, o.phase = opened, &search{Position: m.to}, locating // which waits for undecided transactions
	if opened {
		ctx.Send(c.crew[o.by].pid, repositioned{c.leaseOf(ctx, o), previous})
	}
	c.locate(ctx)
	c.pump(ctx, o.by)
}

// searchNext sends the next request of a partition's search.
func (c *consumer) searchNext(ctx *actors.Context, o *owned) {
	to, code := c.Routes.Reader(o.tp, false)
	fault := protocol.Fault{Code: code}
	var request actors.Command
	switch s := o.search; {
	case !s.Time.IsZero():
		to, fault = offsetFinder(c.Routes, o.tp)
		at := max(0, s.Time.UnixMilli())
		request = &protocol.FindOffset{Partition: o.tp, Timestamp: at, Committed: c.ReadCommitted}
	case s.belowEnd:
		request = &protocol.FetchRecords{Partition: o.tp, Offset: protocol.OffsetEarliest}
	default:
		stable := c.ReadCommitted && s.Offset == End
		request = &protocol.FetchRecords{Partition: o.tp, Offset: protocol.OffsetLatest, Committed: stable}
	}
	if fault.Failed() {
		c.searched(ctx, o, -1, fault)
		return
	}
	o.fetch = ctx.Request(to, request, fetchWait+answerGrace)
	c.fetches[o.fetch] = o
}

func (c *consumer) searched(ctx *actors.Context, o *owned, offset int64, fault protocol.Fault) {
	switch s := o.search; {
	case fault.Code == protocol.TopicAuthorizationFailed || fault.Code == protocol.UnsupportedVersion:
		c.unreadable(ctx, o, fault.Code, fault.Reason)
	case fault.Failed():
		c.fetchFailed(ctx, o, fault.Code)
	case !s.Time.IsZero() || s.Offset == End:
		c.startAt(ctx, o, offset)
	case s.belowEnd:
		o.outside = s.Offset
		deleted := s.Offset > 0 && s.Offset < offset
		if !deleted || c.skip(ctx, o, offset) {
			c.startAt(ctx, o, max(offset, s.Offset))
		}
	case s.Offset > offset:
		ctx.Logger().Warn("the requested offset is beyond the end of the partition; starting at the end",
			"group", c.Group, "topic", o.topic, "partition", o.tp.Partition, "offset", s.Offset, "end", offset)
		c.startAt(ctx, o, offset)
	default:
		s.belowEnd = true
		c.read(ctx, o)
	}
}

// startAt ends a search. The offset is committed before anything is delivered, so that the next owner keeps it.
func (c *consumer) startAt(ctx *actors.Context, o *owned, offset int64) {
	o.search, o.begun, o.exact = nil, true, false
	o.begin(offset, protocol.NoLeaderEpoch)
	o.clean, o.unplaced = -1, true
	if !o.opened {
		c.give(ctx, o)
	}
	c.commit(ctx)
	c.read(ctx, o)
}
