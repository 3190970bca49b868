package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/native"
)

// What is too large for a frame of its lane must not be overtaken on its way to a router (transport/peer).

// If heartbeats passed an entry that is on its way, raft would find by each answer that the member lacks it, and send it again.
func TestALargeEntryCrossesASlowLinkOnce(t *testing.T) {
	f := newFleet(t, 3)
	for _, s := range f.ships {
		s.boot(3)
	}
	f.ready(f.ships...)
	f.world.RunFor(2 * time.Second) // until all three vote
	leader := f.ships[f.ships[0].node.images.Load().ControllerID-1]
	for _, s := range f.ships {
		f.world.Wire(leader.Host, s.Host).Bandwidth = 2 << 20
	}
	const entries, rules, nameBytes = 4, 250, 4000
	for entry := range entries {
		m, done := &protocol.CreateACLs{}, false
		for i := range rules {
			m.ACLs = append(m.ACLs, protocol.ACL{
				Resource: protocol.ACLTopic, Name: fmt.Sprint(entry, i, strings.Repeat("x", nameBytes)), Pattern: protocol.ACLLiteral,
				Principal: "User:u", Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLAllow,
			})
		}
		leader.node.System().Ask(leader.node.controller(), m, 0, func(reply any, err error) {
			if done = true; err != nil || reply.(*protocol.ACLsCreated).Faults[0].Failed() {
				t.Errorf("%+v %v", reply, err)
			}
		})
		f.until("an answer", func() bool { return done })
	}
	f.world.RunFor(time.Minute)
	for _, lane := range leader.node.links.peer.Stats() {
		if agreed := int64(entries * rules * nameBytes); lane.BytesOut > agreed+agreed/4 {
			t.Errorf("node %d was sent %d bytes for entries of %d", lane.Node, lane.BytesOut, agreed)
		}
	}
}

// Nobody waits for the answer to it, and the goodbye follows at once.
func TestTheLastCommitOfManyPartitionsComesBeforeTheGoodbye(t *testing.T) {
	f := newFleet(t, 1)
	s := f.ships[0]
	s.boot(1)
	f.ready(s)
	const partitions = 1000
	topic := strings.Repeat("t", 249)
	if row := s.create(topic, partitions); row.Failed() {
		t.Fatal(row.Fault)
	}
	app := f.world.NewHost("app")
	p, ready := app.Boot(), false
	c, err := native.Join(native.Config{Addresses: []string{"n1:9092"}, Env: p.Env(), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure}, func() { ready = true })
	if err != nil {
		t.Fatal(err)
	}
	f.until("the client knows the cluster", func() bool { return ready })
	producer, err := c.System().Spawn(client.Produce(client.Production{Routes: c.Routes()}))
	if err != nil {
		t.Fatal(err)
	}
	for i := range int32(partitions) {
		c.System().Ask(producer, &protocol.ProduceRecords{Topic: topic, Partition: i, Records: []protocol.Record{{Value: []byte("v")}}}, 0, func(any, error) {})
	}
	seen := 0
	reader := c.System().Edge("reader", func(msg any) {
		if m, ok := msg.(*protocol.Delivered); ok {
			seen += len(m.Records)
			c.System().Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
		}
	})
	consumer, err := c.System().Spawn(client.Consume(client.Consumption{Routes: c.Routes(), Group: "g", Topics: []string{topic}, Members: []actors.PID{reader}, CommitEvery: time.Hour}))
	if err != nil {
		t.Fatal(err)
	}
	f.until("all is read", func() bool { return seen == partitions })
	f.world.RunFor(time.Second)
	f.world.Wire(app, s.Host).Bandwidth = 8 << 20
	c.System().Stop(consumer)
	f.world.RunFor(time.Second)
	var stored *protocol.OffsetsFetched
	shard, _ := c.Routes().Coordinator("g")
	c.System().Ask(shard, &protocol.FetchOffsets{Member: protocol.Member{GroupID: "g"}, Generation: -1, All: true}, 0, func(reply any, _ error) {
		stored, _ = reply.(*protocol.OffsetsFetched)
	})
	if f.until("an answer", func() bool { return stored != nil }); len(stored.Offsets) != partitions {
		t.Errorf("%d of %d offsets are committed: %v", len(stored.Offsets), partitions, stored.Fault)
	}
}
