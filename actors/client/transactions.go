package client

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// transactionVersion leaves it to partitions to join a transaction, and gives every transaction an epoch of its own (KIP-890).
	transactionVersion = 2
	// transactMailbox is how many times BufferBytes the mailbox takes of Transact: what waits is bounded by the credit of those who send it.
	transactMailbox = 16
)

// transactions are what a producer of transactions does beside producing. Those that arrive while one is under way become the next one together:
// that costs coordinators and disks once, and is no less atomic. If it fails, each of them is tried by itself.
type transactions struct {
	stage    txnStage
	waiting  []*protocol.Transact // in the order in which they came
	group    []*protocol.Transact // the transaction under way
	alone    int                  // so many of waiting are tried by themselves
	left     int                  // orders and commits of group without an answer
	commits  map[uint64]*within   // under way, by request
	placed   []actors.PID         // of group: to be asked for their offsets when all else is done
	ends     Ends                 // of what group has written
	fault    protocol.Fault       // why group cannot be committed; of a producer that is over, why
	deadline time.Duration        // for commits
	request  uint64               // to the coordinator; 0: none
	attempts int                  // to have it end group
	waits    bool                 // for steerDue

	epochs map[protocol.TopicPartition]protocol.LeaderEpoch // see Written.Epochs
	// stuckSince is when the first of the present series of requests to the coordinator failed; 0: none has.
	stuckSince time.Duration
}

// txnStage is how far a producer is with its transaction.
type txnStage uint8

const (
	entering   txnStage = iota // until the coordinator has given an epoch, and ended what was open
	ready                      // for the next one
	writing                    // records and offsets
	committing                 // until the coordinator has decided
	aborting                   // likewise
	over                       // for good
)

type (
	steerDue  struct{}
	withinDue struct{ w *within }
)

// transact takes what concerns transactions; false if msg does not.
func (p *producer) transact(ctx *actors.Context, msg any) bool {
	t := p.txn
	switch m := msg.(type) {
	case actors.Started:
		p.steer(ctx)
	case *protocol.Transact:
		switch {
		case t.stage == over:
			settle(ctx, []*protocol.Transact{m}, t.fault)
		case m.Size() == 0 && len(m.Done) == 0 && !m.Placed:
			settle(ctx, []*protocol.Transact{m}, protocol.Fault{})
		default:
			t.waiting = append(t.waiting, m)
		}
	case *protocol.ProduceRecords:
		ctx.Send(m.ReplyTo, m.Failed(protocol.Fault{Code: protocol.InvalidTxnState, Reason: "a producer with a TransactionalID must use Transact"}))
	case *protocol.RecordsProduced:
		p.done(ctx, m.Fault)
	case *protocol.OffsetsCommitted:
		if w := t.commits[m.ID]; w != nil {
			delete(t.commits, m.ID)
			p.committed(ctx, w, m.Codes)
		}
	case *protocol.TransactionsInitialized:
		p.steered(ctx, m.ID, m.Fault, m.ProducerID, m.ProducerEpoch)
	case *protocol.TransactionEnded:
		p.steered(ctx, m.ID, m.Fault, m.ProducerID, m.ProducerEpoch)
	case steerDue:
		t.waits = false
		p.steer(ctx)
	case withinDue:
		p.commit(ctx, m.w)
	case actors.RequestTimedOut:
		return p.silent(ctx, m.ID)
	case actors.Stopping:
		p.endTransactions(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: "the producer was stopped"})
	default:
		return false
	}
	return true
}

// begin writes the next transaction, at the end of a turn.
func (p *producer) begin(ctx *actors.Context) {
	t := p.txn
	if t.stage != ready || len(t.waiting) == 0 {
		return
	}
	n, bytes := 1, t.waiting[0].Size()
	for n < len(t.waiting) && t.alone == 0 && bytes+t.waiting[n].Size() <= p.BufferBytes {
		bytes += t.waiting[n].Size()
		n++
	}
	t.alone = max(0, t.alone-1)
	t.group, t.waiting = t.waiting[:n:n], t.waiting[n:]
	t.stage, t.fault, t.deadline, t.commits = writing, protocol.Fault{}, ctx.Mono()+p.DeliveryTimeout, map[uint64]*within{}
	t.left, t.placed, t.ends = 1, nil, Ends{} // what is left is this turn
	t.epochs = map[protocol.TopicPartition]protocol.LeaderEpoch{}
	for _, m := range t.group {
		if m.Placed {
			t.placed = append(t.placed, m.ReplyTo)
		}
		for i := range m.Produce {
			o := m.Produce[i]
			o.SetHead(ctx.Self(), 0)
			t.left++
			p.take(ctx, &o)
		}
	}
	for _, w := range consumersOf(t.group) {
		p.include(ctx, w)
	}
	p.done(ctx, protocol.Fault{})
}

// include makes offsets a part of the transaction.
func (p *producer) include(ctx *actors.Context, w *within) {
	w.name, w.id, w.epoch = p.TransactionalID, p.id, p.epoch
	p.txn.left++
	p.commit(ctx, w)
}

// done counts a part of the transaction whose fate is known. With the last of them it ends.
func (p *producer) done(ctx *actors.Context, f protocol.Fault) {
	t := p.txn
	if !t.fault.Failed() {
		t.fault = f
	}
	if t.left--; t.left > 0 {
		return
	}
	if len(t.placed) > 0 && !t.fault.Failed() {
		for _, member := range t.placed {
			p.include(ctx, &within{consumer: member})
		}
		t.placed = nil
		return
	}
	if t.stage, t.attempts = committing, 0; t.fault.Failed() {
		t.stage = aborting
	}
	p.steer(ctx)
}

// commit asks a consumer, or a member that is none, to commit offsets in the transaction.
func (p *producer) commit(ctx *actors.Context, w *within) {
	m := &Written{*w, p.txn.ends, p.txn.epochs}
	var ask actors.Command = m
	if w.done != nil {
		ask = &m.within
	}
	p.txn.commits[ctx.Request(w.consumer, ask, coordinatorWait)] = w
}

// committed takes the answer of a group's coordinator, or of the consumer in its place.
func (p *producer) committed(ctx *actors.Context, w *within, codes []protocol.Code) {
	code := protocol.None
	for _, c := range codes {
		if code == protocol.None {
			code = c
		}
	}
	switch {
	case code == protocol.None:
		p.done(ctx, protocol.Fault{})
	case comesBack(code) && !p.txn.fault.Failed() && ctx.Mono() < p.txn.deadline:
		ctx.After(retryWait, withinDue{w})
	default:
		reason := "cannot commit the consumed offset"
		if Fences(code) {
			reason += ": its partition was reassigned, or an earlier record is not acknowledged or committed"
		}
		p.done(ctx, protocol.Fault{Code: code, Reason: reason})
	}
}

// comesBack are the codes of coordinators after which the same is asked again. All that is asked here may be asked twice.
func comesBack(code protocol.Code) bool {
	return Retries(code) || code == protocol.ConcurrentTransactions || code == protocol.StaleMemberEpoch
}

// steer asks the coordinator for what comes next, if that is its business.
func (p *producer) steer(ctx *actors.Context) {
	t := p.txn
	if t.request != 0 || t.waits {
		return
	}
	var m actors.Command
	switch t.stage {
	case entering:
		m = &protocol.InitTransactions{TransactionalID: p.TransactionalID, Timeout: p.TransactionTimeout, ProducerID: p.id, ProducerEpoch: p.epoch}
	case committing, aborting:
		m = &protocol.EndTransaction{TransactionalID: p.TransactionalID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: t.stage == committing, Bump: true}
	default:
		return
	}
	shard, code := p.Routes.Transactions(p.TransactionalID)
	if code != protocol.None {
		p.steerLater(ctx)
		return
	}
	t.request, t.attempts = ctx.Request(shard, m, coordinatorWait), t.attempts+1
}

// expireWaiting fails the transactions that have not begun, once the coordinator has been unavailable for
// DeliveryTimeout. Tasks of Streams keep waiting, since they would only repeat theirs.
func (p *producer) expireWaiting(ctx *actors.Context) {
	t := p.txn
	t.stuckSince = cmp.Or(t.stuckSince, ctx.Mono())
	placed := slices.ContainsFunc(t.waiting, func(m *protocol.Transact) bool { return m.Placed })
	if ctx.Mono()-t.stuckSince < p.DeliveryTimeout || placed {
		return
	}
	fault := protocol.Fault{Code: protocol.RequestTimedOut, Reason: "the transaction coordinator is unavailable"}
	for _, w := range consumersOf(t.waiting) { // without the producer, whose open transaction is still undecided
		ctx.Send(w.consumer, &decided{done: w.done})
	}
	respond(ctx, t.waiting, fault)
	t.waiting, t.alone = nil, 0
}

func (p *producer) steerLater(ctx *actors.Context) {
	p.expireWaiting(ctx)
	p.txn.waits = true
	ctx.After(retryWait, steerDue{})
}

// silent: an answer did not come. What was asked is asked again, of whoever coordinates by then.
func (p *producer) silent(ctx *actors.Context, id uint64) bool {
	t := p.txn
	if w := t.commits[id]; w != nil {
		delete(t.commits, id)
		p.committed(ctx, w, []protocol.Code{protocol.RequestTimedOut})
		return true
	}
	if id != t.request {
		return false
	}
	t.request = 0
	p.expireWaiting(ctx)
	p.steer(ctx)
	return true
}

// steered takes the answer of the coordinator. What it does not commit is aborted, and if it has done that by itself (TransactionTimeout) the
// producer asks for its next epoch: only whoever was fenced by a newer one is refused that, too.
func (p *producer) steered(ctx *actors.Context, request uint64, f protocol.Fault, id protocol.ProducerID, epoch protocol.ProducerEpoch) {
	t := p.txn
	if request != t.request {
		return
	}
	t.request = 0
	switch {
	case comesBack(f.Code):
		p.steerLater(ctx)
	case !f.Failed():
		p.id, p.epoch = id, epoch
		t.stage, t.stuckSince = ready, 0
		p.decided(ctx)
	case t.stage == committing && !t.doubts(f.Code):
		t.stage, t.fault = aborting, f
		p.steer(ctx)
	case t.stage == aborting:
		t.stage = entering
		p.steer(ctx)
	default:
		ctx.Logger().Error("transactional producer stopped", "transactional.id", p.TransactionalID, "code", f.Code.Name(), "reason", f.Reason)
		p.endTransactions(ctx, f)
	}
}

// doubts reports whether the refusal of a commit leaves it open that an attempt before was committed: no coordinator has said it, or one that has forgotten the producer.
func (t *transactions) doubts(code protocol.Code) bool {
	return code == protocol.TransactionalIDAuthorizationFailed || code == protocol.InvalidProducerIDMapping && t.attempts > 1
}

// decided answers for the transaction that has ended, or has its parts tried by themselves.
func (p *producer) decided(ctx *actors.Context) {
	t := p.txn
	group := t.group
	if t.group = nil; t.fault.Failed() && len(group) > 1 {
		t.waiting, t.alone = slices.Concat(group, t.waiting), len(group)
		return
	}
	settle(ctx, group, t.fault)
}

// endTransactions answers for everything: nothing is written any more.
func (p *producer) endTransactions(ctx *actors.Context, f protocol.Fault) {
	t := p.txn
	if t.stage == over {
		return
	}
	all := slices.Concat(t.group, t.waiting)
	t.stage, t.fault, t.group, t.waiting = over, f, nil, nil
	settle(ctx, all, f)
	if !p.Owner.IsZero() {
		ctx.Send(p.Owner, &protocol.ProducerEnded{Fault: f, Producer: ctx.Self(), TransactionalID: p.TransactionalID})
	}
}

// settle tells those who asked for transactions, and the consumers of what they were made of, what became of them.
func settle(ctx *actors.Context, group []*protocol.Transact, f protocol.Fault) {
	for _, w := range consumersOf(group) {
		ctx.Send(w.consumer, &decided{producer: ctx.Self(), done: w.done, committed: !f.Failed()})
	}
	respond(ctx, group, f)
}

func respond(ctx *actors.Context, group []*protocol.Transact, f protocol.Fault) {
	for _, m := range group {
		if !m.ReplyTo.IsZero() { // who is done with records need not know: they come again
			ctx.Send(m.ReplyTo, m.Failed(f))
		}
	}
}
