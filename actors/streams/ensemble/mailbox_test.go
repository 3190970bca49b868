package ensemble

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
)

// Neither is said again: the task would never be given up, or go on with a producer that is no more.
func TestReadsDoNotCrowdOutTheEndOfATask(t *testing.T) {
	roles := []*role{{}}
	m := &member{Config: &Config{}, topology: &streams.Topology{Parts: []*streams.Part{{}}}, roles: roles, wanted: roles}
	h := actortest.New(t, m)
	h.Deliver(&protocol.OffsetsFetched{})
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}, OnDeadLetter: func(_ actors.PID, msg any) { t.Errorf("%T is lost", msg) }})
	pid, err := sys.Spawn(h.Specs[roles[0].pid.String()])
	if err != nil {
		t.Fatal(err)
	}
	read := &protocol.RecordsFetched{Batches: make([]byte, 8<<20)}
	for range 9 { // sources and changelogs
		sys.Send(pid, read)
	}
	sys.Send(pid, finish{})
	sys.Send(pid, drop{})
}
