package client

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client/internal/dispatch"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// account is how a Dispatcher has changed the credit of one lease.
type account struct {
	own      *credit         // nil: the partition shares that of its actor
	refunded dispatch.Amount // for records that are finished, but not yet part of a cumulative acknowledgement
}

func (c *credit) available() bool { return c.records > 0 && c.bytes > 0 }

func (c *credit) add(records, bytes int) {
	c.records += records
	c.bytes += bytes
}

func (c *consumer) creditOf(o *owned) *credit {
	if o.own != nil {
		return o.own
	}
	return &c.crew[o.by].credit
}

// progressed is acknowledged for a Dispatcher.
func (c *consumer) progressed(ctx *actors.Context, m dispatch.Progress) {
	o := c.find(m.Partition)
	if o == nil || o.lease != m.Number {
		return
	}
	if m.Release || len(o.out) == 0 || o.exact && m.Next < o.committed {
		m.Ahead = dispatch.Amount{} // see endRefund
	}
	if !m.Transactional && len(c.undecided[o.tp]) == 0 {
		o.exact = false
	}
	c.setAccount(o, m.Separate, m.Ahead)
	c.acknowledged(ctx, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next, Release: m.Release})
}

// endRefund precedes a return of credit that the Dispatcher does not know of yet, and that may cover refunded records.
func (c *consumer) endRefund(o *owned) { c.setAccount(o, o.own != nil, dispatch.Amount{}) }

// setAccount charges the unacknowledged records of a lease, less the refund, to its own or to the shared credit.
func (c *consumer) setAccount(o *owned, separate bool, refund dispatch.Amount) {
	c.creditOf(o).add(refund.Records-o.refunded.Records, refund.Bytes-o.refunded.Bytes)
	o.refunded = refund
	if separate == (o.own != nil) {
		return
	}
	used := credit{-refund.Records, -refund.Bytes}
	for _, u := range o.out {
		used.add(1, u.bytes)
	}
	c.creditOf(o).add(used.records, used.bytes)
	o.own = nil
	if separate {
		o.own = &credit{c.Credit, c.CreditBytes}
	}
	c.creditOf(o).add(-used.records, -used.bytes)
}
