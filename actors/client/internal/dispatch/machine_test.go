package dispatch

import (
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

var errTest = errors.New("test failure")

func TestAnyOrderOfInputsKeepsTheInvariantsAndLeaksNothing(t *testing.T) {
	producers := []actors.PID{actors.NewPID("test", "one"), actors.NewPID("test", "two")}
	rapid.Check(t, func(t *rapid.T) {
		a := &application{T: t, producers: producers, queue: oneOf(t, false, false, true)}
		a.m = New(Config{
			Mode:         oneOf(t, OneActor, Router, PerPartition, PerKey, OrderedRouter),
			BatchRecords: oneOf(t, 1, 3), Credit: 100,
			AckTimeout: 3 * time.Second, Retry: Retry{time.Millisecond, time.Second, oneOf(t, 0, 1, 2)},
		})
		if a.m.config.Mode.Routed() {
			a.m.SetConcurrency(3)
		}
		inputs := []func(){a.handle, a.handle, a.handle, a.fetch, a.wait, a.respond, a.claim, a.control}
		for range 300 {
			oneOf(t, inputs...)()
			if oneOf(t, true, true, false) {
				a.poll()
			}
		}
		a.finish()
		a.checkNothingIsLeft()
	})
}

// oneOf mixes its draw, because rapid prefers small numbers.
func oneOf[T any](t *rapid.T, choices ...T) T {
	mixed := rapid.Uint32().Draw(t, "choice") * 2654435761 >> 8
	return choices[int(mixed)%len(choices)]
}

// application plays the consumer, the producers and the handlers of a machine.
type application struct {
	*rapid.T
	m          *Machine
	now        time.Duration
	queue      bool
	producers  []actors.PID
	logs       [2]testLog
	leases     uint64
	deliveries []*Delivery
	requests   []func(protocol.Code) // dead letters, commits and transactions without a result
}

type testLog struct {
	records         []testRecord
	lease           protocol.Lease // Number is 0 without one
	committed, next int64
}

type testRecord struct {
	protocol.Record
	done, deliveredAlone bool
}

func (a *application) fetch() {
	partition := oneOf[int32](a.T, 0, 1)
	l := &a.logs[partition]
	for range oneOf(a.T, 1, 2, 4) {
		r := protocol.Record{Offset: int64(len(l.records)), Key: oneOf(a.T, nil, []byte{}, []byte("a"), []byte("a"))}
		l.records = append(l.records, testRecord{Record: r})
	}
	a.read(partition)
}

func (a *application) read(partition int32) {
	l := &a.logs[partition]
	if l.lease.Number == 0 || a.queue {
		a.leases++
		l.lease = protocol.Lease{Number: a.leases, Partition: protocol.TopicPartition{Partition: partition}}
		if !a.queue {
			l.next = l.committed
			a.m.Assign(l.lease, l.next)
		}
	}
	var records []protocol.Record
	for ; l.next < int64(len(l.records)); l.next++ {
		records = append(records, l.records[l.next].Record)
	}
	switch {
	case len(records) == 0:
	case a.queue:
		a.m.Acquire(l.lease, records, Grant{oneOf(a.T, 1, 2, 5), 5, a.m.config.DeliveriesMax > 0})
	default:
		a.m.Add(&protocol.Delivered{Lease: l.lease, Records: records, Next: l.next})
	}
}

func (a *application) wait() { a.now += oneOf(a.T, time.Millisecond, time.Second, 2*time.Second) }

// anyDelivery prefers recent ones.
func (a *application) anyDelivery() *Delivery {
	from := max(0, len(a.deliveries)-oneOf(a.T, 1, 4, 1000))
	return oneOf(a.T, a.deliveries[from:]...)
}

func (a *application) handle() {
	if len(a.deliveries) == 0 {
		return
	}
	m, now, d := a.m, a.now, a.anyDelivery()
	o := Outcome{Blame: oneOf(a.T, Interrupted, Unavailable, Failed, Rejected), Cause: errTest}
	oneOf(a.T,
		func() { a.ack(d) },
		func() { m.Nack(now, d, o) },
		func() { m.Fail(now, d, o) },
		func() { m.InProgress(now, d) },
		func() { m.Confirm(now, d) },
		func() { m.Lost(now, d, o) },
		func() { m.Crashed(now, d.Handler, o) },
		func() { m.Suspect(now, d.Handler, o) },
		func() { m.Passed(now, d.Sequence, o) },
		func() { m.Panicked(now, "actor") },
	)()
	m.Returned(now, a.anyDelivery())
}

func (a *application) ack(d *Delivery) {
	if !d.refused {
		a.markDone(d)
	}
	a.m.Ack(a.now, d)
}

func (a *application) markDone(deliveries ...*Delivery) {
	for _, d := range deliveries {
		for _, r := range d.Records {
			a.logs[d.Partition].records[r.Offset].done = true
		}
	}
}

func (a *application) claim() {
	if len(a.deliveries) == 0 || a.queue {
		return
	}
	input := []*Delivery{a.anyDelivery(), a.anyDelivery()}[:oneOf(a.T, 1, 1, 2)]
	c, err := a.m.Claim(a.now, input, oneOf(a.T, a.producers...), nil)
	if err != nil {
		return
	}
	decide := func(code protocol.Code) {
		if code != protocol.None {
			a.m.Decided(a.now, c, code)
			return
		}
		a.markDone(input...)
		a.m.Decided(a.now, c, nil)
	}
	a.requests = append(a.requests, func(protocol.Code) {
		if err := c.Blocked(); err != nil {
			a.m.Decided(a.now, c, err)
			return
		}
		a.m.Submit(c)
		a.requests = append(a.requests, decide)
	})
}

func (a *application) respond() {
	if len(a.requests) > 0 {
		i := rapid.IntRange(0, len(a.requests)-1).Draw(a.T, "request")
		a.respondTo(i, oneOf(a.T, protocol.None, protocol.None, protocol.MessageTooLarge, protocol.UnknownMemberID))
	}
}

func (a *application) respondTo(i int, code protocol.Code) {
	request := a.requests[i]
	a.requests = slices.Delete(a.requests, i, i+1)
	request(code)
}

func (a *application) control() {
	partition := oneOf[int32](a.T, 0, 1)
	l := &a.logs[partition]
	switch input := oneOf(a.T, "pause", "resume", "resume", "resume", "close", "revoke", "seek", "drain"); {
	case input == "pause" || input == "resume":
		a.m.SetPaused(input == "pause", oneOf(a.T, nil, []Partition{{Partition: partition}}))
	case input == "close":
		a.close(l)
	case input == "revoke" && !a.queue:
		a.m.Revoke(l.lease.Number)
	case input == "seek" && slices.Contains(a.m.Leases(), l.lease):
		a.m.Discard(l.lease.Number)
		a.poll()
		a.close(l)
		l.committed /= 2
	case input == "drain" && len(a.deliveries) > 40:
		a.m.Drain(a.now)
		a.m.Unfinished(a.now)
	}
}

func (a *application) close(l *testLog) {
	a.m.Close(l.lease.Number, oneOf(a.T, true, false))
	l.lease.Number = 0
}

func (a *application) poll() {
	for _, effect := range a.m.Poll(a.now, nil) {
		switch e := effect.(type) {
		case *Delivery:
			e.Handler = e.Partition
			a.deliveries = append(a.deliveries, e)
			r := &a.logs[e.Partition].records[e.Records[0].Offset]
			r.deliveredAlone = r.deliveredAlone || len(e.Records) == 1
		case Progress:
			a.progressed(e)
		case Commit:
			a.checkDone(e.Input.Partition.Partition, e.Input.Next)
			a.requests = append(a.requests, func(code protocol.Code) { a.m.Committed(e, code) })
		case DeadLetter:
			a.deadLetter(e)
		}
	}
	a.require(a.m.Due() > a.now, "Poll has left work that is due")
	a.checkDeliveries()
	a.checkJobs()
}

func (a *application) progressed(p Progress) {
	a.checkDone(p.Partition.Partition, p.Next)
	l := &a.logs[p.Partition.Partition]
	l.committed = p.Next
	if p.Release {
		a.close(l)
	}
}

func (a *application) deadLetter(letter DeadLetter) {
	l, offset := &a.logs[letter.Partition], letter.Record.Offset
	a.require(l.records[offset].deliveredAlone && len(letter.job.records) == 1, "a dead letter never failed alone")
	a.requests = append(a.requests, func(code protocol.Code) {
		if code != protocol.None {
			a.m.DeadLettered(a.now, letter, code)
			return
		}
		l.records[offset].done = true
		a.m.DeadLettered(a.now, letter, nil)
	})
}

// finish lets everything succeed until the machine is idle.
func (a *application) finish() {
	a.m.SetPaused(false, nil)
	for range 2000 {
		a.read(0)
		a.read(1)
		a.poll()
		revoked := !a.queue && (a.logs[0].lease.Number == 0 || a.logs[1].lease.Number == 0)
		if len(a.deliveries)+len(a.requests) == 0 && !revoked {
			if a.m.Due() == Never {
				return
			}
			a.now = a.m.Due()
		}
		for _, d := range a.deliveries {
			a.ack(d)
			a.m.Returned(a.now, d)
		}
		a.deliveries = nil
		for len(a.requests) > 0 {
			a.respondTo(0, protocol.None)
		}
	}
	a.Fatal("the machine does not become idle")
}
