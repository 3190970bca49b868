package protoclient

import (
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/troupe-broker/troupe/actors/client"
)

// rememberedActorsMax bounds the workers, and the other actors that have panicked, that a subscription knows of.
const rememberedActorsMax = 1024

var errResubscribed = errors.New("the subscriber has subscribed again")

// supervised is the handlers of Subscribe: an actor or a router that the application supervises.
type supervised struct {
	*subscription
	recipient
	probing
	routees   []*actor.PID
	restarted bool // the batches of the latest restart are being redelivered

	workers   map[string]bool  // see workerSeen
	strangers map[string]error // the panics of other actors, which may turn out to be workers
}

func newSupervised(s *subscription) *supervised {
	return &supervised{
		subscription: s, recipient: recipient{pid: s.subscriber},
		workers: map[string]bool{}, strangers: map[string]error{},
	}
}

func (h *supervised) deliver(ctx actor.Context, b *Batch) { h.send(ctx, b) }
func (h *supervised) leftovers() (stopping, hung int)     { return 0, 0 }

func (h *supervised) receive(ctx actor.Context, message any) {
	switch m := message.(type) {
	case *actor.Started:
		ctx.Watch(h.pid)
	case *actor.Terminated:
		h.terminated(ctx, m.Who)
	case *Assigned, *Revoked, *DataLoss, *Failure:
		h.notify(ctx, m)
	case announced:
		h.announced(ctx, m.assigned)
	case panicked:
		h.panicked(ctx, m)
	case resubscribed:
		if !h.restarted {
			h.crashed(ctx, client.Outcome{Blame: client.BlameInterrupted, Cause: errResubscribed})
		}
		h.restarted = false
	case workerSeen:
		remember(h.workers, m.pid.Id, true)
		if cause := h.strangers[m.pid.Id]; cause != nil {
			delete(h.strangers, m.pid.Id)
			h.workerPanicked(m.pid, cause)
		}
	case undeliverable:
		m.fail()
	case client.HandlerHung:
		h.logger.Error("troupe: the subscriber has not returned within AckTimeout; until it does, its records are "+
			"left to the other members of the group", "subscriber", h.pid.Id, "topic", m.Topic,
			"partition", m.Partition, "offset", m.Records[0].Offset)
	case *router.Routees:
		h.setRoutees(ctx, m.PIDs)
	case probed:
		h.probed(ctx, m)
	case tick:
		if h.mode == client.DispatchToRouter {
			ctx.Request(h.pid, &router.GetRoutees{})
		}
		h.probeIfSlow(ctx)
	}
}

func (h *supervised) notify(ctx actor.Context, message any) {
	assigned, isAssigned := message.(*Assigned)
	switch {
	case h.mode == client.DispatchToRouter:
		if isAssigned {
			h.announcing = assigned
		}
		ctx.Request(h.pid, &router.BroadcastMessage{Message: message})
	case isAssigned:
		h.announce(ctx, assigned)
	default:
		ctx.Send(h.pid, message)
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
		h.crashed(ctx, outcomeOf(m.cause))
	case h.isRoutee(m.who):
		h.countPanic(m.who)
		h.probe(ctx, outcomeOf(m.cause))
	case h.workers[m.who.Id] || descends(m.who, h.pid):
		h.workerPanicked(m.who, m.cause)
	default:
		remember(h.strangers, m.who.Id, m.cause)
	}
}

func (h *supervised) countPanic(who *actor.PID) {
	h.locked(func(d *client.Dispatcher, now time.Duration) { d.Panicked(now, who.Id) })
}

// crashed redelivers all that the subscriber had.
func (h *supervised) crashed(ctx actor.Context, outcome client.Outcome) {
	if h.announcing != nil {
		outcome.Blame = min(outcome.Blame, client.BlameUnavailable)
	}
	h.locked(func(d *client.Dispatcher, now time.Duration) { d.Crashed(now, nil, outcome) })
	h.announced(ctx, h.announcing)
	h.awaited = nil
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
