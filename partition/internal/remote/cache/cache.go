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
	// chunksMax and pagesMax bound the entries, which have indexes in memory. queuedMax bounds those that wait.
	chunksMax, pagesMax, queuedMax = 8192, 512, 16384
	// windowFirst and windowMax are the numbers of chunks that are read ahead.
	windowFirst, windowMax = 2, 16
	// A reader that has passed scanDepth chunks is a scan. passedBytesMax bounds the chunks that scans leave behind.
	scanDepth, passedBytesMax = 8, 128 << 20
	// inUse is how long an entry counts as wanted after a reader has asked for it.
	inUse = 5 * time.Second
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
	// Bytes bounds the files, but one chunk always fits.
	Bytes int64
	// Limits returns the number of concurrent downloads and their bytes per second, on any goroutine.
	Limits func() (downloads int, rate int64)
}

// Cache may be used on any goroutine. Its methods read local files, so none is for an actor's turn.
type Cache struct {
	Config
	Problems           bucket.Problems
	Size, Hits, Misses atomic.Int64

	mu      sync.Mutex
	entries map[key]*entry
	queue   []*entry // to be downloaded, oldest first
	changed bool     // the actor has work, and has not been told
	uses    uint64
	// passed are the chunks that scans have read to their end, oldest first, and passedBytes is their size.
	passed      []*entry
	passedBytes int64
}

// New returns an empty cache.
func New(c Config) *Cache { return &Cache{Config: c, entries: map[key]*entry{}} }

type key struct {
	object   string
	position int32
	end      int64
	// Two restores can make different things of one object.
	from, aborted string
}

func keyOf(e tiering.Extent) key { return key{e.Object, e.Position, e.End, e.From, e.Aborted} }

// state is that of an entry: queued -> loading -> ready or failed. A failed entry can be queued again.
type state uint8

const (
	queued state = iota
	loading
	ready
	failed
)

// entry is a chunk or a page. What can change is guarded by Cache.mu.
type entry struct {
	partition protocol.TopicPartition
	topic     string
	extent    tiering.Extent

	state   state
	extents []tiering.Extent // of a page
	index   *index           // of a chunk
	file    string

	// err is that of the last download. It stays during the next.
	err      error
	failedAt time.Duration
	// missingIn is the catalog read that shows whether an object that was not found is still in use.
	missingIn int64
	// broken says that the store lacks the object or has it wrong, although a current head names it.
	broken bool

	use      uint64        // orders the entries by their last use
	usedAt   time.Duration // monotonic
	demanded bool          // a reader has asked for it, so it is no longer only read ahead
	finished bool          // the last reader has reached its end
	awaited  bool          // a reader has asked for it before it was ready
	reads    int
	window   int // chunks to read ahead of it; 0 once that is done
	depth    int // how many chunks its reader has passed before it; 0 once it is in Cache.passed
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

// request returns the entry of an extent if it is ready, and otherwise has it downloaded. window is 0 for a reader that
// needs it now. The caller holds the lock.
func (c *Cache) request(h *tiering.Head, e tiering.Extent, window int) (*entry, error) {
	if e.IsLost() {
		return nil, &bucket.Error{Kind: bucket.Lost, Reason: "the records are in neither tier"}
	}
	now, en := c.System.Clock().Mono(), c.entries[keyOf(e)]
	if en == nil {
		if len(c.queue) >= queuedMax {
			return nil, ErrPending
		}
		en = &entry{partition: h.Partition, topic: h.Topic, extent: e, window: max(window, windowFirst)}
		c.entries[keyOf(e)] = en
		c.queue = append(c.queue, en)
		c.changed = true
		if window == 0 && !e.IsPage() {
			c.Misses.Add(1)
		}
	} else if window == 0 && !en.demanded && !e.IsPage() {
		c.Hits.Add(1)
		c.changed = c.changed || en.state == queued
	}
	c.uses++
	en.use = c.uses
	en.usedAt = now
	en.demanded = en.demanded || window == 0
	if en.state == failed && window == 0 && now-en.failedAt >= retryAfter {
		en.state = queued
		c.queue = append(c.queue, en)
		c.changed = true
	}
	if en.state == ready {
		return en, nil
	}
	en.awaited = en.awaited || window == 0
	return nil, c.failure(h, en)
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

// extentAt returns the chunk's extent for an offset below the head's end. The caller holds the lock.
func (c *Cache) extentAt(h *tiering.Head, offset int64, window int) (tiering.Extent, error) {
	for extents := h.Extents; ; {
		i := tiering.Find(extents, offset)
		if i == len(extents) {
			return tiering.Extent{}, &bucket.Error{Kind: bucket.Lost, Reason: "the records are in neither tier"}
		}
		if !extents[i].IsPage() {
			return extents[i], nil
		}
		page, err := c.request(h, extents[i], window)
		if err != nil {
			return tiering.Extent{}, err
		}
		extents = page.extents
	}
}

// chunkAt returns the entry of the chunk with an offset. The caller holds the lock.
func (c *Cache) chunkAt(h *tiering.Head, offset int64) (*entry, error) {
	e, err := c.extentAt(h, offset, 0)
	if err != nil {
		return nil, err
	}
	return c.request(h, e, 0)
}

// noteRead counts a read of a chunk up to an offset, and reads ahead for a reader that is more than a single lookup.
func (c *Cache) noteRead(h *tiering.Head, en *entry, next, upTo int64) {
	c.lock()
	defer c.unlock()
	en.reads++
	finished := next >= min(en.index.recordsEnd, upTo)
	c.changed = c.changed || finished && len(c.queue) > 0 // there is room for those that wait
	en.finished = finished
	if en.window > 0 && (en.reads > 1 || finished || en.depth > 0) {
		c.readAhead(h, en, upTo)
	}
	if finished && en.depth >= scanDepth {
		en.depth = 0
		c.passed = append(c.passed, en)
		c.passedBytes += cost(en)
	}
}

// readAhead queues the chunks after one. The window grows only while the reader has to wait, so that a slow reader
// causes no burst of downloads.
func (c *Cache) readAhead(h *tiering.Head, en *entry, upTo int64) {
	window, offset := en.window, en.extent.End
	if en.awaited && en.depth > 0 {
		window = min(4*window, windowMax)
	}
	for n := 1; n <= window && offset < min(upTo, h.End); n++ {
		e, err := c.extentAt(h, offset, window)
		if err != nil {
			return // the next read tries again, when the page is here
		}
		_, _ = c.request(h, e, window) // only queues it
		if next := c.entries[keyOf(e)]; next != nil && next.window > 0 {
			next.window = max(next.window, window)
			next.depth = en.depth + n
		}
		offset = e.End
	}
	en.window = 0
}

// open opens the file of a chunk that was ready a moment ago.
func (c *Cache) open(en *entry) (env.File, error) {
	f, err := c.FS.Open(en.file, false)
	if errors.Is(err, fs.ErrNotExist) {
		c.discard(en)
		return nil, ErrPending
	}
	return f, err
}

// discard has the actor forget a chunk whose file is gone or unreadable.
func (c *Cache) discard(en *entry) { c.System.Send(c.PID, discarded{en}) }

type discarded struct{ *entry }
