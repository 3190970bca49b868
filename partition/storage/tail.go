package storage

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// readerSweeps is for how many sweeps a log expects a reader to come back.
const readerSweeps = 60

// Tail is the part of a log that its files lack: appended bytes, and segments that have no file yet. The actor adds to
// it without a system call, and I/O threads write it in order. So after a kill the files hold a prefix of the log.
type Tail struct {
	log *shared
	dir *Tails
	// failed hears that the tail is lost. It may be nil and must not block.
	failed func(error)
	// allocation is that of the last WriteTask. Only the actor uses it.
	allocation allocation

	// unwritten is the bytes that only memory has, apart from the journal.
	unwritten atomic.Int64
	// problem is the error of the last write; nil if it succeeded. Invariant: one that is not Passing stays.
	problem atomic.Pointer[error]
	// buffered says that acknowledgements wait for the page cache, and so must not wait for a direct write.
	buffered atomic.Bool
	// read counts down the sweeps since the last read, and lagging since a consumer read what the tail could not hold.
	read, lagging atomic.Int32

	// writing is held during I/O, and so never taken in a turn. It is taken before mu.
	writing sync.Mutex
	// burst is the bytes written since the log was last idle. Guarded by writing.
	burst int64

	// mu guards the rest. It is not held during I/O.
	mu sync.Mutex
	// queue has the files that lack something, oldest first. Invariant: only the last one is appended to.
	queue []*file
	// last is the newest file, until Rest has freed what it holds.
	last *file
	// listed says that the tail is in Tails.active, and used that it was appended to since the last sweep.
	listed, used bool
}

// UseTail makes the log append to memory from now on, so that no method for an actor's turn does I/O any more. Its
// tasks write the tail. failed may be nil, runs on any goroutine and must not block.
//
// With a nil dir the log has a tail of its own, which its caller bounds, and which is written through the page cache.
func (l *Log) UseTail(dir *Tails, failed func(error)) {
	if dir == nil {
		dir = NewTails(TailsConfig{FS: l.files.fs})
	}
	l.tail = &Tail{log: l.shared, dir: dir, failed: failed}
	l.written = l.end
	l.Reconfigure(l.config)
}

// Tail returns the tail, or nil before UseTail.
func (l *Log) Tail() *Tail { return l.tail }

// WrittenOffset is the offset below which the records survive the end of the process: they are in the page cache, or
// durable.
func (l *Log) WrittenOffset() int64 {
	if l.tail == nil {
		return l.end
	}
	return max(l.written, l.FlushedOffset())
}

// Prepared reports whether the log knows enough of the disk to decide on an append of so many bytes at a monotonic
// time. If not, the actor runs a WriteTask first. The log has a tail.
func (l *Log) Prepared(now time.Duration, bytes int64) bool {
	r := l.tail.dir.space.Load()
	return r != nil && now-r.at <= r.validFor() && !l.lacksFirstTimestamp() && l.refusal(bytes) == nil
}

// HasRoom reports whether the memory budget lets the log take another batch, after collected bytes that the actor has
// not appended yet. A log that refuses the batch anyway needs no memory.
func (t *Tail) HasRoom(collected int64) bool {
	return t.dir.config.Account.Admits(t.unwritten.Load()+collected) || t.Err() != nil || !t.dir.fits(0, 1)
}

func (l *Log) lacksFirstTimestamp() bool {
	return l.active != nil && l.active.size > 0 && l.active.firstTimestamp == format.UnknownTimestamp
}

// refusal is why the tail cannot take so many bytes, or nil. The disk must have room for them, because the journal
// acknowledges them before their segment is written.
func (l *Log) refusal(bytes int64) error {
	if err := cmp.Or(l.tail.Err(), l.tail.allocation.err); err != nil {
		return err
	}
	size := int64(0)
	if l.active != nil && l.active.size+bytes <= l.segmentBytes() {
		size = l.active.size
	}
	if !l.tail.dir.fits(size, bytes) {
		return errNoSpace
	}
	return nil
}

// appendToTail is Append for a log with a tail.
func (l *Log) appendToTail(batches []record.Batch) error {
	if err := l.refusal(sizeOf(batches)); Passing(err) {
		return Refusal(err)
	} else if err != nil {
		return l.goOffline(err)
	}
	l.view = nil
	for len(batches) > 0 {
		if l.mustRoll(batches[0]) {
			if err := l.roll(batches[0]); err != nil {
				return l.goOffline(err)
			}
		}
		s, n := l.active, l.fitting(batches)
		if err := l.tail.add(s.file, s.size, batches[:n]); err != nil {
			return l.goOffline(err)
		}
		for _, b := range batches[:n] {
			l.appended(s, b)
		}
		batches = batches[n:]
	}
	return nil
}

func sizeOf(batches []record.Batch) (bytes int64) {
	for _, b := range batches {
		bytes += int64(len(b))
	}
	return bytes
}

// add appends batches, if any, to a file of size bytes. It fails only if the tail is lost.
func (t *Tail) add(x *file, size int64, batches []record.Batch) error {
	t.mu.Lock()
	if err := t.lost(); err != nil {
		t.mu.Unlock()
		return err
	}
	if x.tail.Load() == nil {
		x.tail.Store(&fileTail{Buffer: t.dir.config.Account.NewBuffer(size), of: t})
	}
	if bytes := sizeOf(batches); bytes > 0 {
		t.unwritten.Add(bytes)
		x.tail.Load().Append(size, batches, bytes)
	}
	if n := len(t.queue); n == 0 || t.queue[n-1] != x {
		t.queue = append(t.queue, x)
	}
	unlisted := !t.listed
	t.last, t.listed, t.used = x, true, true
	t.mu.Unlock()
	if unlisted {
		t.dir.list(t)
	}
	return nil
}

// Err returns the error of the last write, or nil if it succeeded.
func (t *Tail) Err() error {
	if err := t.problem.Load(); err != nil {
		return *err
	}
	return nil
}

// lost returns why the tail was discarded for good, or nil.
func (t *Tail) lost() error {
	if err := t.Err(); err != nil && !Passing(err) {
		return err
	}
	return nil
}

// Large reports whether the tail is worth a Spill.
func (t *Tail) Large() bool {
	size := t.unwritten.Load()
	return size >= min(t.dir.scaled(spillBytes), t.dir.config.Account.BacklogMax()/2) && size > 0 && t.Err() == nil
}

// Size returns the unwritten bytes.
func (t *Tail) Size() int64 { return t.unwritten.Load() }

func (t *Tail) configure(c *protocol.LogConfig) {
	t.buffered.Store(c.Durability != protocol.DurabilityDisk)
}

// sweep reports whether the tail is idle and has work for Rest, and whether it stays listed.
func (t *Tail) sweep() (rest, listed bool) {
	if t.read.Load() > 0 {
		t.read.Add(-1)
	}
	if t.lagging.Load() > 0 {
		t.lagging.Add(-1)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listed = t.last != nil
	rest = t.listed && (!t.used || t.dir.lowOnSpace())
	t.used = false
	return rest, t.listed
}

// discard forgets what the chosen files lack. The caller holds writing.
func (t *Tail) discard(chosen func(*file) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queue = slices.DeleteFunc(t.queue, func(x *file) bool {
		if !chosen(x) {
			return false
		}
		buffer := x.tail.Load()
		b := buffer.Bounds()
		t.unwritten.Add(b.Written - b.End)
		buffer.Reset(b.Written)
		return true
	})
	if t.last != nil && chosen(t.last) {
		t.last.tail.Load().Evict(0)
		t.last = nil
	}
	if len(t.queue) == 0 && t.lost() == nil {
		t.problem.Store(nil)
	}
}

func allFiles(*file) bool { return true }

// abandon is for files that are about to be deleted, or that pass to another Log: the tail never touches them again.
// A reader's Span must stay readable, so the tail is written first if there is one. The tail may be nil. Blocks.
func (t *Tail) abandon() {
	if t == nil {
		return
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	if slices.ContainsFunc(t.queued(), (*file).isPinned) {
		_ = t.writeLocked(everything) // after an error, the reader gets one too
	}
	t.discard(allFiles)
}

// remove discards what a dropped segment lacks, if unlink takes its name away. The tail may be nil. Blocks.
func (t *Tail) remove(x *file, unlink func() error) error {
	if t == nil || !slices.Contains(t.queued(), x) {
		return unlink()
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	if x.isPinned() {
		_ = t.writeLocked(place{x.base + 1, 0}) // as in abandon
	}
	if err := unlink(); err != nil {
		return err
	}
	t.discard(func(queued *file) bool { return queued == x })
	return nil
}

func (t *Tail) queued() []*file {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.queue)
}

// ReleaseTail writes the tail of a log whose actor has ended, so that the files can be opened again or set aside. After
// ErrRefused the tail is kept, and the call can be repeated. Blocks.
func (l *Log) ReleaseTail() error {
	err := l.WriteTail()
	if !errors.Is(err, ErrRefused) {
		l.tail.abandon()
	}
	return err
}

// WriteFlushed is WriteTail for the records below FlushedOffset, which the journal holds. The actor has ended. Blocks.
func (l *Log) WriteFlushed() error { return Refusal(l.tail.write(l.flushedAt)) }

// WriteTail makes the segment files hold everything that was appended before the call, for those who read them by name.
// It returns ErrRefused if the disk is full. Any goroutine may call it. Blocks.
func (sh *shared) WriteTail() error { return Refusal(sh.tail.write(everything)) }

// writeAll makes the files hold all that the log has in memory, before work on them. The actor leaves the log alone
// meanwhile. It returns ErrRefused if the disk is full. Blocks.
func (l *Log) writeAll() error {
	if err := l.ReleaseTail(); err != nil {
		return err
	}
	return Refusal(l.storeAborted(l.abortedDirty, l.truncations.Load()))
}
