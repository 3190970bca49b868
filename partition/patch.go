package partition

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	patchRequestTimeout = 2 * time.Second
	// patchPeerBackoff follows a request that a replica did not serve, patchRoundBackoff a round without a source,
	// and patchFailureBackoff a local failure.
	patchPeerBackoff    = 50 * time.Millisecond
	patchRoundBackoff   = time.Second
	patchFailureBackoff = 10 * time.Second
	// patchElectionWait is how long a withdrawn replica waits for a leader before it takes any patch it can get.
	patchElectionWait = 2 * time.Second
)

// patching fetches the batches for one hole of a log. A round asks each other replica for its log and then for its
// set-aside copies, and begins again after any progress. One request, timer or job is pending at a time.
type patching struct {
	p        *hosted
	patch    *storage.Patch
	sources  []patchSource // left in this round
	deadline time.Duration // monotonic: replicas that do not respond are retried until then
	complete bool
	failed   bool // a round has, so the log may be set aside and fetched again instead
}

type patchSource struct {
	node protocol.NodeID
	copy int32
}

// patchStep continues a repair in the host's turn, unless it was abandoned.
type patchStep struct {
	of        *patching
	offloaded bool
	then      func(*actors.Context, *patching)
}

func (h *Host) patchStep(ctx *actors.Context, m patchStep) {
	p := m.of.p
	if m.offloaded {
		h.patchJobs.Done(ctx)
	}
	if p.patching == m.of && !p.reopens && (p.state == serves || p.state == offline) && h.leaving == nil {
		m.then(ctx, m.of)
	}
}

// canPatch reports whether there are replicas to request batches from.
func (h *Host) canPatch(p *hosted) bool {
	return len(p.lead.Replicas) > 1 && h.config.Reach != nil && !mutation.Is(mutation.RepairDiscardsCopy)
}

func (h *Host) findHole(ctx *actors.Context, r *patching) {
	p := r.p
	o := storage.Options{
		Dir: storage.DirName(p.tp), Config: *p.config, FS: p.dir.fs, Files: p.dir.place.files,
		Checkpoint: p.known, StartOffset: p.start, Previous: p.previous, Logger: ctx.Logger(),
	}
	if p.state == serves {
		o.Previous = p.handle.View().Log
	}
	damage, last := p.damage, p.lastHole
	p.lastHole = nil
	h.patchWork(ctx, r, h.beginRound, func() (err error) {
		r.patch, err = storage.NewPatch(o, damage)
		if err == nil && last != nil && *last == r.patch.Hole {
			err = errors.New("the last patch did not repair the log")
		}
		return err
	})
}

// patchWork runs work outside the actor, and then continues with next.
func (h *Host) patchWork(ctx *actors.Context, r *patching, next func(*actors.Context, *patching), work func() error) {
	h.patchJobs.Run(ctx, func() any {
		if err := work(); err != nil {
			next = func(ctx *actors.Context, r *patching) {
				ctx.After(patchFailureBackoff, patchStep{of: r, then: h.findHole})
				h.patchFailed(ctx, r, err)
			}
		}
		return patchStep{r, true, next}
	})
}

func (h *Host) beginRound(ctx *actors.Context, r *patching) {
	r.sources = r.sources[:min(len(r.sources), 1)] // the source that made progress is asked first
	r.deadline = ctx.Mono() + h.config.RecoveryTimeout
	for _, node := range r.p.lead.Replicas {
		if node != h.config.Node {
			r.sources = append(r.sources, patchSource{node: node})
		}
	}
	h.requestBatches(ctx, r)
}

func (h *Host) requestBatches(ctx *actors.Context, r *patching) {
	r.complete = r.patch.Complete()
	switch {
	case r.complete:
		if !h.repairs(ctx, r.p) {
			h.withdraw(ctx, r.p)
		}
	case len(r.sources) == 0:
		ctx.After(patchRoundBackoff, patchStep{of: r, then: h.beginRound})
		h.patchFailed(ctx, r, fmt.Errorf("no reachable replica has offset %d", r.patch.Next()))
	default:
		to := h.config.Reach(r.sources[0].node, protocol.PartitionsRouter)
		if to.IsZero() {
			h.sourceUnavailable(ctx, r)
			return
		}
		m := &protocol.FetchIntact{Partition: r.p.tp, Offset: r.patch.Next(), Copy: r.sources[0].copy}
		h.patchRequests[ctx.Request(to, m, patchRequestTimeout)] = r
	}
}

// sourceUnavailable retries the first source last. It is not waited for if another replica leads and has responded.
func (h *Host) sourceUnavailable(ctx *actors.Context, r *patching) {
	leader := r.p.lead.Leader
	waits := leader == protocol.NoNode || leader == h.config.Node ||
		slices.ContainsFunc(r.sources, func(s patchSource) bool { return s.node == leader })
	if waits && ctx.Mono() < r.deadline {
		r.sources = append(r.sources, r.sources[0])
	}
	r.sources = r.sources[1:]
	ctx.After(patchPeerBackoff, patchStep{of: r, then: h.requestBatches})
}

func (h *Host) intactFetched(ctx *actors.Context, m *protocol.IntactFetched) {
	if r := h.patchRequests[m.ID]; r != nil {
		delete(h.patchRequests, m.ID)
		h.patchStep(ctx, patchStep{of: r, then: func(ctx *actors.Context, r *patching) { h.addBatches(ctx, r, m) }})
	}
}

func (h *Host) addBatches(ctx *actors.Context, r *patching, m *protocol.IntactFetched) {
	if !m.Available {
		h.sourceUnavailable(ctx, r)
		return
	}
	before, source := r.patch.Next(), r.sources[0]
	h.patchWork(ctx, r, func(ctx *actors.Context, r *patching) {
		if r.patch.Next() > before {
			h.beginRound(ctx, r)
			return
		}
		r.sources = r.sources[1:]
		if source.copy < m.Copies {
			r.sources = append(r.sources, patchSource{source.node, source.copy + 1})
		}
		h.requestBatches(ctx, r)
	}, func() error { return r.patch.Add(m.Batches, m.LogStartOffset) })
}

// patchFailed falls back: a tail counts as torn, and any other replica withdraws to fetch its log again.
func (h *Host) patchFailed(ctx *actors.Context, r *patching, err error) {
	p := r.p
	if errors.Is(p.damage, storage.ErrTail) {
		h.reopenWith(ctx, p, remedy{tornTail: true})
		return
	}
	if r.failed {
		return
	}
	r.failed = true
	ctx.Logger().Error("cannot patch a corrupt log", "topic", p.lead.TopicName, "partition", p.tp.String(),
		"error", err, "next", p.repairAdvice())
	if !h.repairs(ctx, p) {
		h.withdraw(ctx, p)
	}
}

func (h *Host) patchIfLeaderless(ctx *actors.Context, r *patching) {
	if r.p.lead.Leader == protocol.NoNode {
		r.p.indispensable = true
		if r.installable() {
			h.repairs(ctx, r.p)
		}
	}
}

// installable reports whether the patch is to be installed now. Mixing two compactions of a log can bring deleted keys
// back, so that is done only if no replica can provide the whole log.
func (r *patching) installable() bool {
	return r != nil && r.complete &&
		(r.patch.Exact() || !r.p.config.Compact || r.p.indispensable || errors.Is(r.p.damage, storage.ErrTail))
}

func (p *hosted) repairAdvice() string {
	return "if no other replica has the records, stop this broker and run: troupe debug log repair " +
		path.Join(p.dir.name, storage.DirName(p.tp))
}

// promising reports whether the first attempt is still running.
func (r *patching) promising() bool { return r != nil && !r.failed && !r.complete }
