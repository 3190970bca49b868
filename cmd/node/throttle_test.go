package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// configure changes a setting of a topic or a broker; an empty value removes it.
func (s *ship) configure(of protocol.ResourceType, name, key, value string) {
	s.fleet.t.Helper()
	op := protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: key, Value: value}}
	if value == "" {
		op.Op = protocol.ConfigDelete
	}
	var row *protocol.ResourceResult
	m := &protocol.AlterConfigs{Resources: []protocol.AlterResource{{Type: of, Name: name, Ops: []protocol.AlterOp{op}}}}
	s.node.System().Ask(s.node.controller(), m, 0, func(reply any, err error) {
		if err == nil {
			row = &reply.(*protocol.ConfigsAltered).Resources[0]
		}
	})
	s.fleet.until("an answer", func() bool { return row != nil })
	if row.Failed() {
		s.fleet.t.Fatal(row.Fault)
	}
}

// A partition moves at the rate that is set for its leader or for the node that gets it, and at once when the rate is gone. Meanwhile it is written, and those
// in sync keep up.
func TestPartitionsMoveAtTheRateThatIsSet(t *testing.T) {
	for _, side := range []string{"leader", "follower"} {
		t.Run(side, func(t *testing.T) {
			const rate = 5000
			c := newCopies(t, "logs")
			at := c.leader(0)
			others := map[int][]protocol.NodeID{1: {2, 3}, 2: {3, 1}, 3: {1, 2}}[at.id]
			named, self := protocol.NamedPartition{Topic: "t"}, protocol.NodeID(at.id)
			move := func(to ...protocol.NodeID) {
				if rows := at.reassign(protocol.Reassignment{NamedPartition: named, Replicas: to}); rows[0].Failed() {
					t.Fatal(rows[0].Fault)
				}
			}
			move(self, others[0])
			c.on("t", 0, self, others[0])
			c.produce(100)
			throttled := map[string]protocol.NodeID{"leader": self, "follower": others[1]}[side]
			at.configure(protocol.ResourceTopic, "t", side+".replication.throttled.replicas", fmt.Sprintf("0:%d", throttled))
			at.configure(protocol.ResourceBroker, fmt.Sprint(throttled), side+".replication.throttled.rate", fmt.Sprint(rate))
			size := at.node.Table().Get(c.at(0)).View().Size()
			move(self, others[0], others[1])
			began := c.world.Now()
			c.produce(1)
			if took := c.world.Now() - began; took > time.Second {
				t.Errorf("an acknowledgement took %v: those in sync wait", took)
			}
			c.on("t", 0, self, others[0], others[1])
			if took, least := c.world.Now()-began, time.Duration(size/rate-2)*time.Second; side == "leader" && took < least {
				t.Errorf("%d bytes took %v, want at least %v", size, took, least)
			}
			c.same()

			at.configure(protocol.ResourceBroker, fmt.Sprint(throttled), side+".replication.throttled.rate", "0")
			move(self, others[0])
			c.on("t", 0, self, others[0])
			move(self, others[0], others[1])
			c.world.RunFor(20 * time.Second)
			if _, p := at.partition("t", 0); !p.Moving() {
				t.Error("it moves at a rate of 0")
			}
			at.configure(protocol.ResourceTopic, "t", side+".replication.throttled.replicas", "")
			c.on("t", 0, self, others[0], others[1])
		})
	}
}
