package partition

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// NewRouter is the actor by which other nodes reach the partitions of a table: they cannot know the PIDs, which change whenever a log is
// opened again. What is for a partition that is not here is refused as certainly not done, so that who asked looks at the metadata again.
//
// There is no way for protocol.ForgetAwait: whoever waits on another node does so by FetchRecords (NewReader), and the reader here parks.
func NewRouter(table *Table) actors.Spec {
	return actors.Spec{Name: "partition-router", New: func() actors.Actor { return &router{table: table} }}
}

type router struct {
	table *Table
	reads int // for FetchIntact, running
}

// Receive implements actors.Actor.
func (r *router) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.Produce:
		r.pass(ctx, m.Partition, m)
	case *protocol.AwaitRecords:
		r.pass(ctx, m.Partition, m)
	case *protocol.DeleteRecords:
		r.pass(ctx, m.Partition, m)
	case *protocol.DescribeProducers:
		r.pass(ctx, m.Partition, m)
	case *protocol.FetchIntact:
		r.fetchIntact(ctx, m)
	case intactRead:
		r.reads--
		ctx.Send(m.to, m.response)
	case actors.Refusable:
		ctx.Send(m.Refused(actors.RefusedUnknown))
	}
}

// pass gives a command to the actor of its partition, which answers whoever asked.
func (r *router) pass(ctx *actors.Context, tp protocol.TopicPartition, m actors.Refusable) {
	h := r.table.Get(tp)
	if h == nil || h.PID.IsZero() {
		ctx.Send(m.Refused(actors.RefusedUnknown))
		return
	}
	ctx.Send(h.PID, m)
}
