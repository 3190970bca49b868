package storage

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/env"
)

// Blocks of the file system are reserved ahead of what is written, beyond the end of the file, so its size and recovery know nothing
// of it. One reservation costs less than giving every page a block of its own: writing takes a third less processor time (ext4), and a
// flush finds the blocks allocated. What was not used when a segment is complete is given back.
//
// What one log has reserved, others lack: on a full disk they would be refused beside megabytes that nobody uses. So nothing is reserved
// while little is free, and Tail.Rest gives back what is not being used.
const (
	// reserveFree is how much of the file system must be free, in bytes, to reserve: as much as 256 logs may hold at once.
	reserveFree = 256 * reserveMax
	// reserveMin is the size of a segment, in bytes, below which nothing is reserved: most partitions of a node are small or idle.
	reserveMin = 64 << 10
	// reserveMax bounds what is reserved ahead of one segment, in bytes. It doubles up to this with the segment, so no more is ever
	// reserved than was written.
	reserveMax = 4 << 20
	// reserveKept is what a complete segment may keep, in bytes; giving back costs a transaction of the file system.
	reserveKept = 64 << 10
)

// growth describes a write to the end of a file, in bytes.
type growth struct {
	size, next int64 // of the file, and of the write
	recent     int64 // written recently: about as much is expected to follow
}

// reserve makes sure that a write has blocks, if the file system can. Nothing depends on it: a write without blocks
// finds its own, or finds the disk full.
func (sh *shared) reserve(x *file, f env.File, g growth) {
	if sh.ahead > 0 {
		sh.reserveAhead(x, f, g)
		return
	}
	if g.recent < reserveMin || g.size+g.next <= x.reserved.Load() {
		return
	}
	from := max(g.size, x.reserved.Load())
	to := min(g.size+max(g.next, min(g.recent, reserveMax)), sh.rollBytes.Load())
	if to <= from {
		return
	}
	// A short file system is looked at again when the log has come there.
	if !sh.short() && f.Reserve(from, to-from) != nil {
		to = segmentSizeMax // unable, or too full: not asked again for this segment
	}
	x.reserved.Store(to)
}

// reserveAhead makes sure that about Options.Ahead bytes after a write have blocks. After a failure, the next write
// tries again.
func (sh *shared) reserveAhead(x *file, f env.File, g growth) {
	from, to := max(g.size, x.reserved.Load()), min(g.size+g.next+sh.ahead, sh.rollBytes.Load())
	if to-from >= sh.ahead/2 && f.Reserve(from, to-from) == nil {
		x.reserved.Store(to)
	}
}

// short reports whether so little is free that blocks are not for keeping.
func (sh *shared) short() bool {
	free, _, err := sh.files.fs.Space()
	return err != nil || free < reserveFree
}

// overReserved reports whether a file of size bytes holds blocks that are worth giving back when it is complete or idle.
func (x *file) overReserved(size int64) bool { return x.reserved.Load()-size > reserveKept }

// trim gives back what was reserved beyond the end of a rolled segment, and backdates its file.
func (t *FlushTask) trim(s *flushSegment) error {
	if !s.rolled {
		return nil
	}
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	if t.truncations != t.log.truncations.Load() { // what is in the file now is not what the task was taken for
		return nil
	}
	if s.file.overReserved(s.size) {
		if err := s.file.giveBack(s.size); err != nil {
			return err
		}
	}
	if !s.file.isGone() {
		s.backdate(s.path(logSuffix))
	}
	return nil
}

func (x *file) giveBack(size int64) error {
	f, err := x.pinFile()
	if err != nil {
		return nil // gone, or it cannot be synced either
	}
	defer x.unpin()
	if err := f.Truncate(size); err != nil {
		return fmt.Errorf("releasing space reserved for %q: %w", x.name(), err)
	}
	x.reserved.Store(size)
	return nil
}
