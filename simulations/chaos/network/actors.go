package network

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/native"
)

// actorClient is an application made of actors.
func (w *world) actorClient() (*native.Client, error) {
	var brokers []string
	for _, p := range w.places {
		brokers = append(brokers, p.Clients)
	}
	return native.Connect(w.ctx, native.Config{Addresses: brokers})
}

// actorsWrite produces one record after the other with a native producer until ctx ends.
func (w *world) actorsWrite(ctx context.Context, c *native.Client) {
	producer, err := c.System().Spawn(client.Produce(client.Production{Routes: c.Routes(), RequestTimeout: 2 * time.Second}))
	if err != nil {
		w.complain("a native producer: %v", err)
		return
	}
	by := w.book.next()
	for n := int32(0); ctx.Err() == nil; n++ {
		op, r := w.book.send(by, written, n%partitions, 0)
		answer, err := c.System().AskWait(w.ctx, producer, &protocol.ProduceRecords{
			Topic: written, Partition: r.Partition, Records: []protocol.Record{{Key: r.Key, Value: r.Value}},
		})
		offset := int64(-1)
		if done, ok := answer.(*protocol.RecordsProduced); ok && !done.Failed() {
			offset = done.Records[0].Offset
		} else if ok {
			err = errors.New(done.Code.Name() + ": " + done.Reason)
		}
		w.book.sent(op, offset, err)
		if err != nil {
			w.complain("a native producer: %v", err)
		}
		w.rest(writeEvery)
	}
}

// listener is an actor that reads as a member of a group.
type listener struct {
	*world
	*members
}

// Receive implements actors.Actor.
func (l *listener) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.Delivered:
		for _, r := range m.Records {
			l.saw(r.Value)
		}
		ctx.Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
	case *protocol.ConsumerEnded:
		if l.ctx.Err() == nil {
			l.complain("a native consumer has ended: %s %s", m.Code.Name(), m.Reason)
		}
	}
}

// actorsConsume begins to read with actors.
func (w *world) actorsConsume(c *native.Client, m *members) error {
	reader, err := c.System().Spawn(actors.Spec{New: func() actors.Actor { return &listener{w, m} }})
	if err != nil {
		return err
	}
	_, err = c.System().Spawn(client.Consume(client.Consumption{
		Routes: c.Routes(), Group: m.name, Topics: []string{written}, Members: []actors.PID{reader}, ReadCommitted: true,
	}))
	return err
}
