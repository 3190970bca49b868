package kafka

import (
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors/record"
)

// BatchMeter is Unpacking for one batch of a native client. It implements record.Meter without waiting, because such
// batches share their threads: it refuses a batch while earlier ones are not paid off, and lets any other finish.
type BatchMeter struct {
	Refused bool

	unpacking *Unpacking
	network   netip.Prefix
	now       time.Duration
	admitted  bool
}

// BatchMeter returns the meter for a batch that arrives from a client at a time of the monotonic clock.
func (u *Unpacking) BatchMeter(client netip.Addr, now time.Duration) *BatchMeter {
	return &BatchMeter{unpacking: u, network: networkOf(client), now: now}
}

// Take implements record.Meter.
func (m *BatchMeter) Take(n int) error {
	if !m.admitted && m.book(0) > 0 {
		m.Refused = true
		return record.ErrStopped
	}
	m.admitted = true
	m.book(n)
	return nil
}

func (m *BatchMeter) book(n int) (wait time.Duration) {
	return max(m.unpacking.own(m.network, n, m.now), m.unpacking.all(n, m.now))
}
