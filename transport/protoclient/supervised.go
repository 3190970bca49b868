package protoclient

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/troupe-broker/troupe/actors/client"
)

// rememberedActorsMax bounds the workers, and the other actors that have panicked, that a subscription knows of.
const rememberedActorsMax = 1024

// announceWait keeps a subscriber that panics at *Assigned within the default limit of restarts.
const announceWait = 2 * time.Second

var errResubscribed = errors.New("the subscriber has subscribed again")

// supervised is the handlers of Subscribe: an actor or a router that the application supervises.
type supervised struct {
	*subscription
	recipient
	probing
	routees   []*actor.PID // nil until the router has named them
	early     []any        // to notify them of then
	restarted bool         // the batches of the latest restart are being redelivered

	warnedOfIdleRoutees bool

	interrupted []announcement    // that were pending at a panic
	announceAt  time.Duration     // for those
	revoking    map[*Revoked]bool // during Close, until they are handled

	workers   map[string]bool  // see workerSeen
	strangers map[string]error // the panics of other actors, which may turn out to be workers
}

func newSupervised(s *subscription) *supervised {
	return &supervised{
		subscription: s, recipient: recipient{pid: s.subscriber},
		workers: map[string]bool{}, strangers: map[string]error{}, revoking: map[*Revoked]bool{},
	}
}

func (h *supervised) deliver(ctx actor.Context, b *Batch) { h.send(ctx, b) }
func (h *supervised) leftovers() (stopping, hung int)     { return len(h.revoking), 0 }

func (h *supervised) receive(ctx actor.Context, message any) {
	switch m := message.(type) {
	case *actor.Started:
		ctx.Watch(h.pid)
		if h.mode.Routed() { // until it has named its routees
			h.locked(func(d *client.Dispatcher, _ time.Duration) { d.SetConcurrency(0) })
		}
	case *actor.Terminated:
		h.terminated(ctx, m.Who)
	case *Assigned, *Revoked, *DataLoss, *Failure:
		h.notify(ctx, m)
	case announced:
		h.announced(ctx, m.assigned)
	case revocationHandled:
		delete(h.revoking, m.revoked)
	case panicked:
		h.panicked(ctx, m)
	case resubscribed:
		if !h.restarted {
			h.crashed(client.Outcome{Blame: client.BlameInterrupted, Cause: errResubscribed})
		}
		h.restarted = false
	case workerSeen:
		h.workerSeen(m.pid)
	case undeliverable:
		m.fail()
	case client.HandlerHung:
		h.logger.Error("troupe: the subscriber has not returned within AckTimeout; until it does, its records are "+
			"left to the other members of the group", "subscriber", h.pid.Id, "topic", m.Topic,
			"partition", m.Partition, "offset", m.Records[0].Offset)
		h.unwelcome = false
	case *router.Routees:
		h.setRoutees(ctx, m.PIDs)
	case probed:
		h.probed(ctx, m)
	case tick:
		if h.mode.Routed() {
			ctx.Request(h.pid, &router.GetRoutees{})
		}
		h.warnOfIdleRoutees()
		h.announceAgain(ctx)
		h.probeIfSlow(ctx)
	}
}

// notify sends a message to the subscriber, or to each routee.
func (h *supervised) notify(ctx actor.Context, message any) {
	if h.mode.Routed() && h.routees == nil {
		h.early = append(h.early, message)
		return
	}
	for _, to := range h.targets() {
		switch m := message.(type) {
		case *Assigned:
			h.announce(ctx, to, *m)
		case *Revoked:
			h.revoke(ctx, to, *m)
		default:
			ctx.Send(to, m)
		}
	}
}

func (h *supervised) revoke(ctx actor.Context, to *actor.PID, m Revoked) {
	if h.draining {
		h.revoking[&m] = true
	}
	ctx.Request(to, &m)
	h.endAnnouncements(ctx, func(a announcement) bool { return a.Topic == m.Topic && a.Partition == m.Partition })
}

// announceAgain repeats an *Assigned at which the subscriber has panicked, since it may have been about to seek.
func (h *supervised) announceAgain(ctx actor.Context) {
	h.interrupted = slices.DeleteFunc(h.interrupted, func(a announcement) bool {
		return !slices.Contains(h.announcing, a)
	})
	if len(h.interrupted) > 0 && h.client.now() >= h.announceAt {
		a := h.interrupted[0]
		h.announce(ctx, a.to, *a.Assigned)
		h.announced(ctx, a.Assigned)
	}
}

func (h *supervised) terminated(ctx actor.Context, who *actor.PID) {
	if who.Id == h.pid.Id {
		ctx.Stop(ctx.Self())
		return
	}
	h.routeeStopped(ctx, who)
}

func (h *supervised) panicked(ctx actor.Context, m panicked) {
	switch {
	case m.who.Id == h.pid.Id:
		h.countPanic(m.who)
		h.restarted = m.directive == actor.RestartDirective
		h.crashed(outcomeOf(m.cause))
	case h.isRoutee(m.who):
		h.countPanic(m.who)
		h.probe(ctx, outcomeOf(m.cause))
	case h.isWorker(m.who):
		h.workerPanicked(m.who, m.cause)
	default:
		remember(h.strangers, m.who.Id, m.cause)
	}
}

func (h *supervised) countPanic(who *actor.PID) {
	h.interrupted, h.announceAt = slices.Clone(h.announcing), h.client.now()+announceWait
	h.locked(func(d *client.Dispatcher, now time.Duration) { d.Panicked(now, who.Id) })
}

// crashed redelivers all that the subscriber had.
func (h *supervised) crashed(outcome client.Outcome) {
	if len(h.held) > 0 {
		outcome.Blame = min(outcome.Blame, client.BlameUnavailable)
	}
	h.locked(func(d *client.Dispatcher, now time.Duration) { d.Crashed(now, nil, outcome) })
	h.unwelcome = h.unwelcome || len(h.awaited) > 0
	h.awaited = nil
}

func (h *supervised) isWorker(pid *actor.PID) bool {
	return h.workers[pid.Id] || slices.ContainsFunc(h.targets(), func(p *actor.PID) bool { return descends(pid, p) })
}

func (h *supervised) workerSeen(pid *actor.PID) {
	remember(h.workers, pid.Id, true)
	if cause := h.strangers[pid.Id]; cause != nil {
		delete(h.strangers, pid.Id)
		h.workerPanicked(pid, cause)
	}
}

func (h *supervised) workerPanicked(who *actor.PID, cause error) {
	h.locked(func(d *client.Dispatcher, now time.Duration) {
		if d.Suspect(now, nil, outcomeOf(fmt.Errorf("actor %s: %w", who.Id, cause))) {
			d.Panicked(now, who.Id)
		}
	})
}

func remember[V any](known map[string]V, id string, value V) {
	if len(known) == rememberedActorsMax {
		clear(known)
	}
	known[id] = value
}
