package peer

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
)

// Connections of strangers pass every bound of the hub's mailbox and count in it, and so do answers in that of a link. Nobody says an address twice.
func TestABusyHubOrLinkMissesNoAddress(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	pid, err := sys.Spawn(actors.Spec{})
	if err != nil {
		t.Fatal(err)
	}
	for range actors.MailboxMessages {
		sys.Send(pid, &opened{})
	}
	l := &Links{sys: sys, hub: pid}
	l.Connect(2, "there:1")
	l.Seek("there:1")
	sys.Send(pid, found{connect{node: 2, address: "there:1"}})
	sys.Send(pid, moved{address: "there:1"})
}
