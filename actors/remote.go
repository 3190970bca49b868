package actors

import (
	"errors"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// ErrRemote is the Cause of a Terminated for an actor of another node: it cannot be watched from here.
var ErrRemote = errors.New("cannot watch an actor on another node")

// Parcel is a message on its way to an actor of another node. The actor that carries it there (System.Carry) gets it in its mailbox and
// answers for it: a Parcel weighs what its message weighs, and is refused as its message is.
type Parcel struct {
	To  PID
	Msg any
}

// Size implements Sized.
func (p *Parcel) Size() int { return weight(p.Msg) }

// Refused implements Refusable.
func (p *Parcel) Refused(why Refusal) (to PID, answer any) {
	if m, ok := p.Msg.(Refusable); ok {
		return m.Refused(why)
	}
	return PID{}, nil
}

// Carry says who brings messages to other nodes: carrier names the actor of this system that does for a PID with a foreign address, or the
// zero PID if none does, and the message is refused as one to an unknown actor. It is called on the sender's thread, for every message, and
// must not block. Called once, before anything is sent abroad.
func (s *System) Carry(carrier func(to PID, msg any) PID) {
	r := &remote{s, carrier}
	s.proto.ProcessRegistry.RegisterAddressResolver(func(*actor.PID) (actor.Process, bool) { return r, true })
}

// remote is what every PID with a foreign address resolves to. It outlives the links: PIDs remember it.
type remote struct {
	sys     *System
	carrier func(to PID, msg any) PID
}

// SendUserMessage implements actor.Process.
func (r *remote) SendUserMessage(pid *actor.PID, msg any) {
	to := PID{pid}
	if by := r.carrier(to, msg); !by.IsZero() {
		r.sys.Send(by, &Parcel{to, msg})
		return
	}
	r.sys.refuse(to, msg, RefusedUnknown)
}

// SendSystemMessage implements actor.Process.
func (r *remote) SendSystemMessage(pid *actor.PID, msg any) {
	if m, ok := msg.(*watch); ok {
		r.sys.Send(m.watcher, Terminated{Who: PID{pid}, Cause: ErrRemote})
	}
}

// Stop implements actor.Process.
func (r *remote) Stop(pid *actor.PID) {
	invariant.Check(false, "%v is stopped from another node", PID{pid})
}
