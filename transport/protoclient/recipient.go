package protoclient

import (
	"fmt"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// recipient is an actor that gets batches. It gets none while it handles an *Assigned, where it may seek or pause.
type recipient struct {
	pid        *actor.PID
	announcing *Assigned // the last one sent, until Receive has returned from it
	held       []*Batch
	sent       uint64 // the sequence of the last delivery
}

// Messages to a subscription about the application's actors.
type (
	announced struct {
		quiet
		assigned *Assigned
	}
	panicked struct {
		who       *actor.PID
		directive actor.Directive
		cause     error
	}
	undeliverable struct {
		batch *Batch
		to    *actor.PID
	}
	// workerSeen names an actor that has handled a batch for its recipient, and is not a descendant of it.
	workerSeen struct{ pid *actor.PID }
)

// GetAutoResponse implements actor.AutoRespond.
func (a *Assigned) GetAutoResponse(actor.Context) any { return announced{assigned: a} }

func (r *recipient) announce(ctx actor.Context, a *Assigned) {
	r.announcing = a
	ctx.Request(r.pid, a)
}

// announced sends the batches that have waited for an *Assigned.
func (r *recipient) announced(ctx actor.Context, a *Assigned) {
	if a != r.announcing {
		return
	}
	held := r.held
	r.announcing, r.held = nil, nil
	for _, b := range held {
		if b.confirm() {
			r.send(ctx, b)
		}
	}
}

func (r *recipient) send(ctx actor.Context, b *Batch) {
	if r.announcing != nil {
		r.held = append(r.held, b)
		return
	}
	if b.subscription.mode != client.DispatchToRouter {
		b.recipient = r.pid
	}
	r.sent = b.delivery.Sequence
	ctx.Send(r.pid, &actor.MessageEnvelope{Header: traceOf(b.Records), Message: b, Sender: ctx.Self()})
}

// confirm reports whether a batch that was held back is still to be sent.
func (b *Batch) confirm() (ok bool) {
	b.update(func(d *client.Dispatcher, now time.Duration) { ok = d.Confirm(now, b.delivery) })
	return ok
}

// fail redelivers a batch that was sent to a stopped actor.
func (u undeliverable) fail() {
	cause := fmt.Errorf("the batch was sent to actor %s, which has stopped", u.to.GetId())
	outcome := client.Outcome{Blame: client.BlameUnavailable, Cause: cause}
	u.batch.update(func(d *client.Dispatcher, now time.Duration) { d.Lost(now, u.batch.delivery, outcome) })
}

func descends(pid, ancestor *actor.PID) bool { return strings.HasPrefix(pid.Id, ancestor.Id+"/") }
