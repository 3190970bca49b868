package client

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// within asks a consumer to commit what its actors are done with as part of a transaction. The group's coordinator answers in its place.
type within struct {
	protocol.Head
	consumer actors.PID
	done     []*protocol.Delivered
	name     string // transactional id
	id       protocol.ProducerID
	epoch    protocol.ProducerEpoch
}

// Refused answers for a consumer that is gone, or whose lease is.
func (m *within) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &protocol.OffsetsCommitted{Answer: protocol.Answer{ID: m.ID}, Codes: []protocol.Code{protocol.UnknownMemberID}}
}

// commit is the command for the coordinator, without offsets yet.
func (m *within) commit(who protocol.Member, memberEpoch int32) *protocol.CommitOffsets {
	return &protocol.CommitOffsets{
		Head: m.Head, Member: who, Generation: memberEpoch, TransactionalID: m.name, ProducerID: m.id, ProducerEpoch: m.epoch, Retention: -1, AddPartition: true,
	}
}

// Written tells who sent a Transact with Placed that its records are in their logs, and asks for its offsets. It answers by Commit, or has the transaction aborted by
// sending what Refused returns. It may be asked several times before Transacted: the last time counts.
type Written struct {
	within
	Ends Ends // read-only
	// Epochs has, for each of Ends, the epoch of the leader that acknowledged the last record. Read-only.
	Epochs map[protocol.TopicPartition]protocol.LeaderEpoch
}

// Ends are the offsets behind the last records of a transaction, by partition.
type Ends map[protocol.TopicPartition]int64

// Commit makes offsets a part of the transaction, if the group's coordinator lets that member commit them.
func (m *Written) Commit(ctx *actors.Context, routes Routes, who protocol.Member, memberEpoch int32, offsets []protocol.CommitOffset) {
	out := m.commit(who, memberEpoch)
	out.Offsets = offsets
	if shard, code := routes.Coordinator(who.GroupID); code != protocol.None {
		ctx.Send(m.ReplyTo, out.Failed(code))
	} else {
		ctx.Send(shard, out)
	}
}

// decided tells a consumer that a transaction is over in which its actors were done with something, or would have been.
type decided struct {
	actors.Unrefused // there is one for each transaction
	producer         actors.PID
	done             []*protocol.Delivered
	committed        bool
}

// consumersOf sorts what transactions are done with by consumer.
func consumersOf(group []*protocol.Transact) (out []*within) {
	for _, m := range group {
		for _, d := range m.Done {
			i := slices.IndexFunc(out, func(w *within) bool { return w.consumer.Equal(d.Consumer) })
			if i < 0 {
				i, out = len(out), append(out, &within{consumer: d.Consumer})
			}
			out[i].done = append(out[i].done, d)
		}
	}
	return out
}

// commitWithin passes on to the coordinator what a transaction is done with, unless a lease is over or something was left out: then nothing may be
// committed, and it is delivered again. From then on the offsets of these partitions are committed in transactions alone.
func (c *consumer) commitWithin(ctx *actors.Context, m *within) {
	out := m.commit(c.member(), c.epoch)
	for _, d := range m.done {
		o := c.find(d.Partition)
		if o == nil || o.lease != d.Number {
			ctx.Send(m.Refused(actors.RefusedUnknown))
			return
		}
		at, from := slices.IndexFunc(out.Offsets, func(row protocol.CommitOffset) bool {
			return row.TopicID == o.tp.Topic && row.Partition == o.tp.Partition
		}), o.acked
		if at >= 0 {
			from = out.Offsets[at].Offset
		} else {
			at = len(out.Offsets)
			out.Offsets = append(out.Offsets, protocol.CommitOffset{Topic: o.topic, TopicID: o.tp.Topic, Partition: o.tp.Partition})
		}
		// After RevokeWait the unacknowledged records belong to the next owner, but the lease lasts until the
		// acknowledged ones are committed.
		abandoned := o.phase == revoking && d.Next > o.delivered
		if abandoned || o.skips(from, d.From) {
			ctx.Send(m.Refused(actors.RefusedUnknown))
			return
		}
		out.Offsets[at].Offset = max(from, min(d.Next, o.delivered))
		out.Offsets[at].LeaderEpoch = o.epochs.before(out.Offsets[at].Offset)
	}
	shard, code := c.Routes.Coordinator(c.Group)
	if code != protocol.None {
		ctx.Send(m.ReplyTo, out.Failed(code))
		return
	}
	for _, d := range m.done {
		c.find(d.Partition).exact = true
		if by := c.undecided[d.Partition]; !slices.ContainsFunc(by, m.ReplyTo.Equal) {
			c.undecided[d.Partition] = append(by, m.ReplyTo)
		}
	}
	ctx.Send(shard, out)
}

// decided takes what was committed as acknowledged, and has the rest delivered again.
func (c *consumer) decided(ctx *actors.Context, m *decided) {
	for _, d := range m.done {
		by := slices.DeleteFunc(c.undecided[d.Partition], m.producer.Equal)
		if c.undecided[d.Partition] = by; len(by) == 0 {
			delete(c.undecided, d.Partition)
		}
	}
	for _, d := range m.done {
		o := c.find(d.Partition)
		switch {
		case o == nil || o.lease != d.Number:
		case m.committed:
			if d.Next > o.acked {
				c.endRefund(o)
			}
			o.kept(max(o.acked, min(d.Next, o.delivered)))
			c.acknowledged(ctx, &protocol.Acknowledge{Lease: d.Lease, Next: d.Next})
		default:
			o.exact = true
			c.renew(ctx, o)
		}
		if c.over {
			return
		}
	}
	c.locate(ctx) // partitions that waited for this
}
