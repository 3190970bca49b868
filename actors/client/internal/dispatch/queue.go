package dispatch

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// spareDeliveries is how many deliveries of a record are left for restarts, before it is dead-lettered.
const spareDeliveries = 2

// Settlement tells a share group the outcome of the offsets from First to Last, inclusive.
type Settlement struct {
	Number      uint64
	First, Last int64
	Type        protocol.AckType
}

// releases reports whether a record goes back to the share group. Otherwise the member keeps and retries it. Only one
// that has just failed alone may use up its deliveries, and only if it is then dead-lettered.
func (g *Grant) releases(failedAlone bool) bool {
	switch {
	case g == nil:
		return false
	case g.Deliveries+spareDeliveries < g.DeliveryLimit:
		return true
	case g.DeadLetters:
		return failedAlone
	}
	// The broker does not discard the record. But Kafka clients, or a lower limit, have brought it to its last
	// delivery, and the broker gives the next such record only to a member that holds none.
	return g.Deliveries >= g.DeliveryLimit
}

// exhausted reports whether the share group is to dead-letter a record that has failed alone.
func (g *Grant) exhausted(blame Blame) bool {
	return g != nil && g.DeadLetters && (blame == Rejected || g.Deliveries >= g.DeliveryLimit)
}

func (s *source) earlierDeliveries() int {
	if s.grant == nil {
		return 0
	}
	return s.grant.Deliveries - 1
}

// reportAcquisition gives back what a hung handler would hold up, and closes an acquisition that is settled.
func (m *Machine) reportAcquisition(now time.Duration, s *source) {
	harmless := !s.grant.DeadLetters || s.grant.releases(false)
	for j := s.first; j != nil && m.Standby() && harmless; {
		next := j.next
		switch retryAt := j.history().retryAt; {
		case j.state != waiting:
		case now < retryAt: // the group would deliver it at once
			m.releaseAt = min(m.releaseAt, retryAt)
		default:
			m.finish(j, protocol.AckRelease)
		}
		j = next
	}
	if s.first == nil {
		m.Close(s.lease.Number, false)
	}
}

// resumeReleases has reportAcquisition called again when a backoff that it waits for has ended.
func (m *Machine) resumeReleases(now time.Duration) {
	if now < m.releaseAt {
		return
	}
	m.releaseAt = Never
	for _, s := range m.sources {
		m.touch(s)
	}
}
