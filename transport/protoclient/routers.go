package protoclient

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/troupe-broker/troupe/actors/client"
)

// batchesPerRoutee keeps routees busy. With many more in its mailbox, one failure would use up a routee's restarts.
const batchesPerRoutee = 2

// modeOf says how to deliver to the subscriber that has a process.
func modeOf(process actor.Process, config Subscription) client.DispatchMode {
	switch {
	case !isRouter(process):
		return client.DispatchToOneActor
	case config.OrderByKey || config.Queue || routesByHash(process):
		return client.DispatchToRouter
	}
	return client.DispatchToOrderedRouter
}

// isRouter recognizes a router by its process, whose type is not exported.
func isRouter(process actor.Process) bool {
	t := reflect.TypeOf(process)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[router.PoolRouter]().PkgPath()
}

// routesByHash recognizes a consistent-hash router by its state, which is not exported either.
func routesByHash(process actor.Process) bool {
	state := reflect.ValueOf(process).Elem().FieldByName("state")
	return state.Kind() == reflect.Interface && strings.Contains(state.Elem().Type().String(), "consistentHash")
}

// warnOfIdleRoutees says once that a router has more routees than partition order can keep busy.
func (h *supervised) warnOfIdleRoutees() {
	if h.mode != client.DispatchToOrderedRouter || h.warnedOfIdleRoutees {
		return
	}
	var partitions int
	h.locked(func(d *client.Dispatcher, _ time.Duration) { partitions = len(d.Leases()) })
	if partitions > 0 && partitions < len(h.routees) {
		h.warnedOfIdleRoutees = true
		h.warn("troupe: only one routee at a time works on a partition; set OrderByKey to use them all",
			"router", h.pid.Id, "routees", len(h.routees), "partitions", partitions)
	}
}

func (h *supervised) isRoutee(pid *actor.PID) bool { return slices.ContainsFunc(h.routees, pid.Equal) }

// targets are the actors that handle the subscription's messages.
func (h *supervised) targets() []*actor.PID {
	if h.mode.Routed() {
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
