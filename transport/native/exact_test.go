package native_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// copier writes what it reads to another topic, exactly once.
type copier struct{ producer actors.PID }

func (c *copier) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.Delivered); ok {
		ctx.Send(c.producer, &protocol.Transact{
			Produce: []protocol.ProduceRecords{{Topic: "copy", Partition: protocol.AnyPartition, Records: m.Records}}, Done: []*protocol.Delivered{m},
		})
	}
}

// copying is a process that copies.
func copying(ctx context.Context, t *testing.T, cluster *troupetest.Cluster) *native.Client {
	t.Helper()
	c := connect(ctx, t, cluster)
	producer := spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes(), TransactionalID: "copier"}))
	member := spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return &copier{producer} }})
	spawn(t, c.System(), client.Consume(client.Consumption{Routes: c.Routes(), Group: "copiers", Topics: []string{"t"}, Members: []actors.PID{member}, ReadCommitted: true}))
	return c
}

// TestACopyIsExactWhoeverIsKilled: each node in turn, with what it leads and coordinates, and the copier at the same time.
func TestACopyIsExactWhoeverIsKilled(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Nodes(3),
		troupetest.Set("group.consumer.min.session.timeout.ms", "3000"), troupetest.Set("group.consumer.session.timeout.ms", "3000"),
		troupetest.Set("group.consumer.min.heartbeat.interval.ms", "500"), troupetest.Set("group.consumer.heartbeat.interval.ms", "500"))
	cluster.CreateTopic("t", 3)
	cluster.CreateTopic("copy", 3)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, r := connect(ctx, t, cluster), newReader()
	producer := spawn(t, c.System(), client.Produce(client.Production{Routes: c.Routes()}))
	spawn(t, c.System(), client.Consume(client.Consumption{
		Routes: c.Routes(), Group: "g", Topics: []string{"copy"}, ReadCommitted: true, Members: []actors.PID{spawn(t, c.System(), actors.Spec{New: func() actors.Actor { return r }})},
	}))
	const each = 500
	at, began := copying(ctx, t, cluster), time.Now()
	for id := 1; id <= 3; id++ {
		produce(ctx, t, c.System(), producer, (2*id-2)*each, each)
		cluster.Kill(id) // while that is copied
		r.await(ctx, t, (2*id-1)*each)
		t.Logf("after %v all is copied without node %d", time.Since(began), id)
		produce(ctx, t, c.System(), producer, (2*id-1)*each, each)
		if err := at.Kill(ctx); err != nil {
			t.Fatal(err)
		}
		at = copying(ctx, t, cluster)
		r.await(ctx, t, 2*id*each)
		t.Logf("after %v by another copier", time.Since(began))
		cluster.Restart(id)
	}
	if err := at.Close(ctx); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) { // behind everything that was copied
		last := &protocol.ProduceRecords{Topic: "copy", Partition: p, Records: []protocol.Record{{Value: fmt.Append(nil, "end of ", p)}}}
		if reply, err := c.System().AskWait(ctx, producer, last); err != nil || reply.(*protocol.RecordsProduced).Failed() {
			t.Fatal(reply, err)
		}
	}
	r.await(ctx, t, 6*each+3)
	if len(r.twice) > 0 {
		t.Errorf("%d of %d records were copied twice: %.10v", len(r.twice), 6*each, r.twice)
	}
}

// TestTheNewerProducerCounts: whoever has the same TransactionalID and came before is told, and writes nothing any more.
func TestTheNewerProducerCounts(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t)
	cluster.CreateTopic("t", 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, told := connect(ctx, t, cluster), make(chan *protocol.ProducerEnded, 1)
	owner := c.System().Edge("owner", func(msg any) {
		if m, ok := msg.(*protocol.ProducerEnded); ok {
			told <- m
		}
	})
	write := func(by actors.PID) protocol.Code {
		m := &protocol.Transact{Produce: []protocol.ProduceRecords{{Topic: "t", Records: []protocol.Record{{Value: []byte("v")}}}}}
		reply, err := c.System().AskWait(ctx, by, m)
		if err != nil {
			t.Fatal(err)
		}
		return reply.(*protocol.Transacted).Code
	}
	production := client.Production{Routes: c.Routes(), TransactionalID: "id", Owner: owner}
	older := spawn(t, c.System(), client.Produce(production))
	if code := write(older); code != protocol.None {
		t.Fatal(code.Name())
	}
	newer := spawn(t, c.System(), client.Produce(production))
	if code := write(newer); code != protocol.None {
		t.Fatal(code.Name())
	}
	if code := write(older); code != protocol.ProducerFenced {
		t.Error(code.Name())
	}
	if m := <-told; !m.Producer.Equal(older) || m.Code != protocol.ProducerFenced {
		t.Errorf("%+v", m)
	}
	if code := write(newer); code != protocol.None {
		t.Error(code.Name())
	}
}
