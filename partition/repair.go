package partition

import (
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A replica with a corrupt or missing batch first tries to patch its log with the batches of other replicas (patch.go).
// That removes nothing, so it needs neither a leader nor the controller.
//
// If that fails, it sets its log aside from the corruption on and fetches it from the leader.
// It must not be elected with what is left, so the host first withdraws it from the ISR (InSyncChange.Unfit). That
// raises the leader epoch, and the replica learns the new one only after the truncation: in that epoch nothing relied
// on what it had before. While the controller refuses, an open log serves its other batches and patching is retried.
//
// A replica whose disk fails asks the same, as it would have to lead when nobody sees that it cannot. It stays offline until the node restarts: from the disk
// nothing can be expected, and what it holds may be all there is one day.

// withdrawAgain is how long a replica waits that nobody could stand in for, or that the controller did not hear.
const withdrawAgain = time.Second

// repairing is how far the repair of a replica has come.
type repairing struct {
	damage error // what cannot be read: ErrCorrupt, or the disk; nil: nothing is known to be damaged
	asked  bool  // the controller was, and has not answered: decisions about the replica wait for that
	held   bool  // there is one
	agreed bool  // the controller did, in agreedIn: from the next leader epoch on the replica counts for nothing
	// agreedIn is a leader epoch.
	agreedIn protocol.LeaderEpoch
	// reopens says that the actor ends to have its log cut; refill is where the log ended then, and is to end again.
	reopens bool
	refill  int64
	remedy  remedy // with reopens

	patching      *patching
	indispensable bool // the controller has refused: no other replica is known to have all committed records
}

// remedy is what the next opening of a log does about its corruption. At most one field is set.
type remedy struct {
	patch      *storage.Patch
	refetch    error // the log is set aside from this corruption on; the replica has withdrawn
	tornTail   bool  // no replica could repair the tail, which is set aside
	txnIndexes bool  // they are rebuilt
	missing    error // the active segment was deleted: the opening fails with this, which begins the repair
}

type (
	// damaged is what a reader came across.
	damaged struct {
		err         error
		tp          protocol.TopicPartition
		incarnation int // of the log, see hosted
	}
	// withdraw asks the controller once more.
	withdraw struct{ p *hosted }
)

// errRepair ends an actor whose log is to be cut.
var errRepair = errors.New("refetching a corrupt batch from another replica")

func (h *Host) repairing(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *damaged:
		h.damaged(ctx, m)
	case withdraw:
		h.withdraw(ctx, m.p)
	case *replication.ISRAltered:
		h.withdrew(ctx, m)
	case patchStep:
		h.patchStep(ctx, m)
	case *protocol.IntactFetched:
		h.intactFetched(ctx, m)
	case actors.RequestTimedOut:
		h.intactFetched(ctx, &protocol.IntactFetched{Answer: protocol.Answer{ID: m.ID}})
	}
}

// damaged takes the word of a reader.
func (h *Host) damaged(ctx *actors.Context, m *damaged) {
	p, ok := h.partitions.Get(&hosted{tp: m.tp})
	if !ok || p.state != serves || p.incarnation != m.incarnation || p.reopens || h.leaving != nil {
		return
	}
	backed, found, before := p.handle.View().Backed, (*storage.Corruption)(nil), (*storage.Corruption)(nil)
	if !errors.As(m.err, &found) {
		if backed {
			ctx.Send(p.handle.PID, failLog{err: m.err})
		}
		return
	}
	if found.InTxnIndex() {
		if p.damage == nil {
			ctx.Logger().Error("rebuilding a corrupt transaction index", "topic", p.lead.TopicName, "error", found)
			h.countDamage()
			h.reopenWith(ctx, p, remedy{txnIndexes: true})
		}
		return
	}
	if errors.As(p.damage, &before) {
		if found.Offset < before.Offset {
			p.damage = found
		}
		return
	}
	next := p.repairAdvice()
	if backed {
		next = "it will be refetched from another replica"
	}
	ctx.Logger().Error("corrupt batch on disk", slog.String("topic", p.lead.TopicName), slog.String("partition", p.tp.String()), slog.String("dir", p.dir.name),
		slog.String("file", found.File), slog.Int64("byte", found.Pos), slog.Int64("offset", found.Offset), slog.String("reason", found.Reason), slog.String("next", next))
	h.mend(ctx, p, found)
}

// mend begins the repair of a replica: one that serves, or one that cannot because of its log or the disk.
func (h *Host) mend(ctx *actors.Context, p *hosted, damage error) {
	corrupt := errors.Is(damage, storage.ErrCorrupt)
	if p.damage == nil && corrupt && !errors.Is(damage, storage.ErrTail) {
		h.countDamage()
	}
	p.damage = damage
	if corrupt && h.canPatch(p) || errors.Is(damage, storage.ErrTail) {
		p.patching = &patching{p: p}
		h.findHole(ctx, p.patching)
		ctx.After(withdrawAgain, withdraw{p}) // another replica leads during a long repair
		return
	}
	h.withdraw(ctx, p)
}

func (h *Host) countDamage() {
	if h.config.OnDamage != nil {
		h.config.OnDamage(false)
	}
}

// withdraw asks the controller that a replica count for nothing.
func (h *Host) withdraw(ctx *actors.Context, p *hosted) {
	if p.damage == nil || p.asked || p.agreed || p.reopens || p.state != serves && p.state != offline || h.leaving != nil || h.config.Replication.Feeder.IsZero() {
		return
	}
	if len(p.lead.Replicas) < 2 || !errors.Is(p.damage, storage.ErrCorrupt) && !slices.Contains(p.lead.ISR, h.config.Node) {
		return // there is nobody, or nobody relies on it
	}
	if errors.Is(p.damage, storage.ErrTail) || p.state == serves && p.patching.promising() {
		return
	}
	var c *storage.Corruption
	if p.state == serves && errors.As(p.damage, &c) && c.Offset < p.handle.View().LocalStartOffset() { // retention was faster; if not, the next reader says so
		p.repairing = repairing{}
		return
	}
	p.asked = true
	ctx.Send(h.config.Replication.Feeder, &replication.AlterISR{From: ctx.Self(), Change: protocol.InSyncChange{
		Partition: p.tp, LeaderEpoch: p.lead.LeaderEpoch, Unfit: true,
		Retained: !errors.Is(p.damage, storage.ErrCorrupt),
	}})
}

// withdrew takes the answer.
func (h *Host) withdrew(ctx *actors.Context, m *replication.ISRAltered) {
	p, ok := h.partitions.Get(&hosted{tp: m.TP})
	if !ok || !p.asked {
		return
	}
	if p.state != serves && p.state != offline { // it is deleted, or opened again for another reason: then the next reader begins anew
		p.repairing = repairing{}
		return
	}
	held := p.held
	p.asked, p.held = false, false
	p.indispensable = m.Code == protocol.EligibleLeadersNotAvailable
	if p.agreed, p.agreedIn = m.Code == protocol.None, m.Epoch; !p.agreed {
		ctx.After(withdrawAgain, withdraw{p})
	}
	if !h.repairs(ctx, p) && held {
		if p.state == serves {
			h.sendLead(ctx, p)
		}
		h.withdraw(ctx, p)
	}
}

// repairs reports whether a decision about a replica is not for the actor it has: it waits for an answer, or is the one with which its repair begins.
func (h *Host) repairs(ctx *actors.Context, p *hosted) bool {
	switch {
	case p.reopens:
		return true
	case p.asked:
		p.held = true
		return true
	case p.patching.installable():
		patch := p.patching.patch
		ctx.Logger().Warn("patching a corrupt log", "topic", p.lead.TopicName, "partition", p.tp.String(),
			"from", patch.Hole.From, "until", patch.Next())
		p.start, p.lastHole = max(p.start, patch.StartOffset()), new(patch.Hole)
		h.reopenWith(ctx, p, remedy{patch: patch})
		return true
	case !p.agreed || p.lead.LeaderEpoch <= p.agreedIn || p.patching.promising():
		return false
	case p.lead.Leader == protocol.NoNode && p.patching != nil: // the election may show that this log is needed
		ctx.After(patchElectionWait, patchStep{of: p.patching, then: h.patchIfLeaderless})
		return false
	}
	if p.agreed = false; slices.Contains(p.lead.ISR, h.config.Node) || !errors.Is(p.damage, storage.ErrCorrupt) {
		return false // an unclean election has put it back into the ISR, or the disk has failed
	}
	ctx.Logger().Warn("setting a corrupt log aside to fetch it again",
		slog.String("topic", p.lead.TopicName), slog.String("partition", p.tp.String()),
		slog.Int64("leader", int64(p.lead.Leader)), slog.Any("damage", p.damage))
	h.reopenWith(ctx, p, remedy{refetch: p.damage})
	return true
}

// reopenWith closes the log if it is open, and opens it with a remedy.
func (h *Host) reopenWith(ctx *actors.Context, p *hosted, r remedy) {
	invariant.Check(r.refetch == nil || p.lead.LeaderEpoch > p.agreedIn && p.lead.Leader != h.config.Node,
		"%v is truncated for a repair without having withdrawn", p.tp)
	p.reopens, p.remedy = true, r
	if p.state == serves {
		p.refill = p.handle.View().LogEndOffset
		ctx.Send(p.handle.PID, failLog{err: errRepair})
		return
	}
	p.state = opens
	h.reopen(ctx, &reopen{p})
}

// repaired is called when a log has opened. patched says that this completes a repair.
func (h *Host) repaired(ctx *actors.Context, p *hosted, a *replicaActor) (patched bool) {
	if !p.reopens {
		if p.patching != nil && !p.asked { // it is of the log before; the next reader begins again
			p.repairing = repairing{}
		}
		p.patching = nil
		return false
	}
	if p.remedy.refetch != nil {
		a.refill, h.reviewDue = max(p.refill, 1), true
	} else {
		patched = !errors.Is(p.damage, storage.ErrTail)
	}
	if !p.remedy.txnIndexes { // there may be more corruption behind what was repaired
		h.queueScrub(ctx, p)
	}
	p.repairing, p.previous = repairing{}, nil
	delete(p.dir.found, p.tp) // a directory that was missing
	return patched
}

// refilled is called when the log has grown by what its leader sent.
func (a *replicaActor) refilled(ctx *actors.Context) {
	if a.refill == 0 || a.log.EndOffset() < a.refill {
		return
	}
	a.refill = 0
	a.reportRepaired(ctx)
}

func (a *replicaActor) reportRepaired(ctx *actors.Context) {
	ctx.Logger().Warn("corrupt log repaired", slog.String("topic", a.handle.TopicName), slog.String("partition", a.handle.Partition.String()))
	if a.onDamage != nil {
		a.onDamage(true)
	}
}

// openToRefetch opens the log of a replica that has withdrawn, without what lies at or after the corruption. If that
// part cannot be separated, the whole log is set aside. So is a compacted one: the leader may have removed the
// tombstones for its older records.
func openToRefetch(options storage.Options, o *opening) (l openLog, err error) {
	options.KeepTail, options.Previous = false, nil
	if c := (*storage.Corruption)(nil); errors.As(o.refetch, &c) && !o.config.Compact {
		if l.log, l.recovered, err = storage.Open(options); err == nil {
			if err = l.truncateAt(c, options.Logger); err == nil {
				return l, nil
			}
			options.Lowered = max(options.Lowered, l.log.Position().Lowered+1)
			_ = l.log.Close(false) // only releases its files
		}
		if !errors.Is(err, storage.ErrCorrupt) && !errors.Is(err, fs.ErrNotExist) {
			return l, err
		}
	}
	if keepsCorrupt() {
		options.Hold = storage.HoldCorrupt
		err = storage.SetAsideLog(options)
	} else {
		err = deleteLog(options.FS, nil, options.Dir)
	}
	if err != nil {
		return l, err
	}
	l = openLog{}
	if l.log, err = storage.Create(options); err == nil {
		l.revived, err = reviveProducers(l.log, options.Logger)
	}
	return l, err
}

// keepsCorrupt reports whether a repair sets aside what it takes out of a log.
func keepsCorrupt() bool {
	return removal.Decide(removal.Replica{}) != removal.Delete && !mutation.Is(mutation.RepairDiscardsCopy)
}

func (l *openLog) truncateAt(c *storage.Corruption, logger *slog.Logger) (err error) {
	offset := max(c.Offset, l.log.StartOffset())
	if keepsCorrupt() {
		err = l.log.SetAsideAs(offset, storage.HoldCorrupt)
	}
	if err == nil {
		err = l.log.TruncateTo(offset)
	}
	if err == nil {
		l.revived, err = restoreProducers(l.log, &l.recovered, logger)
	}
	if err == nil && l.log.Config().Durability == protocol.DurabilityOS && !l.recovered.Clean {
		l.producers.Distrust()
	}
	return err
}
