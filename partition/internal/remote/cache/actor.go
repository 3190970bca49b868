package cache

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// lookEvery is how long a reader waits at most before it looks at its partition again, which may have a new head.
	lookEvery = 100 * time.Millisecond
	// waitersMax bounds the readers that wait. Further ones poll.
	waitersMax = 100_000
	// problemKept is how long a failed request is reported if no other follows.
	problemKept = 30 * time.Second

	taskDownload = "download"
)

// Await is an AwaitRecords for an offset below the local log. Head may be nil.
type Await struct {
	*protocol.AwaitRecords
	Head *tiering.Head
	UpTo int64
}

type look struct{}

// downloader fills and empties the cache.
type downloader struct {
	*Cache
	*bucket.Problems
	ctx   *actors.Context
	store bucket.Client
	quota bucket.Quota

	emptied       bool // the files of an earlier process are gone
	downloads     int  // in flight
	chunks, pages int  // loading or ready
	files         uint64
	waiters       []*Await
	finished      bool // a download has, in this turn
	lookAt        time.Duration
	failedAt      time.Duration
	broken        []*entry // reported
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
		if d.entries[keyOf(m.extent)] == m.entry && m.state == ready {
			d.evict(m.entry)
		}
		d.unlock()
	case look:
		d.lookAt = 0
		for _, w := range d.waiters {
			d.release(w)
		}
		d.waiters = nil
		d.forget()
	}
}

// EndTurn releases the readers that can go on, and begins downloads.
func (d *downloader) EndTurn(ctx *actors.Context) {
	if d.finished {
		d.finished = false
		d.waiters = slices.DeleteFunc(d.waiters, func(w *Await) bool {
			pending := d.pending(w)
			if !pending {
				d.release(w)
			}
			return !pending
		})
	}
	d.lock()
	var begun []*entry
	if d.emptied {
		begun = d.admit(ctx.Mono())
	}
	waiting := len(d.queue) > 0 || len(d.broken) > 0
	d.unlock()
	for _, en := range begun {
		d.download(en)
	}
	d.reportBroken()
	if d.lookAt == 0 && (waiting || len(d.waiters) > 0 || len(d.List()) > 0) {
		d.lookAt = ctx.Mono() + lookEvery
		ctx.After(lookEvery, look{})
	}
}

func (d *downloader) pending(w *Await) bool {
	if w.Head == nil {
		return true
	}
	_, _, err := d.find(w.Head, Query{Offset: max(w.Offset, w.Head.Start), UpTo: w.UpTo, Records: true})
	return errors.Is(err, ErrPending)
}

func (d *downloader) release(w *Await) {
	d.ctx.Send(w.ReplyTo, &protocol.RecordsReady{Answer: protocol.Answer{ID: w.ID}})
}

func (d *downloader) download(en *entry) {
	_, rate := d.Limits()
	d.files++
	file := DirName + "/" + strconv.FormatUint(d.files, 10)
	d.store.After(d.quota.Reserve(d.ctx.Mono(), int64(en.extent.Size), rate), func() {
		if en.extent.IsPage() {
			d.store.Page(en.partition, en.extent, func(extents []tiering.Extent, err error) {
				d.finish(en, err, func() { en.extents = extents })
			})
			return
		}
		var x *index
		d.store.Chunk(en.partition, en.extent, func(c tiering.Chunk) error {
			x = newIndex(c)
			return d.write(file, c.Batches)
		}, func(err error) { d.finish(en, err, func() { en.index, en.file = x, file }) })
	})
}

// errLocal marks a failure of the cache's own disk.
type errLocal struct{ error }

// write runs outside the actor. Its error wraps nothing, because it says nothing about the store.
func (d *downloader) write(name string, data []byte) error {
	f, err := d.FS.Create(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.FS.Mkdir(DirName); err == nil || errors.Is(err, fs.ErrExist) {
			f, err = d.FS.Create(name)
		}
	}
	if err == nil {
		_, err = f.WriteAt(data, 0)
		if err = errors.Join(err, f.Close()); err != nil {
			_ = d.FS.Remove(name) // else the next start does it
		}
	}
	if err != nil {
		return errLocal{fmt.Errorf("writing to the remote cache: %v", err)}
	}
	return nil
}

// finish takes the result of a download.
func (d *downloader) finish(en *entry, err error, fill func()) {
	kind, missingIn := bucket.KindOf(err), int64(0)
	if kind == bucket.Missing {
		missingIn = d.Catalog.Refresh(d.System)
	}
	d.downloads -= 1
	d.finished = true
	d.lock()
	if err == nil {
		fill()
		en.state = ready
		en.err = nil
		en.broken = false
	} else {
		d.account(en, -1)
		if !errors.Is(en.err, fs.ErrNotExist) {
			en.missingIn = missingIn
		}
		en.state = failed
		en.err = err
		en.failedAt = d.ctx.Mono()
		en.broken = kind == bucket.Corrupt || kind == bucket.Missing && en.broken
		if errors.As(err, &errLocal{}) { // the disk may be full
			d.evictAll()
		}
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

// forget drops the failures that no reader cares about any more.
func (d *downloader) forget() {
	now := d.ctx.Mono()
	if now-d.failedAt >= problemKept {
		d.Report(d.ctx, taskDownload, nil)
	}
	if len(d.broken) == 0 && d.failedAt == 0 {
		return
	}
	d.lock()
	defer d.unlock()
	for k, en := range d.entries {
		if en.state == failed && !en.broken && now-en.usedAt >= inUse {
			delete(d.entries, k)
		}
	}
}
