package window

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const tick = 100 * time.Microsecond

// model joins a Follower and a Leader by a link, in simulated time. The log is a count of bytes. Rates are in bytes
// per second.
type model struct {
	t   *testing.T
	rng *rand.Rand
	now time.Duration

	roundTrip                       time.Duration
	linkRate, diskRate, produceRate int
	lagging                         bool    // the replica is not in sync
	noCredits                       bool    // the leader ignores them
	faults                          float64 // the chance of each kind of fault for each message

	follower         Follower
	received, stored int
	restart          bool
	timeouts         []time.Duration // of all requests
	wantedSession    uint64

	leader         Leader
	produced, sent int
	idleAt         time.Duration // when the leader last had nothing to send
	session        uint64

	requests  []transit
	responses []transit
	linkFree  time.Duration

	measured
}

// measured is what one run has seen.
type measured struct {
	bytes, requestsSent                     int
	longestWait, longestQueue               time.Duration // of records: at the leader, and for the link
	mostOutstanding, mostUnsettled, starved int
}

type transit struct {
	due         time.Duration
	request     *protocol.PullRecords
	response    Response
	from, bytes int
}

func newModel(t *testing.T, seed uint64, roundTrip time.Duration) *model {
	return &model{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), roundTrip: roundTrip, linkRate: 1e9, diskRate: 1e9, restart: true,
	}
}

func perTick(rate int) int { return rate / int(time.Second/tick) }

func (m *model) fault() bool { return m.faults > 0 && m.rng.Float64() < m.faults }

func (m *model) run(span time.Duration) measured {
	m.measured = measured{}
	for end := m.now + span; m.now < end; m.now += tick {
		m.produced += perTick(m.produceRate)
		m.receiveRequests()
		m.serve()
		m.receiveResponses()
		m.settleAndRequest()
	}
	return m.measured
}

func (m *model) receiveRequests() {
	for ; len(m.requests) > 0 && m.requests[0].due <= m.now; m.requests = m.requests[1:] {
		r := m.requests[0]
		if m.fault() { // refused by a full mailbox
			m.fail(r.request.ID)
			continue
		}
		if r.request.Full {
			m.leader, m.sent, m.session = Leader{}, r.from, r.request.ID
		}
		m.leader.Requested(m.now, r.request)
		for m.leader.Surplus() {
			m.respond(0)
		}
	}
}

func (m *model) serve() {
	for m.leader.Waiting() > 0 && m.leader.Deadline() <= m.now {
		m.respond(0)
	}
	limit := ResponseBytesMax
	if m.lagging {
		limit = min(m.leader.BehindRoom(), 1<<20)
	}
	if bytes := min(m.produced-m.sent, limit); bytes > 0 && m.leader.Ready(m.now) {
		m.respond(bytes)
		m.checkMemory()
	}
	if m.sent == m.produced {
		m.idleAt = m.now
	}
	if m.leader.Waiting() == 0 {
		m.starved++
	}
	m.longestWait = max(m.longestWait, m.now-m.idleAt)
}

func (m *model) respond(bytes int) {
	load := Load{Bytes: bytes}
	if m.lagging {
		load.BehindBytes = bytes
	}
	m.linkFree = max(m.linkFree, m.now) + time.Duration(bytes)*time.Second/time.Duration(m.linkRate)
	m.longestQueue = max(m.longestQueue, m.linkFree-m.now)
	r := transit{due: m.linkFree + m.roundTrip/2, response: m.leader.Respond(m.now, load), from: m.sent, bytes: bytes}
	m.sent += bytes
	if m.fault() { // late
		r.due += time.Second
	}
	if m.fault() { // duplicated
		m.responses = append(m.responses, r)
	}
	if !m.fault() { // lost
		m.responses = append(m.responses, r)
	}
}

// checkMemory checks the package's invariants from the positions in the log, if both sides are in the same session.
func (m *model) checkMemory() {
	if m.restart || m.session != m.wantedSession {
		return
	}
	if m.sent-m.received > InFlightBytesMax+ResponseBytesMax || m.sent-m.stored > UnsettledBytesMax+ResponseBytesMax {
		m.t.Fatalf("at %v: %d bytes in flight, %d unsettled", m.now, m.sent-m.received, m.received-m.stored)
	}
}

func (m *model) receiveResponses() {
	for ; len(m.responses) > 0 && m.responses[0].due <= m.now; m.responses = m.responses[1:] {
		r := m.responses[0]
		if !m.follower.Awaits(r.response.ID) {
			continue
		}
		number, ok := m.follower.Received(m.now, r.response.ID, r.bytes, r.response.Held)
		if !ok {
			m.fail(r.response.ID)
			continue
		}
		if r.from != m.received || uint64(number) != r.response.ID {
			m.t.Fatalf("at %v: took %+v as response %d at position %d", m.now, r, number, m.received)
		}
		m.follower.Delivered(r.bytes)
		m.received += r.bytes
		m.bytes += r.bytes
	}
	if all := m.follower.outstanding; len(all) > 0 && m.now > m.timeouts[all[0].id-1] {
		m.fail(all[0].id)
	}
}

func (m *model) fail(id uint64) {
	if m.follower.Awaits(id) {
		m.follower.Reset()
		m.restart = true
	}
}

func (m *model) settleAndRequest() {
	m.mostUnsettled = max(m.mostUnsettled, m.received-m.stored)
	settled := min(m.received-m.stored, perTick(m.diskRate))
	m.follower.Settled(settled)
	m.stored += settled
	for latest, due := m.follower.Due(); due && latest <= m.now; latest, due = m.follower.Due() {
		m.request()
	}
	if m.follower.long() && !m.follower.Full() && m.fault() { // a replica has a new position
		m.request()
	}
}

func (m *model) request() {
	grant := m.follower.Grant()
	r := &protocol.PullRecords{Full: m.restart, MaxBytes: grant.BehindBytes, Deadline: m.now + grant.Wait}
	r.ID = uint64(m.follower.Next())
	if !m.noCredits {
		r.Credit = grant.Credit
	}
	if m.restart {
		m.restart, m.wantedSession = false, r.ID
	}
	m.follower.Sent(m.now, r.ID)
	m.requests = append(m.requests, transit{due: m.now + m.roundTrip/2, request: r, from: m.received})
	m.timeouts = append(m.timeouts, m.now+grant.Timeout)
	m.requestsSent++
	m.mostOutstanding = max(m.mostOutstanding, len(m.follower.outstanding))
}
