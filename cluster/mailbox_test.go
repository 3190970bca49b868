package cluster

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Each is said once. A node that was gone, and of whose return the controller does not hear, stays fenced.
func TestCommandsDoNotCrowdOutWhatANodeTellsItsController(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	pid, err := sys.Spawn(NewController(Config{}))
	if err != nil {
		t.Fatal(err)
	}
	for range actors.MailboxMessages {
		sys.Send(pid, &protocol.CreateTopics{})
	}
	sys.Send(pid, &LinkChanged{Node: 2, Up: true})
	sys.Ask(pid, &Leave{}, 0, func(any, error) { t.Error("the node stops, and nobody has taken over") })
}
