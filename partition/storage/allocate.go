package storage

import (
	"fmt"

	"github.com/troupe-broker/troupe/partition/internal/tail"
)

// allocation asks the file system for the blocks of an append before the log accepts it. Unlike a measurement of the
// free space, that notices a quota, and no other process can take the blocks afterwards.
type allocation struct {
	file     *file // the active segment; nil if there is none
	from, to int64
	// err is why the blocks are lacking. The log then refuses appends until the next WriteTask.
	err error
}

// allocationFor returns the whole blocks that an append of so many bytes adds to the active segment.
func (l *Log) allocationFor(bytes int64) allocation {
	if l.active == nil {
		return allocation{}
	}
	size := l.active.size
	return allocation{file: l.active.file, from: tail.RoundUp(size), to: tail.RoundUp(size + bytes)}
}

// Allocated reports whether an append of so many bytes needs no new block, or the last WriteTask has asked for them.
// The log has a tail.
func (l *Log) Allocated(bytes int64) bool {
	needed, last := l.allocationFor(bytes), l.tail.allocation
	return needed.from == needed.to || needed.file == last.file && needed.to <= last.to
}

// run leaves every error but a lack of space to the write. Blocks.
func (a *allocation) run() {
	if a.from == a.to || a.file.absent.Load() {
		return
	}
	f, err := a.file.pinFile()
	if err != nil {
		return
	}
	defer a.file.unpin()
	if err := f.Reserve(a.from, a.to-a.from); Passing(err) {
		a.err = fmt.Errorf("allocating space for %q: %w", a.file.name(), err)
	}
}
