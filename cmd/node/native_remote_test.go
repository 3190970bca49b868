package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/native"
)

// TestClientsFollowTheCluster in the simulated world: partitions that are made later, leaders that die, all nodes away.
func TestClientsFollowTheCluster(t *testing.T) {
	f := newFleet(t, 3)
	for _, s := range f.ships {
		s.boot(3)
	}
	f.ready(f.ships...)
	f.world.RunFor(2 * time.Second) // until all three vote
	p, ready := f.world.NewHost("app").Boot(), false
	c, err := native.Join(native.Config{
		Addresses: []string{"nowhere:9", "n2:9092"}, Env: p.Env(), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure,
	}, func() { ready = true })
	if err != nil {
		t.Fatal(err)
	}
	f.until("the client knows the cluster", func() bool { return ready })
	producer, err := c.System().Spawn(client.Produce(client.Production{Routes: c.Routes()}))
	if err != nil {
		t.Fatal(err)
	}
	seen, lost := map[string]int{}, 0
	reader := c.System().Edge("reader", func(msg any) {
		switch m := msg.(type) {
		case *protocol.Delivered:
			for _, r := range m.Records {
				seen[string(r.Value)]++
			}
			c.System().Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
		case *protocol.PartitionRevoked:
			if m.Lost {
				lost++
			}
		}
	})
	if _, err := c.System().Spawn(client.Consume(client.Consumption{Routes: c.Routes(), Group: "g", Topics: []string{"a", "b"}, Members: []actors.PID{reader}})); err != nil {
		t.Fatal(err)
	}
	written := 0
	produce := func(topic string) {
		t.Helper()
		m, done := &protocol.ProduceRecords{Topic: topic, Partition: protocol.AnyPartition}, false
		for i := range 12 {
			m.Records = append(m.Records, protocol.Record{Key: fmt.Append(nil, i), Value: fmt.Append(nil, written+i)})
		}
		written += len(m.Records)
		c.System().Ask(producer, m, 0, func(reply any, err error) {
			if done = true; err != nil || reply.(*protocol.RecordsProduced).Failed() {
				t.Errorf("%+v %v", reply, err)
			}
		})
		f.until("records are written and read", func() bool { return done && len(seen) == written })
	}
	for i, topic := range []string{"a", "b"} {
		if row := f.ships[i].create(topic, 3); row.Failed() {
			t.Fatal(row.Fault)
		}
		produce(topic)
	}
	for _, s := range f.ships { // one partition on each: nobody takes its place
		s.Process().Kill()
		f.world.RunFor(time.Second)
		s.boot(3)
		produce("a")
		produce("b")
	}
	for _, s := range f.ships {
		s.Process().Kill()
	}
	f.world.RunFor(5 * time.Second)
	for _, s := range f.ships {
		s.boot(3)
	}
	produce("b")
	t.Logf("%d records, %d leases lost", written, lost)
}
