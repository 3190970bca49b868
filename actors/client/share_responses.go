package client

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// This file is the half of shareMachine that handles responses.

// shareWarning is a failure that the member survives.
type shareWarning struct {
	message string // one of a few constants
	protocol.Fault
}

// responded takes the response to a request. The actor makes one up after a timeout.
func (m *shareMachine) responded(now time.Duration, r *shareRequest, got *protocol.ShareFetched) {
	s, fault := r.session, protocol.Fault{Code: got.Code, Reason: got.Reason}
	refused := got.Code == protocol.ThrottlingQuotaExceeded // it had no effect, and the session continues
	switch r.kind {
	case shareCancels:
		return
	case shareFetches:
		s.fetching, s.fetchRefused = false, refused
	case shareAcknowledges, shareCloses:
		s.acknowledging, s.acksRefused = false, refused
		m.awaited--
		m.acknowledged(now, r, got)
	}
	switch {
	case s.epoch == shareClosing || m.stopping || refused:
	case fault.Failed():
		m.loseSession(s, fault)
	case r.kind == shareFetches:
		s.epoch = shareOpen
		for i := range got.Rows {
			m.fetched(now, r, got, &got.Rows[i])
		}
	}
}

func (m *shareMachine) acknowledged(now time.Duration, r *shareRequest, got *protocol.ShareFetched) {
	failed := false
	for i, a := range r.acked {
		acks, fault := r.Acks[i].Batches, protocol.Fault{Code: got.Code, Reason: got.Reason}
		if !fault.Failed() {
			fault.Code = got.AckCodes[i]
		}
		switch {
		case r.session.acksRefused && r.session.epoch != shareClosing:
			a.putBack(acks)
			if at, found := m.find(a.number); !found {
				m.acquisitions = slices.Insert(m.acquisitions, at, a)
			}
		case fault.Failed():
			failed = true
			a.putBack(acks)
			m.lose(a, fault)
		default:
			if countAcks(acks, protocol.AckRenew) > 0 {
				a.locked(now, got)
			}
			if countAcks(acks, protocol.AckAccept) > 0 && !failed && !m.stopping {
				m.unacknowledged = protocol.Fault{}
			}
		}
	}
}

func (m *shareMachine) fetched(
	now time.Duration, r *shareRequest, got *protocol.ShareFetched, row *protocol.ShareFetchedRow,
) {
	tp, topic := row.Partition, r.topics[row.Partition.Topic]
	fault := func(code protocol.Code, why string) protocol.Fault {
		return protocol.Fault{Code: code, Reason: fmt.Sprintf("%s-%d: %s", topic, tp.Partition, why)}
	}
	ranges, err := decodeAcquired(row)
	switch {
	case err != nil:
		m.fatal = fault(protocol.CorruptMessage, err.Error())
	case row.Code == protocol.CorruptMessage || row.Code == protocol.TopicAuthorizationFailed:
		m.fatal = fault(row.Code, row.Code.Text())
	case row.Code == protocol.OffsetOutOfRange && got.Settings.StopOnDataLoss:
		m.fatal = fault(row.Code, "records were deleted before the group received them (share.stop.on.data.loss)")
	case row.Code != protocol.None:
		r.session.failed = append(r.session.failed, tp)
		m.fetchFailed(fault(row.Code, row.Code.Text()))
	}
	m.loseRedelivered(row)
	for i, records := range ranges {
		m.number++
		a := &shareAcquisition{number: m.number, session: r.session, tp: tp}
		a.locked(now, got)
		m.heldBytes += a.fill(row.Acquired[i], records)
		m.held += len(records)
		m.acquisitions = append(m.acquisitions, a)
		if len(records) > 0 {
			m.events = append(m.events, &Acquired{
				Topic: topic, Partition: tp, Number: a.number, Records: records, Deliveries: int(row.Acquired[i].Count),
				DeliveryLimit: int(got.Settings.DeliveryLimit), DeadLetters: got.Settings.DeadLetters,
				KeyOrder: got.Settings.KeyOrder,
			})
		}
	}
}

// fetchFailed warns, except of a routine leader change.
func (m *shareMachine) fetchFailed(f protocol.Fault) {
	if f.Code != protocol.NotLeaderOrFollower {
		m.warnings = append(m.warnings, shareWarning{"share fetch failed; retrying", f})
	}
}

// loseRedelivered gives up the acquisitions with an unsettled record that a broker has delivered again.
func (m *shareMachine) loseRedelivered(row *protocol.ShareFetchedRow) {
	for _, a := range m.acquisitions {
		overlaps := func(r protocol.ShareAcquired) bool { return a.holdsAny(r.First, r.Last) }
		if a.tp == row.Partition && slices.ContainsFunc(row.Acquired, overlaps) {
			m.lose(a, protocol.Fault{Code: protocol.InvalidRecordState, Reason: "the records were delivered again"})
		}
	}
}

// loseSession closes a session after a failed request. If the broker still has it, that releases its records,
// including those of a response that never arrived.
func (m *shareMachine) loseSession(s *shareSession, f protocol.Fault) {
	s.epoch = shareClosing
	for _, a := range m.acquisitions {
		if a.session == s {
			m.lose(a, f)
		}
	}
	if f.Code.Retriable() || f.Code == protocol.ShareSessionNotFound {
		m.fetchFailed(f)
	} else {
		m.fatal = f
	}
}

// lose gives up an acquisition's unsent acknowledgements and unsettled records.
func (m *shareMachine) lose(a *shareAcquisition, f protocol.Fault) {
	f.Reason = cmp.Or(f.Reason, f.Code.Text())
	if countAcks(a.unsent, protocol.AckAccept, protocol.AckRelease, protocol.AckReject) > 0 {
		m.warnings = append(m.warnings, shareWarning{"acknowledgement failed; the records may be delivered again", f})
	}
	if countAcks(a.unsent, protocol.AckAccept) > 0 {
		m.unacknowledged = protocol.Fault{Code: f.Code, Reason: "cannot acknowledge accepted records: " + f.Reason}
	}
	if a.unsettled > 0 {
		m.refund(a.settle(0, math.MaxInt64, protocol.AckRelease))
		m.events = append(m.events, &AcquisitionLost{Number: a.number})
		m.warnings = append(m.warnings, shareWarning{"acquired records were lost and may be delivered again", f})
	}
	a.unsent = nil
}
