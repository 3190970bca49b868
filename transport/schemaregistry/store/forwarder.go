package store

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// forwarder takes commands to the writer on the leader. It repeats only those that certainly had no effect.
type forwarder struct {
	store   *Store
	pending int                               // sent or backing off
	sent    map[uint64]*protocol.WriteSchemas // by request
}

type forwardAgain struct{ call *protocol.WriteSchemas }

// Receive implements actors.Actor.
func (f *forwarder) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.WriteSchemas:
		f.pending++
		if f.pending > waitingMax {
			f.settle(ctx, m, busy, nil)
			return
		}
		f.forward(ctx, m)
	case forwardAgain:
		f.forward(ctx, m.call)
	case *protocol.SchemasWritten:
		f.settle(ctx, f.sent[m.ID], m.Fault, m.Response)
		delete(f.sent, m.ID)
	case actors.RequestTimedOut:
		f.settle(ctx, f.sent[m.ID], timedOut, nil)
		delete(f.sent, m.ID)
	}
}

func (f *forwarder) forward(ctx *actors.Context, call *protocol.WriteSchemas) {
	at, fault := f.store.locate()
	leader, left := f.store.reach(at.leader, protocol.SchemasRouter, f.store.writer), call.Deadline-ctx.Mono()
	if fault.Failed() || leader.IsZero() || left <= 0 {
		f.settle(ctx, call, cmp.Or(fault, notLeader), nil)
		return
	}
	request := &protocol.WriteSchemas{Command: call.Command, Deadline: call.Deadline}
	f.sent[ctx.Request(leader, request, left+requestTimeout)] = call
}

func (f *forwarder) settle(ctx *actors.Context, call *protocol.WriteSchemas, fault protocol.Fault, response []byte) {
	if fault.Code == notLeader.Code && ctx.Mono() < call.Deadline {
		ctx.After(retryBackoff, forwardAgain{call})
		return
	}
	f.pending--
	respond(ctx, call, fault, response)
}

func respond(ctx *actors.Context, m *protocol.WriteSchemas, fault protocol.Fault, response []byte) {
	ctx.Send(m.ReplyTo, &protocol.SchemasWritten{Answer: protocol.Answer{ID: m.ID}, Fault: fault, Response: response})
}
