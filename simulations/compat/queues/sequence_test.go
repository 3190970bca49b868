package queues

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// sequence is one seed, in a group of its own on both brokers.
type sequence struct {
	rng     *rand.Rand
	seed    uint64
	group   string
	slow    time.Duration // multiplies the lock and the pauses
	shape   int
	limit   int16
	locks   int
	lock    time.Duration
	renewal bool
	expires int // how often all locks are yet to expire

	members []*member
	anchor  *member // never leaves, since Kafka reloads a group's state when its last session ends
	records []state // by offset, as the responses imply
	end     int64   // no record from here on was delivered
	crashed bool    // timing may explain a difference from here on
	pause   func(time.Duration)
	log     []string
	counts  map[string]int
	err     error
}

// member has a session with Kafka and one with troupe.
type member struct {
	kafka, troupe session
	overdue       bool // a lock of its expired, and it has not acknowledged since
}

type state struct {
	holder *member
	count  int16
	done   bool
	locked time.Time // the request that acquired or renewed it was sent
}

var errLate = errors.New("a lock may have expired before its time in the sequence")

func newSequence(seed uint64, attempt int) *sequence {
	rng := rand.New(rand.NewPCG(seed, 1))
	s := &sequence{
		rng: rng, seed: seed, group: fmt.Sprintf("g-%d-%d", seed, attempt), slow: 1 << (2 * attempt),
		shape: rng.IntN(len(shapes)), limit: pick[int16](rng, 2, 2, 3, 3, 4, 5, 5, 6, 7, 10),
		locks: pick(rng, 100, 2000), lock: time.Hour, renewal: rng.IntN(8) > 0, counts: map[string]int{},
	}
	if rng.IntN(4) == 0 {
		s.lock, s.expires = 3*time.Second*s.slow, 1+rng.IntN(2)
	}
	s.records = make([]state, shapes[s.shape].records)
	for s.end = 0; s.end < 4 && rng.IntN(3) == 0; s.end++ {
		s.records[s.end].done = true
	}
	return s
}

func pick[T any](rng *rand.Rand, of ...T) T { return of[rng.IntN(len(of))] }

func (s *sequence) settings() map[string]any {
	return map[string]any{
		"share.delivery.count.limit": s.limit, "share.partition.max.record.locks": s.locks,
		"share.record.lock.duration.ms": s.lock.Milliseconds(), "share.renew.acknowledge.enable": s.renewal,
	}
}

func (s *sequence) String() string {
	steps := strings.Join(s.log, "\n")
	return fmt.Sprintf("seed %d, %s, %v, with Kafka's responses:\n%s\n%v",
		s.seed, topicName(s.shape), s.settings(), steps, s.err)
}

// run takes the steps, until one fails.
func (s *sequence) run(brokers [2]*broker) {
	for i := range 2 + s.rng.IntN(3) {
		at := func(b *broker) session {
			return session{
				connection: connection{addr: b.admin.addr}, topic: b.topics[s.shape],
				group: s.group, member: fmt.Sprint("member-", i),
			}
		}
		m := &member{kafka: at(brokers[0]), troupe: at(brokers[1])}
		defer m.disconnect()
		s.members = append(s.members, m)
	}
	s.anchor, s.members = s.members[0], s.members[1:]
	s.send(s.anchor, request{partition: barrier, fetch: true}, 0)
	s.fetch(s.members[0], waitMax) // Kafka loads the share-partition during its first fetch
	for range 40 {
		if s.err == nil && s.start() < int64(len(s.records)) {
			s.step(pick(s.rng, s.members...))
		}
	}
	s.checkStart()
}

func (m *member) disconnect() {
	for _, s := range []*session{&m.kafka, &m.troupe} {
		s.close()
		s.epoch = 0
	}
}

// waitMax is how long a broker may take to deliver records that are known to be available.
const waitMax = 20 * time.Second

// send sends a request to both brokers.
func (s *sequence) send(m *member, r request, wait time.Duration) result {
	return s.compare(m, r, r, wait)
}

// compare sends a request to each broker, compares the results, and applies them to the records.
func (s *sequence) compare(m *member, forKafka, forTroupe request, wait time.Duration) result {
	if s.err != nil {
		return result{}
	}
	sent := time.Now()
	want := m.kafka.send(forKafka, wait)
	if len(want.acquired) > 0 {
		wait = waitMax
	}
	got := m.troupe.send(forTroupe, wait)
	if len(got.acquired) > 0 && len(want.acquired) == 0 && want.code == protocol.None {
		// Kafka unlocks a share-partition after it has responded, and a fetch that does not wait can find it locked.
		want = m.kafka.send(forKafka, waitMax)
	}
	s.check(m, forTroupe, want, got)
	if s.err != nil || forTroupe.partition != tested || want.code != protocol.None {
		return want
	}
	if len(forTroupe.acks) > 0 {
		s.counts["acknowledgement: "+want.ackCode.Name()]++
		m.overdue = false
		if want.ackCode == protocol.None {
			s.acknowledged(m, forTroupe.acks, sent)
		}
	}
	for _, a := range want.acquired {
		for offset := a.First; offset <= a.Last; offset++ {
			s.records[offset], s.end = state{holder: m, count: a.Count, locked: sent}, max(s.end, offset+1)
		}
		s.counts[map[bool]string{false: "acquired ranges", true: "last deliveries"}[a.Count == s.limit]]++
	}
	return want
}

func (s *sequence) check(m *member, r request, want, got result) {
	s.counts["requests"]++
	s.log = append(s.log, fmt.Sprintf("%s: partition %d: %v -> %v", m.kafka.member, r.partition, r, want))
	late := func(r state) bool { return r.holder != nil && time.Since(r.locked) >= s.lock }
	switch {
	case m.kafka.err != nil || m.troupe.err != nil:
		s.err = errors.Join(m.kafka.err, m.troupe.err)
	case slices.ContainsFunc(s.records, late):
		s.err = errLate
	case got.String() != want.String():
		s.err = fmt.Errorf("troupe's last response differs: %v", got)
	}
}

func (s *sequence) acknowledged(m *member, acks []protocol.Acknowledgement, sent time.Time) {
	for _, a := range acks {
		for offset := a.First; offset <= a.Last; offset++ {
			switch r, kind := &s.records[offset], a.Types[int(offset-a.First)%len(a.Types)]; {
			case r.holder != m: // it is below the start offset
			case kind == protocol.AckRenew:
				r.locked = sent
			case kind == protocol.AckRelease:
				s.release(r)
			default:
				r.holder, r.done = nil, true
			}
		}
	}
}

func (s *sequence) release(r *state) { r.holder, r.done = nil, r.count >= s.limit }

func (s *sequence) start() int64 {
	if i := slices.IndexFunc(s.records, func(r state) bool { return !r.done }); i >= 0 {
		return int64(i)
	}
	return int64(len(s.records))
}

func (s *sequence) held(m *member) (offsets []int64) {
	for offset, r := range s.records {
		if r.holder == m {
			offsets = append(offsets, int64(offset))
		}
	}
	return offsets
}

// checkStart finds the start offset by acknowledging: that succeeds below it, and fails at it. Kafka's
// DescribeShareGroupOffsets is one write behind.
func (s *sequence) checkStart() {
	start := s.start()
	for offset := max(0, start-1); offset <= start; offset++ {
		got := s.send(s.anchor, request{acks: []protocol.Acknowledgement{single(offset, protocol.AckAccept)}}, 0)
		if s.err == nil && (got.ackCode == protocol.None) != (offset < start) {
			s.err = fmt.Errorf("the start offset is not %d", start)
		}
	}
}

func single(offset int64, kind protocol.AckType) protocol.Acknowledgement {
	return protocol.Acknowledgement{First: offset, Last: offset, Types: []protocol.AckType{kind}}
}

// settle waits until the brokers have stored the release of a crashed member's records: a write for the barrier
// partition queues behind that.
func (s *sequence) settle() {
	s.crashed = true
	s.pause(20 * time.Millisecond * s.slow * s.slow)
	sent := time.Now()
	got := s.send(s.anchor, request{partition: barrier, fetch: true, records: 1, batchSize: 1, exact: true}, waitMax)
	for _, a := range got.acquired {
		acks := []protocol.Acknowledgement{single(a.First, protocol.AckAccept)}
		s.send(s.anchor, request{partition: barrier, acks: acks}, 0)
		if time.Since(sent) >= s.lock {
			s.err = errLate
		}
	}
}
