package protoclient

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
)

// recipient is an actor that gets batches. It gets none while it handles an *Assigned, where it may seek or pause.
type recipient struct {
	pid        *actor.PID
	announcing []announcement
	held       []*Batch
	sent       uint64 // the sequence of the last delivery
}

// announcement is an *Assigned from which Receive has not returned.
type announcement struct {
	*Assigned
	to *actor.PID
}

// Messages to a subscription about the application's actors.
type (
	announced struct {
		quiet
		assigned *Assigned
	}
	revocationHandled struct {
		quiet
		revoked *Revoked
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

// GetAutoResponse implements actor.AutoRespond.
func (r *Revoked) GetAutoResponse(actor.Context) any { return revocationHandled{revoked: r} }

func (r *recipient) announce(ctx actor.Context, to *actor.PID, a Assigned) {
	r.announcing = append(r.announcing, announcement{&a, to})
	ctx.Request(to, &a)
}

func (r *recipient) announced(ctx actor.Context, assigned *Assigned) {
	r.endAnnouncements(ctx, func(a announcement) bool { return a.Assigned == assigned })
}

// endAnnouncements stops waiting for some. After the last, it sends the batches that were held.
func (r *recipient) endAnnouncements(ctx actor.Context, which func(announcement) bool) {
	r.announcing = slices.DeleteFunc(r.announcing, which)
	if len(r.announcing) > 0 {
		return
	}
	held := r.held
	r.held = nil
	for _, b := range held {
		if b.confirm() {
			r.send(ctx, b)
		}
	}
}

func (r *recipient) send(ctx actor.Context, b *Batch) {
	if len(r.announcing) > 0 {
		r.held = append(r.held, b)
		return
	}
	b.recipient, r.sent = r.pid, b.delivery.Sequence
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
