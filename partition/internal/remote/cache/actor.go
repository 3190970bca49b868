package cache

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// lookEvery is how long a reader waits at most before it looks at its partition again, which may have a new head.
	lookEvery = 100 * time.Millisecond
	// forgetEvery is the interval at which readers and entries expire.
	forgetEvery = time.Second
	// waitersMax bounds the readers that wait. Further ones poll.
	waitersMax = 100_000
	// problemKept is how long a failed request is reported if no other follows.
	problemKept = 30 * time.Second

	taskDownload, taskCache = "download", "cache"
)

// Await is an AwaitRecords for an offset below the local log. Head may be nil.
type Await struct {
	*protocol.AwaitRecords
	Head *tiering.Head
	UpTo int64

	awaited *entry // nil if it is not known
}

type (
	look     struct{}
	quotaDue struct{}
	expiry   struct{}
)

// downloader fills and empties the cache.
type downloader struct {
	*Cache
	*bucket.Problems
	ctx   *actors.Context
	store bucket.Client
	disk

	emptied  bool     // the files of an earlier process are gone
	lists    []*entry // ready
	waiters  []*Await
	finished bool // a download has, in this turn
	failedAt time.Duration
	broken   []*entry // reported
	// The timers that are set.
	looking, throttled, expiring bool
}

// Spec returns that of the cache's actor. The name must be that of Config.PID.
func (c *Cache) Spec(name string) actors.Spec {
	return actors.Spec{Name: name, New: func() actors.Actor { return &downloader{Cache: c, Problems: &c.Problems} }}
}

// Receive implements actors.Actor.
func (d *downloader) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		d.ctx = ctx
		d.store = bucket.NewClient(ctx, d.Bucket)
		d.store.Offload(func() error { return d.FS.RemoveAll(DirName) }, func(err error) {
			d.emptied = true
			if err != nil {
				ctx.Logger().Warn("cannot empty the remote cache", "error", err)
			}
		})
	case *bucket.Step:
		m.Run()
	case *Await:
		if len(d.waiters) < waitersMax && d.pending(m) {
			d.waiters = append(d.waiters, m)
		} else {
			d.release(m)
		}
	case discarded:
		d.lock()
		if m.state == ready {
			d.evict(m.entry)
		}
		d.unlock()
	case look:
		d.looking = false
		for _, w := range d.waiters {
			d.release(w)
		}
		d.waiters = nil
	case quotaDue:
		d.throttled = false
	case expiry:
		d.expiring = false
		d.forget()
	}
}

// EndTurn releases the readers that can go on, and begins downloads.
func (d *downloader) EndTurn(*actors.Context) {
	if d.finished {
		d.finished = false
		d.releaseReady()
	}
	limits := d.limits()
	d.lock()
	d.schedule.limits = limits
	p := d.plan()
	spills := d.relieve(p.needsMemory)
	d.Size.Store(d.schedule.size)
	busy := d.schedule.queued > 0 || len(d.waiters) > 0
	used := len(d.readers) > 0 || len(d.inMemory) > 0
	d.unlock()
	d.removeFiles()
	for _, en := range spills {
		d.spill(en)
	}
	for _, en := range p.begin {
		d.download(en)
	}
	d.reportBroken()
	if busy {
		d.setTimer(&d.looking, lookEvery, look{})
	}
	if p.wait > 0 {
		d.setTimer(&d.throttled, min(p.wait, lookEvery), quotaDue{})
	}
	if used || len(d.broken) > 0 || len(d.List()) > 0 {
		d.setTimer(&d.expiring, forgetEvery, expiry{})
	}
}

func (d *downloader) setTimer(set *bool, after time.Duration, msg any) {
	if !*set {
		*set = true
		d.ctx.After(after, msg)
	}
}

func (d *downloader) limits() limits {
	l := limits{sizeMax: d.Bytes, memoryMax: memoryBytesMax}
	l.downloadsMax, l.rate = d.Limits()
	if d.MemoryLimit > 0 {
		l.memoryMax = min(l.memoryMax, d.MemoryLimit/memoryDivisor)
	}
	if d.diskFailed {
		l.sizeMax = min(l.sizeMax, l.memoryMax/4*3)
	}
	return l
}

// plan carries out the evictions of the schedule's next plan. The caller holds the lock.
func (d *downloader) plan() plan {
	if !d.emptied {
		return plan{}
	}
	d.evictPassed()
	p := d.schedule.plan(d.ctx.Mono())
	for _, en := range p.evict {
		d.drop(en)
	}
	return p
}

func (d *downloader) pending(w *Await) bool {
	if w.Head == nil {
		return true
	}
	d.lock()
	defer d.unlock()
	q := Query{Offset: max(w.Offset, w.Head.Start), UpTo: w.UpTo, Records: true}
	var err error
	w.awaited, _, err = access{Cache: d.Cache, head: w.Head}.find(q)
	// If nothing is queued for it, a page has just arrived, or else its queue may be full.
	return errors.Is(err, ErrPending) && (w.awaited != nil || d.schedule.queued >= queuedEachMax)
}

// releaseReady releases the readers whose download has ended. After a page, they request its chunk themselves.
func (d *downloader) releaseReady() {
	var released []*Await
	d.lock()
	d.waiters = slices.DeleteFunc(d.waiters, func(w *Await) bool {
		ended := w.awaited != nil && w.awaited.state > loading
		if ended {
			released = append(released, w)
		}
		return ended
	})
	d.unlock()
	for _, w := range released {
		d.release(w)
	}
}

func (d *downloader) release(w *Await) {
	d.ctx.Send(w.ReplyTo, &protocol.RecordsReady{Answer: protocol.Answer{ID: w.ID}})
}

func (d *downloader) download(en *entry) {
	e := en.extent
	if e.IsPage() {
		d.store.Page(en.partition, e, func(extents []tiering.Extent, err error) {
			d.finish(en, err, func() {
				en.extents = extents
				d.addList(en)
			})
		})
		return
	}
	d.lock()
	fast := en.window > windowFirst
	d.unlock()
	var x *index
	memory := buffer.Get(int(e.Size), nil) // not reused after an error, because the request may still write to it
	data := memory.Bytes()[:e.Size]
	read := func(done func(error)) { d.store.ReadAt(e.Key(en.partition), int64(e.Position), data, done) }
	check := func(done func(error)) {
		d.store.Offload(func() (err error) {
			if x, err = en.decode(data, fast); err != nil {
				return fmt.Errorf("%s: %w", e.Key(en.partition), err)
			}
			return nil
		}, done)
	}
	bucket.Steps(func(err error) {
		if en.parent != nil && bucket.IsDamage(err) {
			d.unsplit(en)
			return
		}
		d.Bucket.Suspects.Note(en.partition, e, err)
		d.finish(en, err, func() {
			en.index = x
			en.memory = memory
			d.inMemory = append(d.inMemory, en)
		})
	}, read, check)
}

// finish takes the result of a download.
func (d *downloader) finish(en *entry, err error, fill func()) {
	kind, missingIn := bucket.KindOf(err), int64(0)
	if kind == bucket.Missing {
		missingIn = d.Catalog.Refresh(d.System)
	}
	d.finished = true
	d.lock()
	d.schedule.finish(d.ctx.Mono(), en, err == nil)
	if err == nil {
		fill()
		en.err = nil
		en.broken = false
	} else {
		if !errors.Is(en.err, fs.ErrNotExist) {
			en.missingIn = missingIn
		}
		en.err = err
		en.failedAt = d.ctx.Mono()
		en.broken = kind == bucket.Corrupt || kind == bucket.Missing && en.broken
	}
	d.unlock()
	switch {
	case err != nil && (kind == bucket.Corrupt || kind == bucket.Missing):
		if !slices.Contains(d.broken, en) {
			d.broken = append(d.broken, en)
		}
	case err != nil:
		d.failedAt = d.ctx.Mono()
		fallthrough
	default:
		d.Report(d.ctx, taskDownload, err)
	}
}

// reportBroken keeps a problem for each partition with an object that is missing or corrupt, until that object has
// been downloaded or is no longer needed.
func (d *downloader) reportBroken() {
	if len(d.broken) == 0 {
		return
	}
	catalog, found := d.Catalog.State().Catalog, map[protocol.TopicPartition]error{}
	was := slices.Clone(d.broken)
	d.lock()
	d.broken = slices.DeleteFunc(d.broken, func(en *entry) bool {
		h := catalog.Head(en.partition)
		obsolete := en.state == ready || h == nil || h.Deleted || h.Start >= en.extent.End ||
			d.entries[keyOf(en.extent)] != en || d.Bucket.Suspects.Cleared(en.partition, en.extent)
		if !obsolete && en.broken && found[en.partition] == nil {
			found[en.partition] = fmt.Errorf("offsets %d to %d cannot be read: %w",
				en.extent.Base, en.extent.End-1, en.err)
		}
		return obsolete
	})
	d.unlock()
	for _, en := range was {
		d.ReportPartition(d.ctx, taskDownload, en.partition, en.topic, found[en.partition])
	}
}

// forget drops the readers that have left, and the requests and failures that no reader cares about any more.
func (d *downloader) forget() {
	now := d.ctx.Mono()
	if now-d.failedAt >= problemKept {
		d.Report(d.ctx, taskDownload, nil)
	}
	if now-d.diskFailedAt >= problemKept {
		d.Report(d.ctx, taskCache, nil)
	}
	d.lock()
	defer d.unlock()
	for _, r := range d.schedule.expire(now) {
		delete(d.readers, r.id)
	}
	for k, en := range d.entries {
		unused := now - en.usedAt
		if !en.broken && (en.state == failed && unused >= inUse || en.state == queued && unused >= readerKept) {
			delete(d.entries, k)
		}
	}
	if len(d.readers) == 0 {
		d.trimLists(listsIdleMax)
		d.searched = map[searchKey]Stamped{}
		d.gaps = map[gapKey]gap{}
	}
}
