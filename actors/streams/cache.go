package streams

import (
	"cmp"
	"slices"
)

// cache holds the updates of a table until the next Flush, and keeps one per key: its first old value and its last new
// one. The store itself is always current. Its pending bytes bound the cache, since a commit follows when they are
// many. Source: CachingKeyValueStore.
type cache[K, V any] struct {
	task    *Task
	key     Serde[K]
	next    receiver[K, change[V]]
	index   map[string]int
	updates []cachedUpdate[K, V]
	count   int // of all updates
	scratch []byte
}

type cachedUpdate[K, V any] struct {
	record Record[K, change[V]]
	number int    // of the key's last update
	in     *Input // that caused it, if an error handler may want it
}

type flusher interface {
	flush()
	size() int
}

// cached returns next, behind a cache if the store is configured to have one.
func cached[K, V any](t *Task, store string, key Serde[K], next receiver[K, change[V]]) receiver[K, change[V]] {
	if !t.Part.StoreConfig(store).Cache {
		return next
	}
	c := &cache[K, V]{task: t, key: key, next: next, index: map[string]int{}}
	t.caches = append(t.caches, c)
	return c.put
}

func (c *cache[K, V]) put(r Record[K, change[V]]) {
	var err error
	c.scratch, err = c.key.Append(c.scratch[:0], r.Key)
	c.task.reject(err)
	c.count++
	u := cachedUpdate[K, V]{record: r, number: c.count}
	if c.task.hasHandlers() {
		u.in = new(*c.task.in)
	}
	if i, ok := c.index[string(c.scratch)]; ok {
		first := &c.updates[i].record.Value
		u.record.Value.old, u.record.Value.had = first.old, first.had
		c.updates[i] = u
		return
	}
	c.index[string(c.scratch)] = len(c.updates)
	c.updates = append(c.updates, u)
}

func (c *cache[K, V]) size() int { return len(c.updates) }

// flush emits in the order of the last updates, so that a window's result precedes the record that closes it.
func (c *cache[K, V]) flush() {
	slices.SortFunc(c.updates, func(a, b cachedUpdate[K, V]) int { return cmp.Compare(a.number, b.number) })
	for _, u := range c.updates {
		c.task.timestamp = u.record.Timestamp
		switch {
		case !u.record.Value.has && !u.record.Value.had:
		case u.in != nil:
			c.task.causedBy(u.in, func() { c.next(u.record) })
		default:
			c.next(u.record)
		}
	}
	clear(c.index)
	clear(c.updates)
	c.updates = c.updates[:0]
}

// Cached reports whether caches hold updates. Flush must then be called before the task commits.
func (t *Task) Cached() bool {
	return slices.ContainsFunc(t.caches, func(c flusher) bool { return c.size() > 0 })
}

// Flush emits the updates that caches hold. It may change stores. See Step for the results.
func (t *Task) Flush(now int64) (out []Output, err error) {
	t.begin(now, &Input{Offset: -1, Timestamp: now})
	defer t.rescue(&err)
	for _, c := range slices.Backward(t.caches) { // nodes are started children first
		c.flush()
	}
	return t.out, nil
}
