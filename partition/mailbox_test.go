package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// After a change to many partitions all of them answer the host at once. A refusal of the next change looks like its answer, and nobody sends it again.
func TestAHostOfManyPartitionsMissesNoChange(t *testing.T) {
	sys := actors.NewSystem(actors.Config{Env: osenv.New(), Dispatcher: actortest.Standstill{}})
	host, err := sys.Spawn(NewHost(HostConfig{}))
	if err != nil {
		t.Fatal(err)
	}
	for range actors.MailboxMessages {
		sys.Send(host, &led{})
	}
	for _, m := range []actors.Command{&protocol.HostPartitions{}, &CloseLogs{}} {
		sys.Ask(host, m, 0, func(reply any, _ error) { t.Errorf("the host has not seen %T, which is answered by %+v", m, reply) })
	}
}
