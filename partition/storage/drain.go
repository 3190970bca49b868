package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/partition/internal/tail"
)

const (
	// drainAllFrom is the number of segments from which one syncfs replaces their fdatasyncs.
	drainAllFrom = 24
	// Their drain begins when 1/drainDelayShare of the other file is filled, if that has grown to its largest size.
	drainDelayShare = 8
	// journalGrowth bounds a journal file, as a multiple of its initial size.
	journalGrowth = 16
	// journalSpace is how many times its new size must be free for a journal file to grow.
	journalSpace = 16
)

// Drainable reports whether a file waits to be drained.
func (j *Journal) Drainable() bool { return j.err == nil && j.files[1-j.active].drain }

// DrainDue is Drainable, unless a drain of many segments is cheaper a little later: see DrainWrite.Try.
func (j *Journal) DrainDue() bool {
	return j.Drainable() && j.filled.Load() >= j.drainDelay()
}

// drainDelay is how many bytes the active file takes before the drain of the other one is due.
func (j *Journal) drainDelay() int64 {
	size := j.files[j.active].size
	if len(j.files[1-j.active].segments) < drainAllFrom || size < j.sizeMax() {
		return 0
	}
	return size / drainDelayShare
}

// Drain returns the work of making durable in the segment files what the full journal file holds. It runs on any
// goroutine, beside Write; Drained reports its success. After an error other than a full disk, the caller calls Keep
// and takes the logs offline: the segments may lack acknowledged records, which the next start takes from the journal.
func (j *Journal) Drain() (work func() error) {
	full := 1 - j.active
	x, room := &j.files[full], j.files[j.active].size
	// The drain is on schedule if it runs while the other file fills from one quarter to three quarters.
	p := &pacer{behind: func(sent int64) bool { return 2*j.filled.Load()-room/2 > sent*room/x.size }}
	return func() error {
		if mutation.Is(mutation.JournalUndrained) {
			return nil
		}
		if err := x.writeTails(); err != nil {
			return err
		}
		if err := j.syncSegments(x, p); err != nil {
			return err
		}
		if size := j.nextSize(x); size > x.size {
			j.grow(full, size, p)
		}
		return nil
	}
}

// DrainWrite is the part of a tail that a Drain has to write.
type DrainWrite struct {
	buffer *fileTail
	upTo   place
}

// Tail returns the tail.
func (w DrainWrite) Tail() *Tail { return w.buffer.of }

// Try does the write if later appends have filled its last block. The partial block would be a second write for the
// disk. Tail.Err has the outcome. Blocks.
func (w DrainWrite) Try() {
	if tail.RoundDown(w.buffer.Bounds().End) >= w.upTo.bytes {
		_ = w.Tail().write(w.upTo)
	}
}

// DrainWrites returns the writes of the next Drain. It ends sooner if other threads Try them meanwhile.
func (j *Journal) DrainWrites() []DrainWrite { return j.files[1-j.active].writes() }

// writes begins with the logs that have had the most time to fill their last block.
func (x *journalFile) writes() (writes []DrainWrite) {
	byFrame := func(a, b *segment) int { return cmp.Compare(x.covered[a].frame, x.covered[b].frame) }
	for _, s := range slices.SortedStableFunc(slices.Values(x.segments), byFrame) {
		if buffer := s.file.tail.Load(); buffer != nil && !mutation.Is(mutation.DrainSkipsTails) {
			writes = append(writes, DrainWrite{buffer, place{s.base, x.covered[s].end}})
		}
	}
	return writes
}

// writeTails makes the segment files hold what the frames have.
func (x *journalFile) writeTails() error {
	writes := x.writes()
	for _, w := range writes {
		w.Try()
	}
	for _, w := range writes {
		// A log whose files were deleted from outside is repaired alone. The other logs are not in doubt.
		err := w.Tail().write(w.upTo)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (j *Journal) syncSegments(x *journalFile, p *pacer) error {
	if len(x.segments) >= drainAllFrom {
		if err := j.syncTogether(x, p); !errors.Is(err, env.ErrUnsupported) {
			return err
		}
	}
	for _, s := range x.segments {
		if err := p.writeBack(s); err != nil {
			return err
		}
		if err := s.syncAside(); err != nil {
			return err
		}
		if x.covered[s].newName {
			if err := s.syncName(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (j *Journal) syncTogether(x *journalFile, p *pacer) error {
	for _, s := range x.segments {
		// The sync also writes what is appended meanwhile. Writing ahead of it is wasted if that is nearly as much.
		if j.filled.Load() > p.sent/2+j.size {
			break
		}
		if err := p.writeBack(s); err != nil {
			return err
		}
	}
	if err := j.fs.SyncAll(); err != nil {
		return err
	}
	for _, s := range x.segments {
		if err := s.file.syncs.failure(); err != nil {
			return err
		}
	}
	return nil
}

// sizeMax bounds a journal file. No release reads a file above fileSizeMax.
func (j *Journal) sizeMax() int64 { return max(j.size, min(j.size*journalGrowth, fileSizeMax)) }

// nextSize is the size that a file should have after its drain. It grows with the number of segments, so that a drain
// writes each in large pieces, but only under load: if frames kept arriving during the drain.
func (j *Journal) nextSize(x *journalFile) int64 {
	if j.filled.Load() < j.size/journalGrowth {
		return x.size
	}
	return min(j.sizeMax(), 4*x.size, j.size*int64(len(x.segments)))
}

// grow extends a drained file with zeros, if the disk has ample space. After an error it keeps the size it reached.
func (j *Journal) grow(i int, size int64, p *pacer) {
	if free, _, err := j.fs.Space(); err != nil || free < journalSpace*size {
		return
	}
	f, err := j.fs.OpenDurable(journalNames[i])
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }() // its writes are durable
	x, zeros := &j.files[i], make([]byte, min(size, writebackHurried))
	for x.written < size && !j.closed.Load() {
		n := min(size-x.written, p.step())
		if _, err := f.WriteAt(zeros[:n], x.written); err != nil {
			return
		}
		x.written += n
	}
}

// Drained frees the full file, in the flusher: the work of Drain has succeeded, and no other sync that began before its
// end has failed.
func (j *Journal) Drained() {
	if j.err != nil {
		return
	}
	x := &j.files[1-j.active]
	clear(x.covered)
	clear(x.segments)
	x.segments, x.drain, x.size = x.segments[:0], false, max(x.size, x.written)
}
