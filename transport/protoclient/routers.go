package protoclient

import (
	"errors"
	"reflect"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/troupe-broker/troupe/actors/client"
)

// batchesPerRoutee keeps routees busy. With many more in its mailbox, one failure would use up a routee's restarts.
const batchesPerRoutee = 2

// isRouter recognizes a router by its process, whose type is not exported.
func isRouter(process actor.Process) bool {
	t := reflect.TypeOf(process)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[router.PoolRouter]().PkgPath()
}

func (h *supervised) isRoutee(pid *actor.PID) bool { return slices.ContainsFunc(h.routees, pid.Equal) }

// targets are the actors that handle the subscription's messages.
func (h *supervised) targets() []*actor.PID {
	if h.mode == client.DispatchToRouter {
		return h.routees
	}
	return []*actor.PID{h.pid}
}

func (h *supervised) setRoutees(ctx actor.Context, routees []*actor.PID) {
	routees = slices.DeleteFunc(routees, func(pid *actor.PID) bool { // a group router keeps those that have stopped
		_, alive := h.client.system.ProcessRegistry.Get(pid)
		return !alive
	})
	if len(routees) == 0 {
		h.warn("troupe: the router has no routees", "router", h.pid.Id)
	}
	for _, pid := range routees {
		if !h.isRoutee(pid) {
			ctx.Watch(pid)
		}
	}
	h.routees = routees
	h.locked(func(d *client.Dispatcher, _ time.Duration) { d.SetConcurrency(batchesPerRoutee * len(routees)) })
	for _, message := range h.early {
		h.notify(ctx, message)
	}
	h.early = nil
}

// routeeStopped looks for the batches that were in a routee's mailbox.
func (h *supervised) routeeStopped(ctx actor.Context, who *actor.PID) {
	h.setRoutees(ctx, slices.DeleteFunc(h.routees, who.Equal))
	h.endAnnouncements(ctx, func(a announcement) bool { return who.Equal(a.to) })
	h.probe(ctx, client.Outcome{Blame: client.BlameUnavailable, Cause: errors.New("routee " + who.Id + " has stopped")})
}
