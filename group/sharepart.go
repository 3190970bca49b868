package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/group/internal/delivery"
	"github.com/troupe-broker/troupe/partition"
)

// sharePart is one share-partition: the machine, and how far the coordinator knows what it decided.
type sharePart struct {
	tp      protocol.TopicPartition
	handle  *partition.Handle
	epoch   protocol.LeaderEpoch // in which this node leads it
	state   int32                // epoch of the state, by which the coordinator knows it
	machine *delivery.Partition  // nil until the state is opened
	begun   bool                 // records may be given out: where the group begins is in the log
	reading bool
	stopped bool   // at deleted records, which was logged
	width   int64  // bytes of an offset in the last look, about; 0: not known
	await   uint64 // the request to the partition to say when there is more; 0 is none

	version, sent, stored uint64 // decided, on its way, and in the coordinator's log
	under                 bool   // a request to the coordinator is under way, or a rest before the next
	given, doubted        uint64 // in which records were last given out; and that as it was when some were last taken back
	unsaved               bool   // it is among sharing.unsaved
	debts                 []shareDebt
	burial
}

// shareDebt is an answer that waits for a version to be stored.
type shareDebt struct {
	version uint64
	to      *shareFetching
}

// busy reports that something is to come of it, also without members. A rest is: who opened the state anew would not know how much of it is left.
func (p *sharePart) busy() bool {
	return p.reading || p.under || p.version > p.stored || p.burial.busy() || p.deadline() != delivery.Never
}

// deadline is when its first lock or rest ends; delivery.Never if it has none.
func (p *sharePart) deadline() time.Duration {
	if p.machine == nil {
		return delivery.Never
	}
	return p.machine.Deadline()
}

// paused reports that records were taken back before their acquisition was stored. Nothing is given out until it is,
// or every further fetch would wait for an absent coordinator too.
func (p *sharePart) paused() bool { return p.stored < p.doubted }

// shareBegin is where a group begins in a partition that it has not read.
type shareBegin struct {
	control
	part  *sharePart
	start int64
	code  protocol.Code
}

// shareAgain ends the rest of a share-partition whose coordinator could not answer.
type shareAgain struct{ of *sharePart }

// leads is the partition if this node leads it.
func (s *sharing) leads(tp protocol.TopicPartition) *partition.Handle {
	if h := s.place.Table.Get(tp); h != nil && h.View().Check(protocol.NoLeaderEpoch) == protocol.None {
		return h
	}
	return nil
}

// part finds a share-partition, and has it opened if it is not here.
func (s *sharing) part(ctx *actors.Context, tp protocol.TopicPartition) (*sharePart, protocol.Code) {
	if p := s.parts[tp]; p != nil && !s.lost(ctx, p) {
		return p, protocol.None
	}
	h := s.leads(tp)
	if h == nil {
		return nil, protocol.NotLeaderOrFollower
	}
	p := &sharePart{tp: tp, handle: h, epoch: h.View().LeaderEpoch}
	s.parts[tp] = p
	s.open(ctx, p)
	return p, protocol.None
}

// lost reports that this node does not lead the partition any more, or again: whoever did meanwhile knows more.
func (s *sharing) lost(ctx *actors.Context, p *sharePart) bool {
	if s.place.Table.Get(p.tp) == p.handle && p.handle.View().Check(protocol.NoLeaderEpoch) == protocol.None && p.handle.View().LeaderEpoch == p.epoch {
		return false
	}
	s.drop(ctx, p, protocol.NotLeaderOrFollower)
	return true
}

// drop forgets a share-partition. Whoever waits for what it decided is told that it came to nothing.
func (s *sharing) drop(ctx *actors.Context, p *sharePart, code protocol.Code) {
	delete(s.parts, p.tp)
	delete(s.lastNext, p.tp)
	if p.await != 0 {
		delete(s.awaits, p.await)
		ctx.Send(p.handle.PID, &protocol.ForgetAwait{ReplyTo: ctx.Self(), ID: p.await})
	}
	debts := p.debts
	p.debts, s.stirred = nil, true
	for _, d := range debts {
		row := d.to.row(p.tp)
		if len(row.Acquired) > 0 {
			row.Acquired, row.Batches, row.Code = nil, nil, code
		}
		if row.AckCode == protocol.None && slices.ContainsFunc(d.to.Acks, func(a protocol.PartitionAcks) bool { return a.Partition == p.tp }) {
			row.AckCode = code
		}
		d.to.failAcks(p.tp, code)
		d.to.owed--
		s.answer(ctx, d.to)
	}
}

// ask sends the coordinator something about a share-partition, wherever it is.
func (s *sharing) ask(ctx *actors.Context, p *sharePart, m actors.Command) {
	p.under = true
	to, code := s.place.Directory.ReachGroup(s.self.id)
	if code != protocol.None {
		ctx.After(shareRetryWait, shareAgain{p})
		return
	}
	s.requests[ctx.Request(to, m, shareSaveWait)] = p
}

// answered is the share-partition that a request was about; nil if it was dropped since.
func (s *sharing) answered(id uint64) *sharePart {
	p := s.requests[id]
	delete(s.requests, id)
	if p == nil || s.parts[p.tp] != p {
		return nil
	}
	return p
}

// again asks anew after a rest: what the coordinator was sent it may have or not, and a second time does no harm.
func (s *sharing) again(ctx *actors.Context, p *sharePart) {
	ctx.After(shareRetryWait, shareAgain{p})
}

func (s *sharing) retry(ctx *actors.Context, p *sharePart) {
	if s.parts[p.tp] != p || s.lost(ctx, p) {
		return
	}
	if p.under = false; p.machine == nil {
		s.open(ctx, p)
	} else {
		s.save(ctx, p)
	}
}

func (s *sharing) open(ctx *actors.Context, p *sharePart) {
	s.ask(ctx, p, &protocol.OpenShare{GroupID: s.self.id, Partition: p.tp, LeaderEpoch: p.epoch})
}

// opened begins with what the coordinator has.
func (s *sharing) opened(ctx *actors.Context, p *sharePart, m *protocol.ShareOpened) {
	switch m.Code {
	case protocol.None:
	case protocol.GroupIDNotFound, protocol.FencedLeaderEpoch:
		s.refused(ctx, p, m.Code)
		return
	default:
		s.again(ctx, p)
		return
	}
	p.under, p.state = false, m.State.StateEpoch
	if m.State.Start >= 0 {
		p.machine, p.begun, s.stirred = delivery.New(&s.config, ctx.Mono(), &m.State), true, true
		s.watch(p)
		s.reportDiscarded(ctx, p)
		s.bury(ctx, p)
		return
	}
	p.under = true
	view, reset, now := p.handle.View(), s.group.ShareReset, ctx.Now()
	ctx.Offload(func() any {
		b := &shareBegin{part: p}
		b.start, b.code = beginning(view, reset, now)
		return b
	})
}

// refused drops a share-partition that the coordinator knows nothing of, or others lead, and tells those who wait for it.
func (s *sharing) refused(ctx *actors.Context, p *sharePart, code protocol.Code) {
	if code == protocol.GroupIDNotFound {
		code = protocol.UnknownTopicOrPartition // as Kafka: its clients look at the metadata, and come again
	} else {
		code = protocol.NotLeaderOrFollower
	}
	s.drop(ctx, p, code)
	for _, f := range s.waiting {
		if slices.Contains(f.session.Partitions, p.tp) {
			f.row(p.tp).Code, f.urgent, f.over = code, true, true
		}
	}
}

// beginning is where a group begins that has read nothing. Source: ShareFetchUtils.offsetForLatestTimestamp and its like.
func beginning(v *partition.View, reset config.Reset, now time.Time) (int64, protocol.Code) {
	latest, code := v.Latest(false)
	switch {
	case code != protocol.None:
		return -1, code
	case reset.Earliest:
		return v.LogStartOffset, v.CheckStart()
	case reset.Ago > 0:
		return partition.OffsetAt(v, record.Unpacking{}, now.Add(-reset.Ago).UnixMilli(), false)
	}
	return latest.Offset, protocol.None
}

// began has the beginning stored before anything is given out: it must not move when the leader does.
func (s *sharing) began(ctx *actors.Context, b *shareBegin) {
	p := b.part
	if s.parts[p.tp] != p {
		return
	}
	if b.code != protocol.None {
		s.again(ctx, p)
		return
	}
	p.under, p.machine = false, delivery.New(&s.config, ctx.Mono(), &protocol.ShareState{Start: b.start})
	s.changed(p)
}

// changed notes that a machine decided something.
func (s *sharing) changed(p *sharePart) {
	s.watch(p)
	if p.version++; !p.unsaved {
		p.unsaved, s.unsaved = true, append(s.unsaved, p)
	}
}

// save sends the state to the coordinator, unless that is busy with the one before.
func (s *sharing) save(ctx *actors.Context, p *sharePart) {
	if s.parts[p.tp] != p || p.under || p.machine == nil || p.version == p.stored {
		return
	}
	state := p.machine.State()
	state.Partition, state.StateEpoch, state.LeaderEpoch, state.Version = p.tp, p.state, p.epoch, int64(p.version)
	p.sent = p.version
	s.ask(ctx, p, &protocol.SaveShare{GroupID: s.self.id, State: state})
}

// saved lets the answers go that waited for it.
func (s *sharing) saved(ctx *actors.Context, p *sharePart, code protocol.Code) {
	switch code {
	case protocol.None:
	case protocol.GroupIDNotFound, protocol.FencedLeaderEpoch, protocol.FencedStateEpoch:
		s.drop(ctx, p, protocol.NotLeaderOrFollower)
		return
	default:
		s.again(ctx, p)
		return
	}
	s.stirred = s.stirred || p.paused()
	if p.under, p.stored = false, p.sent; mutation.Is(mutation.ShareSavedTooMuch) {
		p.stored = p.version
	}
	s.bury(ctx, p)
	if !p.begun {
		p.begun, s.stirred = true, true
	}
	left := p.debts[:0]
	for _, d := range p.debts {
		if d.version > p.stored {
			left = append(left, d)
			continue
		}
		d.to.owed--
		s.answer(ctx, d.to)
	}
	clear(p.debts[len(left):])
	if p.debts = left; p.version > p.stored {
		p.unsaved, s.unsaved = true, append(s.unsaved, p)
	}
}
