package storage

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/partition/internal/tail"
)

// everything is a place after the end of any log.
var everything = place{math.MaxInt64, 0}

// write makes the files hold the log at least up to a place. The tail may be nil. Blocks.
func (t *Tail) write(upTo place) error {
	if t == nil {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.writeLocked(upTo)
}

func (t *Tail) writeLocked(upTo place) error {
	if err := t.lost(); err != nil {
		return err
	}
	for _, x := range t.queued() {
		if x.base > upTo.segment {
			break
		}
		needed := int64(math.MaxInt64)
		if x.base == upTo.segment {
			needed = upTo.bytes
		}
		if err := t.writeFile(x, needed); err != nil {
			return t.fail(fmt.Errorf("writing %q: %w", x.name(), err))
		}
		t.dequeue(x)
	}
	return nil
}

// fail notes the error of a write. After a passing one the same bytes are written again later. After any other, the
// content of the file is unknown, and the journal is what holds the acknowledged records.
func (t *Tail) fail(err error) error {
	t.problem.Store(&err)
	if invariant.Sometimes("storage: the disk refuses a tail", Passing(err)) {
		return err
	}
	t.discard(allFiles)
	if t.failed != nil {
		t.failed(err)
	}
	return err
}

// dequeue removes the oldest file from the queue if it lacks nothing.
func (t *Tail) dequeue(x *file) {
	t.mu.Lock()
	defer t.mu.Unlock()
	invariant.Check(t.queue[0] == x, "a segment was written before an earlier one")
	if b := x.tail.Load().Bounds(); b.Written == b.End {
		t.queue = slices.Delete(t.queue, 0, 1)
	}
	if len(t.queue) == 0 {
		t.problem.Store(nil)
	}
}

// Spill writes the tail to free its memory, apart from a partial last block. Tail.Err has the outcome. Blocks.
func (t *Tail) Spill() {
	queue := t.queued()
	if len(queue) == 0 {
		return
	}
	x := queue[len(queue)-1]
	if t.write(place{x.base, x.tail.Load().Bounds().Written + 1}) != nil || t.buffered.Load() {
		return
	}
	// Without this, a commit that is too large for the journal would sync everything since the last drain.
	var p pacer
	_ = p.writeUpTo(x, x.syncs.fullSteps()) // the next sync reports it
}

// Rest writes the tail of an idle log, and frees what was held for further appends. Tail.Err has the outcome. Blocks.
func (t *Tail) Rest() {
	t.writing.Lock()
	defer t.writing.Unlock()
	if t.writeLocked(everything) != nil {
		return
	}
	t.mu.Lock()
	x := t.last
	if len(t.queue) == 0 {
		t.last = nil
	}
	t.mu.Unlock()
	if x == nil {
		return
	}
	t.burst = 0
	buffer := x.tail.Load()
	if !buffer.holdsDirect() {
		buffer.Evict(0)
	}
	if size := buffer.Bounds().Written; x.overReserved(size) {
		if err := x.giveBack(size); err != nil && !Passing(err) {
			_ = t.fail(err)
		}
	}
}

// writeFile creates x if need be, and writes at least its first needed bytes.
//
// In the direct mode, whole blocks pass by the page cache. The partial last block waits in the tail until it is full,
// unless it is needed: then it goes through the page cache, so that the file never has padding. Both kinds of writes
// are made under one lock, which the kernel requires to keep them coherent.
func (t *Tail) writeFile(x *file, needed int64) error {
	buffer := x.tail.Load()
	b := buffer.Bounds()
	needed = min(needed, b.End)
	if b.Written >= needed && !x.absent.Load() {
		return nil
	}
	f, err := t.open(x)
	if err != nil {
		return err
	}
	defer x.unpin()
	if b.Written == b.End {
		return nil
	}
	x.setDirty(true)
	t.log.reserve(x, f, growth{size: b.Written, next: b.End - b.Written, recent: min(t.burst, b.Written)})
	t.burst += b.End - b.Written
	if direct, ok := f.(env.DirectFile); ok && t.prefersDirect(b) {
		x.countDirect()
		err := t.writeBlocks(x, f, direct, tail.RoundDown(b.End))
		switch {
		case errors.Is(err, env.ErrUnsupported) && !Passing(err):
			t.dir.unsupported.Store(&err)
		case errors.Is(err, env.ErrUnsupported): // there was no descriptor for it
		case err != nil || tail.RoundDown(b.End) >= needed:
			return err
		}
	}
	return t.writeBuffered(x, f, b.End)
}

func (t *Tail) prefersDirect(b tail.Bounds) bool {
	blocks := tail.RoundDown(b.End) - tail.RoundDown(b.Written)
	return t.dir.Direct() && !t.buffered.Load() && t.lagging.Load() == 0 &&
		blocks >= max(t.dir.scaled(directBytesMin), env.BlockSize)
}

// writeBlocks writes x directly up to a block boundary, in steps between which the journal's writes reach the disk.
func (t *Tail) writeBlocks(x *file, f env.File, direct env.DirectFile, end int64) error {
	buffer := x.tail.Load()
	for written := buffer.Bounds().Written; written < end; written = buffer.Bounds().Written {
		from := tail.RoundDown(written)
		to := min(end, from+writebackHurried)
		lease := buffer.Lease(from, to)
		if lease.From > from { // only the file has the beginning of the block
			lease.Release()
			if err := t.writeBuffered(x, f, tail.RoundUp(written)); err != nil {
				return err
			}
			continue
		}
		invariant.Sometimes("storage: a direct write replaces a partial block", from < written)
		if err := writeLease(lease, direct.WriteDirect); err != nil {
			return err
		}
		buffer.directEnd.Store(to)
		t.wrote(buffer, written, to)
	}
	return nil
}

// writeBuffered writes x up to end through the page cache.
func (t *Tail) writeBuffered(x *file, f env.File, end int64) error {
	buffer := x.tail.Load()
	from := buffer.Bounds().Written
	if err := writeLease(buffer.Lease(from, end), f.WritevAt); err != nil {
		return err
	}
	x.syncs.wrote(from, end)
	t.wrote(buffer, from, end)
	return nil
}

// writeLease writes and releases a lease.
func writeLease(lease *tail.Lease, write func([][]byte, int64) (int64, error)) error {
	defer lease.Release()
	n, err := write(lease.Parts, lease.From)
	if mutation.Is(mutation.ShortWriteAccepted) && n > 0 {
		return nil
	}
	if err == nil && n != lease.To-lease.From {
		return io.ErrShortWrite
	}
	return err
}

// wrote notes a write, and keeps in memory what readers are likely to want. Memory that is reused at once is still in
// the CPU cache.
func (t *Tail) wrote(buffer *fileTail, from, to int64) {
	buffer.Written(to, t.dir.now())
	t.unwritten.Add(from - to)
	switch {
	case t.read.Load() == 0:
		buffer.Evict(to - tail.RoundDown(to)) // the next direct write begins with this block
		buffer.unreadEnd.Store(to)
	case !buffer.holdsDirect():
		buffer.Evict(t.dir.scaled(bufferedKept))
	}
}

// open pins x, and creates it if need be. Retention may have dropped x already. It is written all the same: until its
// removal is durable, a crash brings it back, and the log would end where it is incomplete.
func (t *Tail) open(x *file) (env.File, error) {
	if !x.absent.Load() {
		return x.pinDropped()
	}
	if x.afterDirSync {
		if err := t.log.syncDir(); err != nil {
			return nil, err
		}
	}
	f, err := x.create()
	if err == nil {
		x.absent.Store(false)
	}
	return f, err
}

// create makes sure that x has a file, even if the disk is too full for the bytes before it. That lets retention delete
// the earlier segments. The tail may be nil. Blocks.
func (t *Tail) create(x *file) error {
	if t == nil || !x.absent.Load() {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	err := t.writeLocked(place{x.base, 0})
	if !Passing(err) || !slices.Contains(t.queued(), x) {
		return err
	}
	if _, err := t.open(x); err != nil {
		return fmt.Errorf("creating %q: %w", x.name(), err)
	}
	x.unpin()
	return nil
}
