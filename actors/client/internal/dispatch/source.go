package dispatch

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// partition is what outlasts the sources of a partition.
type partition struct {
	topic    string
	id       protocol.TopicPartition
	failures map[int64]*history // by offset; the credit bounds them
	ordered  *chain             // of all records or, with PerKey, of those without a key
	keys     map[string]*chain  // only while they have work
	producer actors.PID         // whose transactions commit the offsets; zero if none does
}

// Grant is what a share group says about the records of an acquisition.
type Grant struct {
	Deliveries, DeliveryLimit int
	DeadLetters               bool
}

// source is a lease or an acquisition.
type source struct {
	*partition
	lease protocol.Lease // of an acquisition, only Number is set
	grant *Grant         // nil for a lease

	first, last *job          // unfinished
	end         int64         // behind all records that were added
	ahead       Amount        // finished behind first; counted only in keyed modes
	deliveredTo int64         // behind the highest record that was delivered
	stopAt      int64         // nothing is delivered from this offset on
	releaseAt   time.Duration // the end of RevokeWait; 0 until the first Poll after Revoke
	overdue     bool          // it has passed
	reported    Progress
	transactions

	changed, revoking, closed bool
	seeking                   bool // it takes no records, and waits for the lease that replaces it
}

// Assign begins a lease at an offset.
func (m *Machine) Assign(lease protocol.Lease, offset int64) {
	s := m.open(lease)
	s.end, s.committed, s.reported = offset, offset, Progress{Lease: lease, Next: offset}
	maps.DeleteFunc(s.failures, func(at int64, _ *history) bool { return at < offset })
}

// Add takes records of a lease.
func (m *Machine) Add(d *protocol.Delivered) {
	if s := m.source(d.Number); s != nil && !s.seeking {
		m.cut(s, d.Records, d.Next)
	}
}

// Acquire takes records of a share group.
func (m *Machine) Acquire(lease protocol.Lease, records []protocol.Record, grant Grant) {
	s := m.open(lease)
	s.grant = &grant
	m.cut(s, records, records[len(records)-1].Offset+1)
}

func (m *Machine) open(lease protocol.Lease) *source {
	p := m.partitions[lease.Partition]
	if p == nil {
		p = &partition{topic: lease.Topic, id: lease.Partition}
		p.failures, p.keys, p.ordered = map[int64]*history{}, map[string]*chain{}, &chain{partition: p}
		m.partitions[p.id] = p
	}
	s := &source{partition: p, lease: lease, stopAt: math.MaxInt64}
	if m.draining {
		s.stopAt = 0
	}
	i, _ := m.find(lease.Number)
	m.sources = slices.Insert(m.sources, i, s)
	m.touch(s)
	return s
}

// cut makes jobs of records. next is the offset to commit when all of them are finished.
func (m *Machine) cut(s *source, records []protocol.Record, next int64) {
	s.end = next
	if m.merge(s, records) {
		return
	}
	for len(records) > 0 {
		n := min(len(records), m.config.BatchRecords)
		if s.earlierDeliveries() > 0 { // its history ended with its last acquisition
			n = 1
		} else if m.config.Mode.Keyed() {
			n = sameKey(records[:n])
		}
		j := &job{source: s, records: records[:n:n], end: next, chain: m.chainOf(s, records[0].Key)}
		if n < len(records) {
			j.end = records[n].Offset
		} else {
			j.records = records // with their capacity
		}
		records = records[n:]
		s.insert(j, s.last)
		m.enqueue(j)
	}
}

// merge adds records to the last job if that is new and has room. An acknowledgement brings as many records as it had,
// and the end of each fetch splits a job, so jobs would otherwise shrink until each has one record.
func (m *Machine) merge(s *source, records []protocol.Record) bool {
	j := s.last
	if j == nil || j.offset() < s.deliveredTo || len(s.failures) > 0 || m.config.Mode.Keyed() {
		return false
	}
	if j.state != waiting || j.end < s.acknowledgedTo || len(j.records)+len(records) > m.config.BatchRecords {
		return false
	}
	j.records, j.end = append(j.records, records...), s.end
	return true
}

// sameKey counts the leading records that have the key of the first.
func sameKey(records []protocol.Record) int {
	key := records[0].Key
	for i := range records {
		if !bytes.Equal(records[i].Key, key) || (records[i].Key == nil) != (key == nil) {
			return i
		}
	}
	return len(records)
}

// Revoke asks for a lease back. Progress has Release once the work that has begun is finished.
func (m *Machine) Revoke(number uint64) {
	if s := m.source(number); s != nil {
		s.revoking = true
		m.stop(s)
		if m.config.RevokeWait > 0 {
			m.revoking = append(m.revoking, s)
		}
	}
}

// Close ends a lease or an acquisition. lost says that it was not given back in good order.
func (m *Machine) Close(number uint64, lost bool) {
	i, found := m.find(number)
	if !found {
		return
	}
	s := m.sources[i]
	m.sources = slices.Delete(m.sources, i, i+1)
	s.closed = true
	m.dropJobs(s)
	if !lost {
		s.producer = actors.PID{}
	}
}

// CloseAll ends all sources.
func (m *Machine) CloseAll() {
	for len(m.sources) > 0 {
		m.Close(m.sources[0].lease.Number, true)
	}
}

// Leases returns the leases that are not being given back.
func (m *Machine) Leases() (out []protocol.Lease) {
	for _, s := range m.sources {
		if s.grant == nil && s.stopAt == math.MaxInt64 {
			out = append(out, s.lease)
		}
	}
	return out
}

// Discard forgets the records of a lease, before a seek. The failures stay, because a handler that seeks whenever it
// restarts would otherwise retry a poison record for ever.
func (m *Machine) Discard(number uint64) {
	s := m.source(number)
	s.seeking, s.end, s.ahead = true, s.reported.Next, Amount{}
	m.dropJobs(s)
	maps.DeleteFunc(s.failures, func(_ int64, h *history) bool { return h.acknowledged })
}

func (m *Machine) dropJobs(s *source) {
	for j := s.first; j != nil; j = j.next {
		if j.state == claimed {
			m.emit(Unblocked{j.claim.owner})
		}
		if s.grant != nil {
			j.forgetFailures()
		} else if j.state == delivered {
			j.delivery.orphaned = true
		}
		m.move(j, dropped)
	}
	s.first, s.last = nil, nil
}

func (m *Machine) find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(m.sources, number, func(s *source, number uint64) int {
		return cmp.Compare(s.lease.Number, number)
	})
}

func (m *Machine) source(number uint64) *source {
	if i, found := m.find(number); found {
		return m.sources[i]
	}
	return nil
}

// touch makes Poll report on a source.
func (m *Machine) touch(s *source) {
	if !s.changed {
		s.changed = true
		m.changed = append(m.changed, s)
	}
}
