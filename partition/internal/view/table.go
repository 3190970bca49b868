package view

import (
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/hold"
	"github.com/troupe-broker/troupe/partition/status"
)

// Table finds the handle of a partition hosted on this node, and tells of directories that are no partition's. Readers take no lock and may be
// on any goroutine; there is one writer at a time, the host. The tree is copy-on-write: a reader works on the tree it loaded.
type Table struct {
	// Both are a *topicTree. With that type, each importer would compile the tree again.
	published atomic.Value
	writing   any // the writer's own tree; what is published is always a copy that nobody changes
	hosted    atomic.Int64
	strays    atomic.Pointer[[]Stray] // nil until the first are known
	watch     func(*Handle)
	meter     meter

	internal TableInternals
}

// TableInternals are the fields of a Table that are not public API.
type TableInternals struct {
	SetAside       atomic.Pointer[[]SetAside] // written by the reviewer
	MetadataOffset atomic.Int64               // of the last change that the host has begun to carry out
	Holds          *hold.Holds                // nil if retention waits for nothing; set before the host starts
}

// OfTable returns the internal fields of t.
func OfTable(t *Table) *TableInternals { return &t.internal }

type topicTree = btree.BTreeG[topicEntry]

// topicEntry is a value, so that looking one up allocates nothing.
type topicEntry struct {
	topic protocol.TopicID
	*topicHandles
}

// topicHandles are the partitions of one topic, indexed by partition; a slot is nil where the partition is not hosted here.
// The slice never grows in place: a longer one replaces the whole value.
type topicHandles struct {
	slots []atomic.Pointer[Handle]
	// traffic is as long as slots, and stays when a partition leaves: a sum that fell would look like a counter that began anew.
	traffic []atomic.Pointer[Traffic]
	live    int // slots in use; only the writer looks
}

func newTopicHandles(size int) *topicHandles {
	return &topicHandles{slots: make([]atomic.Pointer[Handle], size), traffic: make([]atomic.Pointer[Traffic], size)}
}

func lessTopic(a, b topicEntry) bool { return string(a.topic[:]) < string(b.topic[:]) }

// NewTable is a table without partitions.
func NewTable() *Table {
	t := &Table{writing: btree.NewBTreeGOptions(lessTopic, btree.Options{NoLocks: true})}
	t.meter.replicas, t.meter.sizes = map[protocol.TopicPartition]measured{}, newRanking()
	t.publish()
	return t
}

// Watch has f hear of every handle that is put, and of every View that one publishes from then on: so a simulator looks at what changed, and not
// at all partitions after every message. It is called before the first Put; f is called on any thread and must not block.
func (t *Table) Watch(f func(*Handle)) { t.watch = f }

func (t *Table) publish() { t.published.Store(t.writing.(*topicTree).Copy()) }

// Get returns the handle of tp, or nil if it is not hosted here.
func (t *Table) Get(tp protocol.TopicPartition) *Handle {
	topic, ok := t.published.Load().(*topicTree).Get(topicEntry{topic: tp.Topic})
	if !ok || tp.Partition < 0 || int(tp.Partition) >= len(topic.slots) {
		return nil
	}
	return topic.slots[tp.Partition].Load()
}

// Each calls f for every handle in the order of protocol.TopicPartition.Less, until f returns false.
func (t *Table) Each(f func(*Handle) bool) {
	t.published.Load().(*topicTree).Scan(func(topic topicEntry) bool {
		for i := range topic.slots {
			if h := topic.slots[i].Load(); h != nil && !f(h) {
				return false
			}
		}
		return true
	})
}

// EachTraffic calls f for the partitions of a topic here, and for those that have left while others stayed.
func (t *Table) EachTraffic(id protocol.TopicID, f func(*Traffic)) {
	topic, ok := t.published.Load().(*topicTree).Get(topicEntry{topic: id})
	if !ok {
		return
	}
	for i := range topic.traffic {
		if one := topic.traffic[i].Load(); one != nil {
			f(one)
		}
	}
}

// Len is the number of partitions hosted here.
func (t *Table) Len() int { return int(t.hosted.Load()) }

// Strays are the directories that belong to no topic, known soon after the start. The caller must not change the slice.
func (t *Table) Strays() []Stray {
	if s := t.strays.Load(); s != nil {
		return *s
	}
	return nil
}

// SetStrays replaces the strays, and owns the slice from now on. Host only.
func (t *Table) SetStrays(strays []Stray) { t.strays.Store(&strays) }

// Put adds handles, replacing those of the same partition, in one change: 10,000 at once cost milliseconds. Host only.
func (t *Table) Put(handles ...*Handle) {
	all := handles
	for len(handles) > 0 {
		n := 1
		for n < len(handles) && handles[n].Partition.Topic == handles[0].Partition.Topic {
			n++
		}
		t.putTopic(handles[:n])
		handles = handles[n:]
	}
	t.publish()
	for _, h := range all {
		h.traffic.markChanged() // only now can Measure find the handle
	}
}

// putTopic puts handles of one topic. Readers of a tree published earlier may see slots change: the slice is shared with them.
func (t *Table) putTopic(handles []*Handle) {
	id := handles[0].Partition.Topic
	size := 0
	for _, h := range handles {
		size = max(size, int(h.Partition.Partition)+1)
	}
	topic, ok := t.writing.(*topicTree).Get(topicEntry{topic: id})
	if !ok {
		topic = topicEntry{id, newTopicHandles(size)}
		t.writing.(*topicTree).Set(topic)
	} else if size > len(topic.slots) {
		topic = topicEntry{id, topic.grow(max(size, 2*len(topic.slots)))}
		t.writing.(*topicTree).Set(topic)
	}
	for _, h := range handles {
		if before := &topic.traffic[h.Partition.Partition]; !before.CompareAndSwap(nil, h.traffic) {
			h.traffic = before.Load()
		} else {
			h.traffic.meter, h.traffic.partition = &t.meter, h.Partition
		}
		h.metered.Store(h.traffic)
		if topic.slots[h.Partition.Partition].Swap(h) == nil {
			topic.live++
			t.hosted.Add(1)
		}
		if t.watch != nil {
			h.watch = t.watch
			h.watch(h)
		}
	}
}

func (t *topicHandles) grow(size int) *topicHandles {
	grown := newTopicHandles(size)
	grown.live = t.live
	for i := range t.slots {
		grown.slots[i].Store(t.slots[i].Load())
		grown.traffic[i].Store(t.traffic[i].Load())
	}
	return grown
}

// Remove takes partitions out, in one change. Host only.
func (t *Table) Remove(partitions ...protocol.TopicPartition) {
	for _, tp := range partitions {
		topic, ok := t.writing.(*topicTree).Get(topicEntry{topic: tp.Topic})
		if !ok || tp.Partition < 0 || int(tp.Partition) >= len(topic.slots) {
			continue
		}
		if topic.slots[tp.Partition].Swap(nil) == nil {
			continue
		}
		topic.traffic[tp.Partition].Load().markChanged()
		t.hosted.Add(-1)
		if topic.live--; topic.live == 0 {
			t.writing.(*topicTree).Delete(topic)
		}
	}
	t.publish()
}

// Stray is the directory of a partition whose topic the metadata neither has nor deleted, as far as it remembers. It comes from elsewhere, and
// stays until an operator has the topic deleted by its id.
type Stray = status.Stray

// SetAside is a copy of records that have left a replica, and that the partition is not known to have.
type SetAside = status.SetAside

// SetAside returns the copies as of the last review, for metrics. The caller must not change the slice.
func (t *Table) SetAside() []SetAside {
	if s := t.internal.SetAside.Load(); s != nil {
		return *s
	}
	return nil
}
