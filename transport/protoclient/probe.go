package protoclient

import (
	"errors"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// probeAfter is how long a handler may run before the subscription checks that its batch was not lost.
const probeAfter = 2 * time.Second

var errSwallowed = errors.New("the handler did not return from the batch, and no supervisor reported a failure")

// probing finds lost batches. protoactor does not say at which message a routee has panicked, and reports nothing if
// middleware recovers. But mailboxes keep their order: once every actor has responded to a probe, a batch that was sent
// before it and has not returned never will.
type probing struct {
	latest  *probe
	awaited map[string]bool // by actor ID
	// unwelcome is set if the subscriber may have panicked at a probe. It then gets none before AckTimeout.
	unwelcome bool
}

type probe struct {
	quiet
	sent       uint64
	announcing []announcement
	outcome    client.Outcome
}

type probed struct {
	quiet
	probe *probe
	by    string
}

// GetAutoResponse implements actor.AutoRespond.
func (p *probe) GetAutoResponse(ctx actor.Context) any { return probed{probe: p, by: ctx.Self().Id} }

func (h *supervised) probeIfSlow(ctx actor.Context) {
	slow := false
	h.locked(func(d *client.Dispatcher, now time.Duration) { slow = d.RunsSince(now - probeAfter) })
	if slow && len(h.awaited) == 0 && !h.unwelcome {
		h.probe(ctx, client.Outcome{Blame: client.BlameFailed, Cause: errSwallowed})
	}
}

// probe replaces the one in progress. The outcome is that of the batches that it finds lost.
func (h *supervised) probe(ctx actor.Context, outcome client.Outcome) {
	if len(h.awaited) > 0 && !errors.Is(h.latest.outcome.Cause, errSwallowed) {
		outcome.Blame = min(outcome.Blame, h.latest.outcome.Blame)
	}
	h.latest = &probe{sent: h.sent, announcing: slices.Clone(h.announcing), outcome: outcome}
	h.awaited = map[string]bool{}
	for _, pid := range h.targets() {
		h.awaited[pid.Id] = true
		ctx.Request(pid, h.latest)
	}
	h.concludeProbe(ctx)
}

func (h *supervised) probed(ctx actor.Context, m probed) {
	if m.probe != h.latest || !h.awaited[m.by] {
		return
	}
	delete(h.awaited, m.by)
	h.concludeProbe(ctx)
}

func (h *supervised) concludeProbe(ctx actor.Context) {
	if len(h.awaited) == 0 {
		h.locked(func(d *client.Dispatcher, now time.Duration) { d.Passed(now, h.latest.sent, h.latest.outcome) })
		h.endAnnouncements(ctx, func(a announcement) bool { // that middleware has kept from the actor
			return slices.Contains(h.latest.announcing, a) && !slices.Contains(h.interrupted, a)
		})
	}
}
