package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/troupe-broker/troupe/actors"
	actorclient "github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/native"
)

// clientResult is what a client and its broker reach together, in records.
type clientResult struct {
	PerSecond float64
	PerCPU    float64 // a second of processor time of client and broker
}

// meter counts the records of a client and what they cost, from begin on.
type meter struct {
	broker *process.Broker
	acked  atomic.Int64
	failed atomic.Int64
	base   int64
	cpu    time.Duration
	since  time.Time
}

func (m *meter) used() time.Duration { return m.broker.CPU() + ownCPU() }
func (m *meter) begin()              { m.base, m.cpu, m.since = m.acked.Load(), m.used(), time.Now() }

func (m *meter) result() clientResult {
	n := float64(m.acked.Load() - m.base)
	return clientResult{PerSecond: n / time.Since(m.since).Seconds(), PerCPU: n / (m.used() - m.cpu).Seconds()}
}

// ownCPU is the processor time of this process, where clients run.
func ownCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

const (
	nativeWindow     = 64 << 10 // records that an actor has under way, at most
	nativeMessages   = 8 << 10  // messages, likewise: a mailbox takes twice as many
	nativePartitions = 8
	nativeRate       = 1000 // records a second, end to end
)

// loader is an actor that keeps records under way, each of them a message or some of them one.
type loader struct {
	*meter
	producer actors.PID
	each     int // records in one message
	values   [][]byte
	next     int
}

// Receive implements actors.Actor.
func (l *loader) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		for range min(nativeWindow/l.each, nativeMessages) {
			l.produce(ctx)
		}
	case *protocol.RecordsProduced:
		if m.Failed() {
			l.failed.Add(int64(l.each))
			return
		}
		l.acked.Add(int64(l.each))
		l.produce(ctx)
	}
}

func (l *loader) produce(ctx *actors.Context) {
	m := &protocol.ProduceRecords{Topic: "client", Partition: protocol.AnyPartition, Records: make([]protocol.Record, l.each)}
	m.SetHead(ctx.Self(), 0)
	for i := range m.Records {
		m.Records[i].Value = l.values[l.next&(len(l.values)-1)]
		l.next++
	}
	ctx.Send(l.producer, m)
}

// nativeProduce drives a native producer with one actor.
func nativeProduce(b *process.Broker, each int, span time.Duration) (clientResult, error) {
	ctx, cancel := context.WithTimeout(context.Background(), span+30*time.Second)
	defer cancel()
	c, err := native.Connect(ctx, native.Config{Addresses: []string{nativeAddr}})
	if err != nil {
		return clientResult{}, err
	}
	producer, err := c.System().Spawn(actorclient.Produce(actorclient.Production{Routes: c.Routes(), BatchBytes: 1 << 20}))
	if err != nil {
		return clientResult{}, err
	}
	l := &loader{meter: &meter{broker: b}, producer: producer, each: each, values: distinctValues(1 << 14)}
	if _, err := c.System().Spawn(actors.Spec{Messages: 2 * nativeWindow, New: func() actors.Actor { return l }}); err != nil {
		return clientResult{}, err
	}
	time.Sleep(span / 3)
	l.begin()
	time.Sleep(span)
	got := l.result()
	if failed := l.failed.Load(); failed > 0 {
		return got, fmt.Errorf("%d records of a native client failed", failed)
	}
	return got, c.Close(ctx)
}

// hearer is an actor that measures how late records are which hold the time when they were due.
type hearer struct {
	start    time.Time
	warm     time.Duration
	hist     *hdrhistogram.Histogram // microseconds; the actor's until received has all
	received atomic.Int64
	ready    chan struct{} // closed with the last partition
	assigned int
}

// Receive implements actors.Actor.
func (h *hearer) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.PartitionAssigned:
		if h.assigned++; h.assigned == nativePartitions {
			close(h.ready)
		}
	case *protocol.Delivered:
		now := time.Since(h.start)
		for _, r := range m.Records {
			if due := time.Duration(binary.BigEndian.Uint64(r.Value)); due >= h.warm {
				_ = h.hist.RecordValue(max(1, (now - due).Microseconds()))
				h.received.Add(1)
			}
		}
		ctx.Send(m.Consumer, &protocol.Acknowledge{Lease: m.Lease, Next: m.Next})
	}
}

// nativeEndToEnd is endToEnd with actors: records at a fixed rate, from one client to another.
func nativeEndToEnd(rate int, warm, span time.Duration) (latencyResult, error) {
	ctx, cancel := context.WithTimeout(context.Background(), warm+span+30*time.Second)
	defer cancel()
	var c [2]*native.Client
	for i := range c {
		var err error
		if c[i], err = native.Connect(ctx, native.Config{Addresses: []string{nativeAddr}}); err != nil {
			return latencyResult{}, err
		}
	}
	h := &hearer{start: time.Now(), warm: warm, hist: hdrhistogram.New(1, 60_000_000, 3), ready: make(chan struct{})}
	member, err := c[1].System().Spawn(actors.Spec{New: func() actors.Actor { return h }})
	if err != nil {
		return latencyResult{}, err
	}
	if _, err := c[1].System().Spawn(actorclient.Consume(actorclient.Consumption{
		Routes: c[1].Routes(), Group: fmt.Sprint("native-", h.start.UnixNano()), Topics: []string{"latency"}, Members: []actors.PID{member}, Latest: true,
	})); err != nil {
		return latencyResult{}, err
	}
	producer, err := c[0].System().Spawn(actorclient.Produce(actorclient.Production{Routes: c[0].Routes()}))
	if err != nil {
		return latencyResult{}, err
	}
	select {
	case <-h.ready:
	case <-ctx.Done():
		return latencyResult{}, ctx.Err()
	}
	begin, sent := time.Since(h.start), int64(0)
	h.warm += begin
	for due := begin; due < begin+warm+span; due += time.Second / time.Duration(rate) {
		sleep(due - time.Since(h.start))
		value := make([]byte, latencyBytes)
		binary.BigEndian.PutUint64(value, uint64(due))
		c[0].System().Send(producer, &protocol.ProduceRecords{Topic: "latency", Partition: protocol.AnyPartition, Records: []protocol.Record{{Value: value}}})
		if due >= begin+warm {
			sent++
		}
	}
	for end := time.Now().Add(10 * time.Second); h.received.Load() < sent && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	for i := range c {
		if err := c[i].Close(ctx); err != nil {
			return latencyResult{}, err
		}
	}
	if n := h.received.Load(); n < sent {
		return latencyResult{}, fmt.Errorf("%d of %d records came to an actor", n, sent)
	}
	return latencyOf(h.hist), nil
}

// nativeRow compares actors with franz-go at the same broker.
func (r *run) nativeRow() error {
	v := variant{"troupe os", r.troupe, map[string]string{"log.durability": "os", "peer.listeners": nativeAddr}}
	return r.with(v, rolling, func(b *process.Broker, c *client) error {
		for _, topic := range []string{"client", "latency"} {
			if err := c.ready(topic, nativePartitions); err != nil {
				return err
			}
		}
		for round := range r.rounds {
			for _, s := range []struct {
				label   string
				produce func() (clientResult, error)
			}{
				{"franz-go", func() (clientResult, error) { return clientProduce(b, "client", r.span) }},
				{"actor, 1 record a message", func() (clientResult, error) { return nativeProduce(b, 1, r.span) }},
				{"actor, 100 records a message", func() (clientResult, error) { return nativeProduce(b, 100, r.span) }},
			} {
				got, err := s.produce()
				if err != nil {
					return err
				}
				r.report.add("clients produce 100 B", s.label, sample{"M records/s": got.PerSecond / 1e6, "M records/CPU s": got.PerCPU / 1e6})
				r.progress("%s round %d/%d: %.2f M records/s, %.2f M a CPU second of client and broker", s.label, round+1, r.rounds, got.PerSecond/1e6, got.PerCPU/1e6)
			}
			for _, s := range []struct {
				label   string
				measure func() (latencyResult, error)
			}{
				{"franz-go", func() (latencyResult, error) { return endToEnd(b, "latency", nativeRate, r.span/2, r.span) }},
				{"actors", func() (latencyResult, error) { return nativeEndToEnd(nativeRate, r.span/2, r.span) }},
			} {
				got, err := s.measure()
				if err != nil {
					return err
				}
				r.report.add("clients end to end 1,000/s", s.label, sample{"p50 ms": got.P50, "p99 ms": got.P99, "p999 ms": got.P999})
				r.progress("%s round %d/%d: p50 %.2f p99 %.2f p99.9 %.2f ms", s.label, round+1, r.rounds, got.P50, got.P99, got.P999)
			}
		}
		return nil
	})
}
