package cache

import (
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// DirName is the cache's folder in a log directory.
	DirName = "remote-cache"
	// windowFirst and windowMax are the numbers of chunks that are read ahead.
	windowFirst, windowMax = 2, 16
	// A reader that has passed scanBytes of a partition is a scan, whose chunks are not kept.
	scanBytes = 16 << 20
	// retryAfter is how long a failed download is not repeated.
	retryAfter = time.Second
)

// ErrPending says that a download is under way.
var ErrPending = errors.New("the records are being downloaded")

// Config is what the cache needs of its node.
type Config struct {
	PID     actors.PID // of the actor
	System  *actors.System
	FS      env.FS // of a log directory
	Bucket  *bucket.Bucket
	Catalog *catalog.Handle
	// Bytes bounds the chunks, in files or in memory, but one always fits.
	Bytes int64
	// MemoryLimit is that of the process in bytes, if it is positive.
	MemoryLimit int64
	// Limits returns the number of concurrent downloads and their bytes per second, on any goroutine.
	Limits func() (downloads int, rate int64)
}

// Cache may be used on any goroutine. Its methods read local files, so none is for an actor's turn.
type Cache struct {
	Config
	Problems           bucket.Problems
	Size, Hits, Misses atomic.Int64

	mu       sync.Mutex
	entries  map[key]*entry
	readers  map[readerID]*reader
	searched map[searchKey]Stamped
	gaps     map[gapKey]gap
	schedule schedule
	passed   []*entry // by scans, and not yet evicted
	changed  bool     // the actor has work, and has not been told
}

// New returns an empty cache.
func New(c Config) *Cache {
	return &Cache{
		Config: c, entries: map[key]*entry{}, readers: map[readerID]*reader{},
		searched: map[searchKey]Stamped{}, gaps: map[gapKey]gap{},
	}
}

// readerID has a topic only if it has no name. A client's timestamp lookups do not wait behind its fetches.
type readerID struct {
	name, topic string
	lookups     bool
}

// reader finds or adds one. The caller holds the lock.
func (c *Cache) reader(h *tiering.Head, id readerID) *reader {
	if id.name == "" {
		id.topic = h.Topic
	}
	r := c.readers[id]
	if r == nil {
		r = &reader{id: id}
		c.readers[id] = r
		c.schedule.readers = append(c.schedule.readers, r)
		c.changed = true
	}
	r.see(c.System.Clock().Mono())
	return r
}

type key struct {
	object   string
	position int32
	end      int64
	// Two restores can make different things of one object.
	from, aborted string
}

func keyOf(e tiering.Extent) key { return key{e.Object, e.Position, e.End, e.From, e.Aborted} }

// state is that of an entry: queued -> loading -> ready -> evicted, or loading -> failed -> queued.
type state uint8

const (
	queued state = iota
	loading
	ready
	failed
	evicted
)

// entry is a chunk, a piece of one, or a list: a page or a split chunk. What can change is guarded by Cache.mu.
type entry struct {
	partition protocol.TopicPartition
	topic     string
	extent    tiering.Extent
	parent    *entry // of a piece: the split chunk

	state   state
	extents []tiering.Extent // of a list
	index   *index           // of a chunk
	content

	// err is that of the last download. It stays during the next.
	err      error
	failedAt time.Duration
	// missingIn is the catalog read that shows whether an object that was not found is still in use.
	missingIn int64
	// broken says that the store lacks the object or has it wrong, although a current head names it.
	broken bool

	claim
	pin             pin
	loader          *reader       // while it is loading
	resident        bool          // it counts in schedule.memory
	usedAt, readyAt time.Duration // monotonic

	demanded  bool // a reader has asked for it, so it is no longer only read ahead
	awaited   bool // a reader has asked for it before it was ready
	shared    bool // several readers have wanted it at once
	revisited bool // see Reader.Revisits
	reads     int
	window    int   // chunks to read ahead of it; 0 once that is done
	depth     int64 // how many bytes its reader has passed before it; 0 once it is in Cache.passed
}

// wake tells the actor that the queue has changed.
type wake struct{}

func (c *Cache) lock() { c.mu.Lock() }

func (c *Cache) unlock() {
	changed := c.changed
	c.changed = false
	c.mu.Unlock()
	if changed {
		c.System.Send(c.PID, wake{})
	}
}

// access is a reader's way through the extents of a head. Its methods need the lock.
type access struct {
	*Cache
	head *tiering.Head
	by   *reader // nil only looks at what is there
	// window is that of read-ahead, or 0 for a reader that needs the entry now.
	window int
}

// request returns the entry of an extent in a list, which is nil for the head. Unless the entry is ready, it is
// downloaded, and there is an error. The entry may then be nil.
func (a access) request(list *entry, e tiering.Extent) (*entry, error) {
	if e.IsLost() {
		return nil, &bucket.Error{Kind: bucket.Lost, Reason: "the records are in neither tier"}
	}
	en := a.entries[keyOf(e)]
	switch {
	case a.by == nil:
	case en == nil:
		en = a.add(list, e)
	default:
		a.renew(en)
	}
	switch {
	case en == nil:
		return nil, ErrPending
	case en.state == ready:
		return en, nil
	}
	en.awaited = en.awaited || a.window == 0
	return en, a.failure(a.head, en)
}

// add queues a new entry. It returns nil if the reader's queue is full.
func (a access) add(list *entry, e tiering.Extent) *entry {
	en := &entry{partition: a.head.Partition, topic: a.head.Topic, extent: e, window: max(a.window, windowFirst)}
	if list != nil && !list.extent.IsPage() {
		en.parent = list
	}
	a.want(en)
	if _, ok := a.by.queued[en]; !ok {
		return nil
	}
	a.entries[keyOf(e)] = en
	if a.window == 0 && !e.IsPage() {
		a.Misses.Add(1)
	}
	return en
}

func (a access) renew(en *entry) {
	if a.window == 0 && !en.demanded && !en.extent.IsPage() {
		a.Hits.Add(1)
	}
	if a.window == 0 && en.state == failed && a.by.seenAt-en.failedAt >= retryAfter {
		en.state = queued
	}
	en.shared = en.shared || !en.isIdle() && en.owner != a.by
	a.want(en)
}

func (a access) want(en *entry) {
	if a.schedule.want(a.by.seenAt, a.by, en, a.window == 0) {
		a.changed = true
	}
}

// failure is the error for an entry that is not ready.
func (c *Cache) failure(h *tiering.Head, en *entry) error {
	if en.err == nil {
		return ErrPending
	}
	if errors.Is(en.err, fs.ErrNotExist) {
		// Retention or compaction may have deleted it after the reader's head was read.
		s := c.Catalog.State()
		switch {
		case s.Attempted >= en.missingIn && s.Read < en.missingIn:
			return &bucket.Error{Kind: bucket.Unavailable, Reason: "the catalog cannot be read"}
		case s.Read < en.missingIn || s.Catalog.Head(h.Partition) != h:
			return ErrPending
		}
		c.changed = c.changed || !en.broken
		en.broken = true
	}
	return en.err
}

// chunkAt requests the chunk or piece with an offset. With an error, the entry is nil or the one that is not ready.
func (a access) chunkAt(offset int64) (en *entry, err error) {
	for extents := a.head.Extents; ; extents = en.extents {
		i := tiering.Find(extents, offset)
		if i == len(extents) {
			return nil, &bucket.Error{Kind: bucket.Lost, Reason: "the records are in neither tier"}
		}
		en, err = a.request(en, extents[i])
		if err != nil || !en.isList() {
			return en, err
		}
	}
}

func (en *entry) isList() bool { return en.extent.IsPage() || en.extents != nil }

// readAhead queues the chunks after one. The window grows only while the reader has to wait, so that a slow reader
// causes no burst of downloads.
func (a access) readAhead(en *entry, upTo int64) {
	a.window = en.window
	if en.awaited && en.depth > 0 {
		a.window = min(4*a.window, windowMax)
	}
	last, depth := en, en.depth
	for n := 0; n < a.window && last.extent.End < min(upTo, a.head.End); n++ {
		next, _ := a.chunkAt(last.extent.End) // only queues it
		if next == nil || next.isList() {
			return // the next read tries again, when the page is here
		}
		depth += cost(last)
		if next.window > 0 {
			next.window = max(next.window, a.window)
			next.depth = depth
		}
		last = next
	}
	en.window = 0
}

// discard has the actor forget a chunk whose file is gone or unreadable.
func (c *Cache) discard(en *entry) { c.System.Send(c.PID, discarded{en}) }

type discarded struct{ *entry }
