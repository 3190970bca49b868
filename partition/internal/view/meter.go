package view

import (
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Usage is the load on the replicas of a Table.
type Usage struct {
	Led    int   // online partitions
	Stored int64 // bytes
	// BytesIn and BytesOut were produced and consumed since the previous measurement.
	BytesIn, BytesOut int64
	// Busiest ranks the led partitions by those bytes, and Largest all replicas by size. Both omit zeros.
	Busiest, Largest []Ranked
	// Waiting counts the incoming replicas that are paused for lack of space, and Stalled the replicas that a full disk
	// keeps from following. Both omit replicas that are moving to another log directory.
	Waiting, Stalled int
}

// Ranked is the traffic or size of one partition.
type Ranked struct {
	Partition protocol.TopicPartition
	Bytes     int64
}

// meter keeps the Usage of a Table current by visiting only the replicas that changed.
type meter struct {
	changed atomic.Pointer[Traffic] // a lock-free stack, which is only ever taken whole

	// The rest belongs to Measure.
	replicas map[protocol.TopicPartition]measured // without zero values
	sizes    any                                  // a *ranking, hidden like the trees of Table
	led      int
	stored   int64
	short    [DiskFull + 1]int // replicas by shortage
}

// measured is what a replica contributes to the meter's totals.
type measured struct {
	size     int64
	led      int // 0 or 1
	shortage Shortage
}

// metering links a Traffic to the meter of its Table.
type metering struct {
	meter     *meter // nil outside a Table
	partition protocol.TopicPartition
	dirty     atomic.Bool // it is on the stack
	next      *Traffic
	in, out   int64 // the counters at the last measurement
}

// markChanged is called after a change, on any thread. It writes once per measurement and otherwise only reads.
func (t *Traffic) markChanged() {
	if t == nil || t.meter == nil || t.dirty.Load() || t.dirty.Swap(true) {
		return
	}
	for {
		t.next = t.meter.changed.Load()
		if t.meter.changed.CompareAndSwap(t.next, t) {
			return
		}
	}
}

// Measure returns the usage with rankings of the given lengths at most. Its work depends on the number of replicas
// that changed since the previous call. It may run on any thread, but calls must not overlap.
func (t *Table) Measure(busiest, largest int) (u Usage) {
	m, active := &t.meter, newRanking()
	for next := m.changed.Swap(nil); next != nil; {
		c := next
		next, c.next = c.next, nil
		c.dirty.Store(false) // before the reads, so that the next call sees a concurrent change
		in, out := c.BytesIn.Load()-c.in, c.BytesOut.Load()-c.out
		c.in, c.out = c.in+in, c.out+out
		u.BytesIn, u.BytesOut = u.BytesIn+in, u.BytesOut+out
		h := t.Get(c.partition)
		if m.update(c.partition, h).led > 0 && h.metered.Load() == c && in+out > 0 {
			active.Set(Ranked{c.partition, in + out})
			if active.Len() > busiest {
				active.PopMax()
			}
		}
	}
	u.Led, u.Stored = m.led, m.stored
	u.Busiest, u.Largest = topRanked(active, busiest), topRanked(m.sizes.(*ranking), largest)
	u.Waiting, u.Stalled = m.short[AwaitsRoom], m.short[DiskFull]
	return u
}

// update replaces the contribution of a partition. h is nil if the replica is gone.
func (m *meter) update(tp protocol.TopicPartition, h *Handle) (now measured) {
	if h != nil {
		v := h.View()
		now.size = v.Size()
		if v.Leader && v.Err == protocol.None {
			now.led = 1
		}
		if h.Future() == nil {
			now.shortage = h.internal.Shortage.Load()
		}
	}
	was := m.replicas[tp]
	m.short[was.shortage]--
	m.short[now.shortage]++
	m.led += now.led - was.led
	m.stored += now.size - was.size
	sizes := m.sizes.(*ranking)
	sizes.Delete(Ranked{tp, was.size})
	if now.size > 0 {
		sizes.Set(Ranked{tp, now.size})
	}
	delete(m.replicas, tp)
	if now != (measured{}) {
		m.replicas[tp] = now
	}
	return now
}

type ranking = btree.BTreeG[Ranked]

// newRanking returns a set in descending order of bytes.
func newRanking() *ranking {
	return btree.NewBTreeGOptions(func(a, b Ranked) bool {
		return a.Bytes > b.Bytes || a.Bytes == b.Bytes && a.Partition.Less(b.Partition)
	}, btree.Options{NoLocks: true})
}

func topRanked(all *ranking, n int) []Ranked {
	out := make([]Ranked, min(n, all.Len()))
	for i := range out {
		out[i], _ = all.GetAt(i)
	}
	return out
}
