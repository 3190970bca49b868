package partition

import (
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A log that this node no longer hosts is deleted at once only if its topic is. Otherwise the host moves it to the
// set-aside folder, which takes no space, and the reviewer deletes it once the leader is known to have its records.

// retireAgain retries that after a transient error.
type retireAgain struct{ p *hosted }

func (h *Host) settingAside(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case pruned:
		h.prune.running, h.reviewDue = false, h.reviewDue || m.deleted
	case setAsideChanged:
		h.reviewDue = true
	case retireAgain:
		if h.leaving == nil {
			m.p.dir.condemned = append(m.p.dir.condemned, m.p)
		}
	case *SetAsideRequest:
		h.forwardToReviewer(ctx, m)
	}
}

// holdFor returns how the log of a dropped partition is held, or NotHeld if it is deleted.
func (h *Host) holdFor(p *hosted) storage.Hold {
	switch {
	case removal.Decide(removal.Replica{TopicDeleted: !p.moved}) == removal.Delete:
		return storage.NotHeld
	case p.state == serves && slices.Contains(p.lead.ISR, h.config.Node):
		return storage.HoldMoved
	}
	return storage.HoldUnassigned
}

// disposal returns the work that deletes a dropped log or sets it aside. It blocks.
func (p *hosted) disposal(logger *slog.Logger) func() error {
	log, options := p.log, p.closedLog(logger)
	if options.Hold == storage.NotHeld {
		return func() error { return deleteLog(options.FS, log, options.Dir) }
	}
	return func() error {
		if log != nil {
			if err := releaseToSetAside(log); err != nil {
				return err
			}
			log.Detach()
		}
		return storage.SetAsideLog(options)
	}
}

func (p *hosted) closedLog(logger *slog.Logger) storage.Options {
	return storage.Options{
		Dir: storage.DirName(p.tp), FS: p.dir.fs, Files: p.dir.place.files, Logger: logger, Hold: p.hold,
		Checkpoint: p.known, StartOffset: p.start, Journal: p.journal,
	}
}

// retired takes the result of setting a log aside, and reports whether the host is done with the log.
func (h *Host) retired(ctx *actors.Context, p *hosted, err error) (done bool) {
	if err == nil {
		delete(h.retiring, p.tp)
		p.dir.tookJournal(p)
		h.reviewDue = true
		return true
	}
	if !storage.Passing(err) {
		return true // the next start finds it again, with its journal entries
	}
	ctx.Logger().Warn("cannot set the log of a former replica aside; retrying",
		"partition", p.tp.String(), "error", err)
	h.allReady(ctx, p, protocol.Fault{})
	if p.again != nil {
		h.allReady(ctx, p.again, protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()})
	}
	ctx.After(openRetry, retireAgain{p})
	return false
}

// retireUnknown sets aside the logs that the first metadata does not mention, if they may be from lost metadata. They
// could otherwise be taken for the logs of new partitions, and their records in the flush journal would be dropped.
// Strays that came from elsewhere stay in place.
func (h *Host) retireUnknown(ctx *actors.Context, m *protocol.HostPartitions, r *request) {
	if h.strays {
		return
	}
	topics := map[protocol.TopicID]bool{}
	for i := range m.Host {
		topics[m.Host[i].Partition.Topic] = true
	}
	for _, tp := range m.Moved {
		topics[tp.Topic] = true
	}
	for _, d := range h.dirs {
		for _, f := range d.sorted() {
			if f.dir && (m.Discontinuous || topics[f.tp.Topic] || len(f.journal) > 0) {
				h.drop(ctx, f.tp, movedAway, r)
			}
		}
	}
}

// notifyReviewer lets the reviewer look at the folders.
func (h *Host) notifyReviewer(ctx *actors.Context) {
	if h.reviewDue {
		h.reviewDue = false
		ctx.Send(h.reviewer, setAsideChanged{})
	}
}

// forwardToReviewer adds the logs whose records may yet reach the set-aside folder.
func (h *Host) forwardToReviewer(ctx *actors.Context, m *SetAsideRequest) {
	if !h.strays {
		ctx.Send(m.Refused(actors.RefusedStopped))
		return
	}
	for tp, dir := range h.retiring {
		m.retiring = append(m.retiring, SetAside{Dir: dir, Partition: tp})
	}
	for p := range h.partitions.Scan {
		if h.joinsUncompared(p) {
			m.retiring = append(m.retiring, SetAside{Dir: p.dir.name, Partition: p.tp})
		}
	}
	slices.SortFunc(m.retiring, func(a, b SetAside) int { return a.Partition.Compare(b.Partition) })
	ctx.Send(h.reviewer, m)
}

// joinsUncompared reports whether a reassignment adds a replica whose old log may have records that the leader lacks.
// Health checks expect such a replica to be outside the ISR, so nothing else would show it.
func (h *Host) joinsUncompared(p *hosted) bool {
	if p.state != serves || !slices.Contains(p.lead.Adding, h.config.Node) {
		return false
	}
	v := p.handle.View()
	return !v.InSync && !v.Leader && v.LogEndOffset > v.LocalStartOffset() &&
		(view.OfView(v).Conflict || view.OfView(v).Matched < max(0, p.lead.UncleanEpoch, p.lead.PossibleLossEpoch))
}
