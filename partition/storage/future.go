package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
)

const (
	futureDirSuffix = "-future" // a copy that is being made; a start removes it
	wholeDirSuffix  = "-whole"  // one that has everything; see SettleFuture

	// futureBuffer is how much is read at a time, in bytes.
	futureBuffer = 256 << 10
	// futureRestMax bounds what is copied of segments while the log is closed, in bytes.
	futureRestMax = 64 << 20
)

// Future is the copy of a log in another log directory, which is to take its place (KIP-113). Most of it is made while the log goes on (Extend), the rest when
// that is closed (Complete). Files are copied as they are, so nothing has to be rebuilt. The directories then change their names, each durably:
//
//	<new>/log-future  →  <new>/log-whole    the checkpoints of the new directory name the log by now
//	<old>/log         →  <old>/log-delete   from here on the copy is the log
//	<new>/log-whole   →  <new>/log
//
// So whatever a crash leaves, one directory is the log and a start knows which: see SettleFuture. A Future belongs to one caller at a time; all methods block.
type Future struct {
	to  env.FS
	dir string // of the log

	of          *shared // the log that was copied so far; nil: none
	truncations uint64
	segments    map[int64]*copiedSegment // by base
	begun       bool
}

// copiedSegment is what the copy has of a segment. One that compaction replaced has the same name and is another.
type copiedSegment struct {
	of    *segment
	bytes map[string]int64 // by suffix; synced
}

// Extended is how far a Future is.
type Extended struct {
	Copied int64 // bytes, by this call
	Size   int64 // bytes of segments that it has
	Lag    int64 // about how many offsets it lacks; 0: it has all of the view
}

// NewFuture begins a copy. Nothing is on the disk before Extend.
func NewFuture(to env.FS, tp protocol.TopicPartition) *Future {
	return &Future{to: to, dir: DirName(tp)}
}

// Extend copies about so many bytes of what a view has and the copy has not, oldest first. After a truncation, and for a log that was opened again, it begins anew.
func (f *Future) Extend(v *View, bytes int64) (e Extended, err error) {
	if f.of != v.shared || f.truncations != v.truncations {
		if err := f.begin(v); err != nil {
			return e, err
		}
	}
	if err := f.forgetBut(v); err != nil {
		return e, err
	}
	for _, s := range v.listed() {
		size := v.size
		if s != v.active {
			size = s.size
		}
		if e.Lag == 0 && s.pending.Load() == nil {
			n, err := f.extendSegment(v, s, size, bytes-e.Copied)
			if e.Copied += n; err != nil && !v.Stale() && !s.file.isGone() { // else the next view says what became of it
				return e, err
			}
		}
		has := int64(0)
		if c := f.segments[s.base]; c != nil {
			has = c.bytes[logSuffix]
		}
		if e.Size += has; has < size && e.Lag == 0 {
			e.Lag = max(1, v.end-s.base)
		}
	}
	return e, nil
}

// listed are the segments of a view, oldest first.
func (v *View) listed() []*segment {
	if v.active == nil {
		return v.rolled
	}
	return append(slices.Clip(v.rolled), v.active)
}

func (f *Future) begin(v *View) error {
	for _, name := range []string{f.dir, f.dir + wholeDirSuffix} {
		if _, err := f.to.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%q must not exist yet: %w", name, cmp.Or(err, fs.ErrExist))
		}
	}
	if err := f.Discard(); err != nil {
		return err
	}
	if err := f.to.Mkdir(f.dir + futureDirSuffix); err != nil {
		return fmt.Errorf("creating %q: %w", f.dir+futureDirSuffix, err)
	}
	f.of, f.truncations, f.segments = v.shared, v.truncations, map[int64]*copiedSegment{}
	return nil
}

// forgetBut removes the segments that a view has not.
func (f *Future) forgetBut(v *View) error {
	gone := maps.Clone(f.segments)
	for _, s := range v.listed() {
		if c := gone[s.base]; c != nil && c.of == s {
			delete(gone, s.base)
		}
	}
	for _, base := range slices.Sorted(maps.Keys(gone)) {
		for _, suffix := range segmentSuffixes {
			if err := removeIfThere(f.to, f.path(offsetName(base, suffix))); err != nil {
				return err
			}
		}
		delete(f.segments, base)
	}
	return nil
}

func (f *Future) path(name string) string { return f.dir + futureDirSuffix + "/" + name }

// copyOf returns the record of what the copy has of a segment, which is empty at first.
func (f *Future) copyOf(s *segment) *copiedSegment {
	c := f.segments[s.base]
	if c == nil {
		c = &copiedSegment{of: s, bytes: map[string]int64{}}
		f.segments[s.base] = c
	}
	return c
}

// extendSegment copies up to room bytes of the first size ones of a segment; behind the last of a rolled one come its indexes.
func (f *Future) extendSegment(v *View, s *segment, size, room int64) (copied int64, err error) {
	c := f.copyOf(s)
	from := c.bytes[logSuffix]
	upTo := min(size, from+room)
	if upTo <= from {
		return 0, nil
	}
	if err := f.copySegment(s, from, upTo); err != nil {
		return 0, err
	}
	c.bytes[logSuffix], copied = upTo, upTo-from
	if upTo < size || s == v.active {
		return copied, nil
	}
	for _, suffix := range []string{indexSuffix, timeIndexSuffix} {
		// They may not be there yet, or be made anew just now: Complete sees to that.
		if e, err := v.files.fs.Stat(s.path(suffix)); err == nil && f.copy(v.files.fs, e.Name, 0, e.Size) == nil {
			c.bytes[suffix], copied = e.Size, copied+e.Size
		}
	}
	return copied, nil
}

// copy is copyFrom for a file of the log's directory.
func (f *Future) copy(source env.FS, name string, from, upTo int64) error {
	in, err := source.Open(f.dir+"/"+name, false)
	if err != nil {
		return fmt.Errorf("copying %q: %w", f.dir+"/"+name, err)
	}
	defer in.Close()
	return f.copyFrom(in, name, from, upTo)
}

// copySegment is copyFrom for the records of a segment, including its tail.
func (f *Future) copySegment(s *segment, from, upTo int64) error {
	in, err := s.file.pin()
	if err != nil {
		return fmt.Errorf("copying %q: %w", s.path(logSuffix), err)
	}
	defer s.file.unpin()
	return f.copyFrom(in, offsetName(s.base, logSuffix), from, upTo)
}

// copyUnwritten completes the segments whose tail a full disk has refused, and returns the names of their files.
func (f *Future) copyUnwritten(l *Log) (names []string, err error) {
	if l.WriteTail() == nil {
		return nil, nil
	}
	for _, s := range l.all() {
		if s.file.tail.Load() == nil {
			continue
		}
		if _, err := f.extendSegment(l.View(), s, s.size, s.size); err != nil {
			return nil, err
		}
		if err := f.copySegment(s, s.size, s.size); err != nil { // creates an empty one
			return nil, err
		}
		names = append(names, offsetName(s.base, logSuffix))
	}
	return names, nil
}

// copyFrom makes the bytes of a file from a position on those of in, and ends it behind them, durably.
func (f *Future) copyFrom(in env.File, name string, from, upTo int64) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("copying %q: %w", f.dir+"/"+name, err)
		}
	}()
	out, err := f.to.Create(f.path(name))
	if errors.Is(err, fs.ErrExist) {
		out, err = f.to.Open(f.path(name), true)
	}
	if err != nil {
		return err
	}
	defer out.Close()
	if err := out.Truncate(from); err != nil {
		return err
	}
	for buf := make([]byte, min(futureBuffer, upTo-from)); from < upTo; from += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), upTo-from)]
		if _, err := readFull(in, buf, from); err != nil {
			return err
		}
		if _, err := out.WriteAt(buf, from); err != nil {
			return err
		}
	}
	return out.Sync()
}

// Complete copies the rest of a log that is closed, clean or not, and makes all of it durable. ErrStale if so much has changed since Extend that clients
// should not wait for it, or if the log closed before it had installed a compacted segment.
func (f *Future) Complete(l *Log) error {
	v := l.View()
	if f.of != v.shared || f.truncations != v.truncations {
		return ErrStale
	}
	if slices.ContainsFunc(l.all(), func(s *segment) bool { return s.pending.Load() != nil }) {
		return ErrStale
	}
	if err := f.forgetBut(v); err != nil {
		return err
	}
	copied, err := f.copyUnwritten(l)
	if err != nil {
		return err
	}
	files, err := l.files.fs.ReadDir(l.dir)
	if err != nil {
		return fmt.Errorf("listing %q: %w", l.dir, err)
	}
	files = slices.DeleteFunc(files, func(e env.Entry) bool {
		return e.IsDir || !l.needs(e.Name) || slices.Contains(copied, e.Name)
	})
	rest := int64(0)
	for _, e := range files {
		if strings.HasSuffix(e.Name, logSuffix) {
			rest += e.Size - f.has(e)
		}
	}
	if rest > futureRestMax {
		return ErrStale
	}
	for _, e := range files {
		if from := f.has(e); from < e.Size || e.Size == 0 {
			if err := f.copy(l.files.fs, e.Name, from, e.Size); err != nil {
				return err
			}
		}
		if strings.HasSuffix(e.Name, logSuffix) {
			_ = f.to.SetModTime(f.path(e.Name), e.ModTime) // for retention; a later time is safe
		}
	}
	f.countCopied(l, files)
	return f.to.SyncDir(f.dir + futureDirSuffix)
}

// countCopied records the segments among files that were copied in full, for the check in TakeOver.
func (f *Future) countCopied(l *Log, files []env.Entry) {
	sizes := make(map[string]int64, len(files))
	for _, e := range files {
		sizes[e.Name] = e.Size
	}
	for _, s := range l.all() {
		if size, ok := sizes[offsetName(s.base, logSuffix)]; ok {
			f.copyOf(s).bytes[logSuffix] = min(size, s.size) // a file may have padding after its last batch
		}
	}
}

// needs reports whether Open would want a file of the directory: not what is half written, nor segments that were dropped. The last of these stays, though,
// until the one behind it has a file.
func (l *Log) needs(name string) bool {
	base, suffix, numbered := parseOffsetName(name)
	if numbered && slices.Contains(segmentSuffixes, suffix) {
		return l.active == nil || base >= l.firstBase()
	}
	return !strings.HasSuffix(name, tempSuffix) && !strings.HasSuffix(name, cleanedSuffix) && !strings.HasSuffix(name, deletedSuffix)
}

// has is how many bytes of a file the copy has. Segments only grow; an index of another size may be another index.
func (f *Future) has(e env.Entry) int64 {
	base, suffix, numbered := parseOffsetName(e.Name)
	if c := f.segments[base]; numbered && c != nil && (c.bytes[suffix] == e.Size || suffix == logSuffix && c.bytes[suffix] < e.Size) {
		return c.bytes[suffix]
	}
	return 0
}

// TakeOver makes a complete copy the log, and condemns the one that it was made of: DeleteCondemned frees its space. After an error, once it has Begun, only the
// next start knows which of the two is the log, unless TakeOver is called again and succeeds.
func (f *Future) TakeOver(l *Log) error {
	if !f.begun {
		var moved removal.Moved
		for _, s := range l.all() {
			if moved.Bytes += s.size; f.segments[s.base] != nil {
				moved.CopiedBytes += f.segments[s.base].bytes[logSuffix]
			}
		}
		if removal.Decide(moved) != removal.Delete {
			return fmt.Errorf("the copy of %q has %d of %d bytes", l.dir, moved.CopiedBytes, moved.Bytes)
		}
		err := f.to.Rename(f.dir+futureDirSuffix, f.dir+wholeDirSuffix)
		if f.begun = !Passing(err); err != nil { // what the system refuses has not happened
			return fmt.Errorf("renaming %q: %w", f.dir+futureDirSuffix, err)
		}
	}
	if err := f.to.SyncDir("."); err != nil {
		return fmt.Errorf("renaming %q: %w", f.dir+futureDirSuffix, err)
	}
	if err := l.Condemn(); err != nil {
		return err
	}
	if err := l.files.fs.SyncDir("."); err != nil {
		return fmt.Errorf("condemning %q: %w", l.dir, err)
	}
	return renameDir(f.to, f.dir+wholeDirSuffix, f.dir)
}

// Begun reports whether TakeOver has changed anything, or may have.
func (f *Future) Begun() bool { return f.begun }

// renameDir renames a directory of a log directory durably, unless that was done before.
func renameDir(fsys env.FS, from, to string) error {
	err := fsys.Rename(from, to)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = fsys.SyncDir(".")
	}
	if err != nil {
		return fmt.Errorf("renaming %q: %w", from, err)
	}
	return nil
}

// Discard removes a copy that has not begun to take over.
func (f *Future) Discard() error {
	f.of = nil
	if err := f.to.RemoveAll(f.dir + futureDirSuffix); err != nil {
		return fmt.Errorf("removing %q: %w", f.dir+futureDirSuffix, err)
	}
	return nil
}

// WholeDirName is the directory of a complete copy that is taking over.
func WholeDirName(tp protocol.TopicPartition) string { return DirName(tp) + wholeDirSuffix }

// ParseWholeDirName is the inverse of WholeDirName.
func ParseWholeDirName(name string) (protocol.TopicPartition, bool) {
	name, whole := strings.CutSuffix(name, wholeDirSuffix)
	tp, ok := ParseDirName(name)
	return tp, whole && ok
}

// SettleFuture ends a TakeOver that a crash interrupted. If another log directory still has the log the copy goes, and that is durable before the log is written
// to again; if none has, the copy is the log. All directories must have been looked at, and be synced: an unsynced condemnation could be undone.
func SettleFuture(fsys env.FS, tp protocol.TopicPartition, elsewhere bool) error {
	if !elsewhere {
		return renameDir(fsys, WholeDirName(tp), DirName(tp))
	}
	if err := CondemnDir(fsys, WholeDirName(tp)); err != nil {
		return err
	}
	return DeleteCondemned(fsys, WholeDirName(tp))
}

// DeleteCondemned makes durable that the directory of a log was condemned, and removes it.
func DeleteCondemned(fsys env.FS, dir string) error {
	if err := fsys.SyncDir("."); err != nil {
		return err
	}
	return fsys.RemoveAll(dir + deletedDirSuffix)
}
