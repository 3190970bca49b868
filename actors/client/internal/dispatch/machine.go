// Package dispatch decides which records the handlers of a subscription get next, and what follows when one fails. It
// is pure: inputs are method calls with the time, and Poll returns the effects.
//
// Records arrive from a source, which is a lease on a partition or an acquisition from a share group. They are cut
// into jobs of consecutive records. Each job is in two sequences:
//
//	source  a0 b1 a2 c3 b4    by offset: the first unfinished job is the offset to commit
//	chains  a0 a2, b1 b4, c3  by order of delivery: one chain per partition or per key
//
// Invariants:
//
//   - An offset is reported only if every earlier record is acknowledged, committed in a transaction or dead-lettered.
//   - A chain has at most one running delivery, and delivers nothing past a job that waits for its retry.
//   - A record is dead-lettered only after it has failed alone in a delivery.
//   - Deliveries never make an actor that the application supervises panic often enough for the default strategy of
//     protoactor to stop it, provided that it gets one delivery at a time.
package dispatch

import (
	"container/list"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Mode says who the handlers are.
type Mode uint8

const (
	// OneActor gets one delivery at a time. A partition advances when the handler returns.
	OneActor Mode = iota
	// Router gets several deliveries at a time. A key advances when the handler returns.
	Router
	// PerPartition has a replaceable actor for each partition, which advances when the handler returns.
	PerPartition
	// PerKey has a replaceable actor for each key, which advances when the delivery is acknowledged too.
	PerKey
	// OrderedRouter gets deliveries of several partitions at a time. A partition advances when the handler returns.
	OrderedRouter
)

// Routed reports whether the handlers are the routees of a router.
func (m Mode) Routed() bool { return m == Router || m == OrderedRouter }

// Keyed reports whether order holds per key instead of per partition.
func (m Mode) Keyed() bool { return m == Router || m == PerKey }

// Replaceable reports whether the client spawns the handlers.
func (m Mode) Replaceable() bool { return m == PerPartition || m == PerKey }

// Never is the time of something that is not due.
const Never = time.Duration(math.MaxInt64)

// Config configures a Machine. All fields but RevokeWait and DeliveriesMax must be positive.
type Config struct {
	Mode         Mode
	BatchRecords int
	Credit       int
	AckTimeout   time.Duration
	RevokeWait   time.Duration // for work without InProgress, checked by each Poll; 0: as long as the consumer waits
	Retry
}

// Machine is the state of one subscription.
type Machine struct {
	config     Config
	partitions map[protocol.TopicPartition]*partition
	sources    []*source // by number
	changed    []*source // whose progress Poll reports
	revoking   []*source // whose RevokeWait has not passed
	paused     pauses

	ready     []*chain // to visit, first in first out
	sleeping  sleepers
	releaseAt time.Duration // see resumeReleases

	deliveries list.List // running or unacknowledged, by deadline
	sequence   uint64    // of the last delivery
	running    int       // deliveries whose handler has not returned
	hung       int       // running deliveries past their deadline
	pace       pace
	suspicion  suspicion
	slowestAck time.Duration // of recent acknowledgements that came after the handler had returned
	lastAck    time.Duration // when a handler last returned, acknowledged or reported progress

	draining bool
	byOffset bool // see DeliverByOffset
	spent    []*Delivery
	effects  []any
}

// New returns a machine without sources.
func New(c Config) *Machine {
	invariant.Check(min(c.BatchRecords, c.Credit) > 0 && min(c.AckTimeout, c.Backoff, c.BackoffMax) > 0,
		"incomplete configuration %+v", c)
	m := &Machine{config: c, partitions: map[protocol.TopicPartition]*partition{}, releaseAt: Never}
	m.SetConcurrency(1)
	if c.Mode.Replaceable() {
		m.SetConcurrency(math.MaxInt) // the credit bounds it
	}
	return m
}

// Poll does what is due and appends the effects since the last call to out: *Delivery, Progress, Settlement,
// Commit, DeadLetter, Failure, Hung, Unblocked, Abandoned and Spent.
func (m *Machine) Poll(now time.Duration, out []any) []any {
	m.recycle()
	m.expire(now)
	m.resolveSuspicion(now)
	m.wakeSleepers(now)
	m.expireRevocations(now)
	m.resumeReleases(now)
	for len(m.ready) > 0 && m.running < m.pace.limit && m.hung == 0 {
		c := m.ready[0]
		m.ready[0], m.ready = nil, m.ready[1:]
		c.ready = false
		m.visit(now, c)
	}
	for _, s := range m.changed {
		m.report(now, s)
		s.changed = false
	}
	clear(m.changed)
	m.changed = m.changed[:0]
	out = append(out, m.effects...)
	clear(m.effects)
	m.effects = m.effects[:0]
	return out
}

// Due returns when Poll has something to do without further input.
func (m *Machine) Due() time.Duration {
	due := m.releaseAt
	if first := m.deliveries.Front(); first != nil {
		due = min(due, first.Value.(*Delivery).deadline)
	}
	if len(m.sleeping) > 0 {
		due = min(due, m.sleeping[0].wakeAt)
	}
	if m.suspicion.panics > 0 {
		due = min(due, m.suspicion.until)
	}
	return due
}

// Running returns the number of deliveries whose handler has not returned.
func (m *Machine) Running() int { return m.running }

// Standby reports that a handler that cannot be replaced hangs, so that other members should get the records.
func (m *Machine) Standby() bool { return m.hung > 0 }

func (m *Machine) emit(effect any) { m.effects = append(m.effects, effect) }

// later adds a duration that the application has chosen, and may be huge.
func later(now, wait time.Duration) time.Duration { return now + min(wait, Never/4) }
