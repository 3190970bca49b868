package dispatch

import (
	"container/heap"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// probation is how long a chain waits for the outcome of a retry whose handler has returned. Without the wait, a
// handler that passes its work on would get all retries at once. Without its limit, one that acknowledges only after
// several deliveries would never get them.
const probation = time.Second

// chain is the jobs that must be delivered in order.
type chain struct {
	partition *partition
	key       string
	jobs      int       // unfinished
	waiting   []*job    // by offset
	last      *Delivery // nil once it holds nothing up
	writing   *job      // whose dead letter or, with PerKey, transaction was last begun
	probing   bool      // a delivery has failed: see probation

	ready  bool          // in Machine.ready
	wakeAt time.Duration // positive while in Machine.sleeping
	index  int           // there
}

func (m *Machine) chainOf(s *source, key []byte) *chain {
	mode := m.config.Mode
	switch {
	case mode.Keyed() && key != nil:
		c := s.keys[string(key)]
		if c == nil {
			c = &chain{partition: s.partition, key: string(key)}
			s.keys[c.key] = c
		}
		return c
	case mode == Router || mode == OneActor && s.grant != nil:
		return &chain{partition: s.partition} // no order is promised
	}
	return s.ordered
}

func (m *Machine) enqueue(j *job) {
	c := j.chain
	i := len(c.waiting)
	for i > 0 && c.waiting[i-1].offset() > j.offset() {
		i--
	}
	c.waiting = slices.Insert(c.waiting, i, j)
	m.wake(c)
}

func (c *chain) remove(j *job) {
	if c.waiting[0] == j {
		c.waiting[0], c.waiting = nil, c.waiting[1:]
		return
	}
	i := slices.Index(c.waiting, j)
	c.waiting = slices.Delete(c.waiting, i, i+1)
}

// visit does the next step of a chain, if there is one.
func (m *Machine) visit(now time.Duration, c *chain) {
	if m.held(now, c) {
		return
	}
	c.last, c.writing = nil, nil
	if len(c.waiting) == 0 {
		if c.jobs == 0 && c.partition.keys[c.key] == c {
			delete(c.partition.keys, c.key)
		}
		return
	}
	j := c.waiting[0]
	s := j.source
	if j.offset() >= s.stopAt || m.paused.has(s.partition) {
		return
	}
	h := j.history()
	count := s.earlierDeliveries() + h.deliveries + 1
	allowed := m.pace.allowed(count > 1)
	switch {
	case h.isolated && len(j.records) > 1:
		m.isolate(j)
	case h.acknowledged:
		m.finish(j, protocol.AckAccept)
	case h.writingLetter: // begun under an earlier lease
	case now < h.retryAt:
		m.sleep(c, h.retryAt)
	case h.exhausted:
		m.giveUp(j, h)
	case h.deliveries > 0 && s.grant.releases(h.failedAlone):
		m.finish(j, protocol.AckRelease)
	case m.byOffset && !h.overtakes && s.grant == nil && j.prev != nil && j.prev.state == waiting:
	case now < allowed:
		m.sleep(c, allowed)
	case m.config.Mode.Routed() && m.running > 0 && errors.Is(h.cause, ErrAckTimeout):
		m.awaitIdle(c)
	default:
		c.probing = c.probing && count > 1
		m.deliver(now, j, count)
	}
}

// held reports whether a chain waits for its last delivery or write.
func (m *Machine) held(now time.Duration, c *chain) bool {
	d := c.last
	switch {
	case c.writing != nil && c.writing.state > delivered && c.writing.state < finished:
		return true
	case d == nil:
		return false
	case d.running:
		return true
	case d.job.state == waiting || d.job.state >= finished:
		return false
	case m.config.Mode == PerKey:
		return true
	case !c.probing:
		return false
	case d.suspect:
		return true
	case now < d.returnedAt+probation:
		m.sleep(c, d.returnedAt+probation)
		return true
	}
	c.probing = false
	return false
}

// awaitIdle gives a chain the next delivery, once none is running. Only then is a timeout the fault of its records.
func (m *Machine) awaitIdle(c *chain) {
	m.pace.limit, c.ready = 1, true
	m.ready = slices.Insert(m.ready, 0, c)
}

// DeliverByOffset keeps the keys of a router from overtaking each other. A routee that waits for its transaction would
// otherwise wait for an earlier record, which can only queue behind it.
func (m *Machine) DeliverByOffset() { m.byOffset = m.config.Mode == Router }

func (m *Machine) wakeNext(j *job) {
	if m.byOffset && j.next != nil {
		m.wake(j.next.chain)
	}
}

// wake makes Poll visit a chain.
func (m *Machine) wake(c *chain) {
	if c.wakeAt > 0 {
		heap.Remove(&m.sleeping, c.index)
	}
	if !c.ready {
		c.ready = true
		m.ready = append(m.ready, c)
	}
}

func (m *Machine) sleep(c *chain, until time.Duration) {
	c.wakeAt = until
	heap.Push(&m.sleeping, c)
}

func (m *Machine) wakeSleepers(now time.Duration) {
	for len(m.sleeping) > 0 && m.sleeping[0].wakeAt <= now {
		m.wake(m.sleeping[0])
	}
}

// sleepers implements heap.Interface.
type sleepers []*chain

func (h sleepers) Len() int           { return len(h) }
func (h sleepers) Less(i, j int) bool { return h[i].wakeAt < h[j].wakeAt }

func (h sleepers) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *sleepers) Push(x any) {
	c := x.(*chain)
	c.index = len(*h)
	*h = append(*h, c)
}

func (h *sleepers) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	c.wakeAt = 0
	return c
}
