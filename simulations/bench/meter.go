package main

import (
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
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
