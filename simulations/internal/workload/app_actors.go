package workload

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// This file is the actors of an Application.

// appOrdersMax bounds what an actor that writes has under way.
const appOrdersMax = 5

// answerMax is longer than anything takes.
const answerMax = time.Hour

// appWriter writes batches to any partition.
type appWriter struct {
	*Application
	producer actors.PID
	process  int
}

type writeDue struct{}

// Receive implements actors.Actor.
func (w *appWriter) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		ctx.After(w.stage.Pace, writeDue{})
	case writeDue:
		if !w.stage.stopped && len(w.open) < appOrdersMax {
			w.write(ctx)
		}
		ctx.After(time.Duration(w.rng.Int64N(int64(2*w.stage.Pace))), writeDue{})
	case *protocol.RecordsProduced:
		sent := w.open[m.ID]
		delete(w.open, m.ID)
		w.produced(sent, m)
	}
}

func (w *appWriter) write(ctx *actors.Context) {
	t, key, ok := w.stage.pick(w.rng.IntN)
	if !ok {
		return
	}
	m := &protocol.ProduceRecords{Topic: t.Name, Partition: key.Partition}
	var sent []*check.Op // one each: they may come into two batches
	for _, v := range w.stage.nextValues(1 + w.rng.IntN(w.stage.BatchMax)) {
		op := w.stage.Rec.Invoke(check.Op{
			Process: w.process, Func: check.Send, Key: key, Acks: -1, Idempotent: true, Offset: -1, LogStart: -1, Values: []int64{v},
			Timestamps: []int64{w.stage.env.Wall().UnixMilli()},
		})
		sent, m.Records = append(sent, op), append(m.Records, w.stage.recordsOf(op)...)
	}
	w.open[ctx.Request(w.producer, m, answerMax)] = sent
}

// produced takes what became of the records of one message. After a failure nobody knows, and what comes next is another producer's.
func (w *appWriter) produced(sent []*check.Op, m *protocol.RecordsProduced) {
	w.stage.saw("actor produced", int16(m.Code))
	if m.Failed() {
		w.process = w.stage.newProcess()
	} else {
		w.stage.Acked++
	}
	for i, r := range m.Records {
		op := sent[i]
		if r.Code != protocol.None {
			op.Err = r.Code.Name()
			w.stage.Rec.Complete(op, check.Info)
			continue
		}
		if op.Offset = r.Offset; r.Partition != op.Key.Partition || r.Offset < 0 {
			w.stage.violate("%s: %v is said to be in partition %d at offset %d", w.name, op, r.Partition, r.Offset)
		}
		w.stage.highest[op.Key] = max(w.stage.highest[op.Key], r.Offset+1)
		w.stage.Rec.Complete(op, check.OK)
	}
}

// leases are what an actor that consumes was given, and how far it is.
type leases struct {
	*Application
	group     string
	committed bool
	at        map[uint64]int64 // by number
}

func newLeases(a *Application, group string, committed bool) leases {
	return leases{a, group, committed, map[uint64]int64{}}
}

// assigned notes where a lease begins. Between that and what anybody of the group was done with lies nothing that it would have been given.
func (l *leases) assigned(m *protocol.PartitionAssigned) {
	if done := l.stage.applications.done[l.group][m.Partition]; m.Offset > done {
		h := l.stage.Rec.History()
		h.Deliveries = append(h.Deliveries, check.Delivery{Key: m.Partition, From: done, Next: m.Offset, Committed: l.committed})
		l.doneWith(m.Partition, m.Offset)
	}
	l.at[m.Number] = m.Offset
}

// delivered notes records.
func (l *leases) delivered(m *protocol.Delivered) []check.Read {
	from, ok := l.at[m.Number]
	if !ok {
		l.stage.violate("%s was given records of %v without a lease", l.name, m.Partition)
	}
	reads := l.stage.readsOf(l.stage.byID(m.Partition.Topic), m.Records)
	h := l.stage.Rec.History()
	h.Deliveries = append(h.Deliveries, check.Delivery{Key: m.Partition, From: from, Next: m.Next, Committed: l.committed, Reads: reads})
	l.at[m.Number] = m.Next
	return reads
}

// doneWith notes that an actor is about to say so.
func (l *leases) doneWith(key protocol.TopicPartition, next int64) {
	done := l.stage.applications.done[l.group]
	done[key] = max(done[key], next)
}

// ended has the process end when a consumer has: nothing that happens to nodes is a reason for it.
func (l *leases) ended(m *protocol.ConsumerEnded, exit func()) {
	l.stage.violate("%s: the consumer of %s ended: %s %s", l.name, l.group, m.Code.Name(), m.Reason)
	exit()
}

// appReader reads all topics, and takes its time.
type appReader struct {
	leases
	exit func()
}

type doneDue struct{ *protocol.Delivered }

// Receive implements actors.Actor.
func (r *appReader) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.PartitionAssigned:
		r.assigned(m)
	case *protocol.Delivered:
		r.delivered(m)
		if r.rng.IntN(4) > 0 {
			r.done(ctx, m)
		} else {
			ctx.After(time.Duration(r.rng.Int64N(int64(100*time.Millisecond))), doneDue{m})
		}
	case doneDue:
		r.done(ctx, m.Delivered)
	case *protocol.ConsumerEnded:
		r.ended(m, r.exit)
	}
}

func (r *appReader) done(ctx *actors.Context, m *protocol.Delivered) {
	r.doneWith(m.Partition, m.Next)
	ctx.Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
}

// appCopier copies what it is given exactly once.
type appCopier struct {
	leases
	producer actors.PID
	process  int
	open     map[uint64]*appCopy // by request
	exit     func()
}

// appCopy is one Transact.
type appCopy struct {
	send, end *check.Op
	of        *protocol.Delivered
}

// Receive implements actors.Actor.
func (x *appCopier) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.PartitionAssigned:
		x.assigned(m)
		x.stage.reached(m.Partition, m.Offset)
	case *protocol.Delivered:
		x.copy(ctx, m, x.delivered(m))
	case *protocol.Transacted:
		c := x.open[m.ID]
		delete(x.open, m.ID)
		x.transacted(c, m)
	case *protocol.ProducerEnded: // what an earlier process asked for may arrive late
		x.stage.sometimes("producer of an actor fenced", true)
		x.exit()
	case *protocol.ConsumerEnded:
		x.ended(m, x.exit)
	}
}

func (x *appCopier) copy(ctx *actors.Context, m *protocol.Delivered, reads []check.Read) {
	s := x.stage
	output, number := s.topics[1], s.newTxn()
	to := protocol.TopicPartition{Topic: output.ID, Partition: m.Partition.Partition % output.Partitions}
	op := check.Op{
		Process: x.process, Func: check.Send, Key: to, Acks: -1, Idempotent: true, Offset: -1, LogStart: -1, Txn: number, Values: s.nextValues(len(reads)), Anew: true,
	}
	for i, v := range op.Values {
		op.Timestamps = append(op.Timestamps, s.env.Wall().UnixMilli())
		s.Rec.CopyOf(v, check.Copy{From: m.Partition, Offset: reads[i].Offset, Source: reads[i].Value})
	}
	c := &appCopy{send: s.Rec.Invoke(op), of: m}
	c.end = s.Rec.Invoke(check.Op{Process: x.process, Func: check.EndTxn, Key: protocol.TopicPartition{Partition: -1}, Offset: -1, Txn: number, Commit: true})
	x.doneWith(m.Partition, m.Next)
	x.open[ctx.Request(x.producer, &protocol.Transact{
		Produce: []protocol.ProduceRecords{{Topic: output.Name, Partition: to.Partition, Records: s.recordsOf(c.send)}}, Done: []*protocol.Delivered{m},
	}, answerMax)] = c
}

// transacted takes what became of a copy. Only when the producer was fenced nobody knows.
func (x *appCopier) transacted(c *appCopy, m *protocol.Transacted) {
	x.stage.saw("actor transacted", int16(m.Code))
	x.stage.Rec.Complete(c.send, check.Info)
	switch {
	case !m.Failed():
		x.stage.Rec.Complete(c.end, check.OK)
		x.stage.reached(c.of.Partition, c.of.Next)
		x.stage.Copies++
	case m.Code == protocol.ProducerFenced:
		x.stage.Rec.Complete(c.end, check.Info)
	default:
		x.stage.Rec.Complete(c.end, check.Fail)
	}
}
