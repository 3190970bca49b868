package storage

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/record"
)

// AdoptionName is the file that a directory has while it takes over the data of an Apache Kafka broker. It holds, for people, where that is.
const AdoptionName = "adoption-checkpoint"

// BeginAdoption marks a directory that is to take over data of another broker's, which is in the directories from. No node starts there before it has a
// meta.properties: that is written last. Blocks.
func BeginAdoption(files env.FS, from string) error {
	return ReplaceFile(files, ".", AdoptionName, fmt.Appendf(nil, "0\n%s\n", from))
}

// EndAdoption takes the mark away.
func EndAdoption(files env.FS) error {
	if err := files.Remove(AdoptionName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return files.SyncDir(".")
}

// Adopting reports whether the directory has the mark.
func Adopting(files env.FS) (bool, error) {
	_, err := files.Stat(AdoptionName)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// NoteAdopted says of the log in dir that its segments up to the one at last are another broker's. Kafka's compaction leaves gaps between segments, which a
// recovery that has to scan them would else take for a lost tail. Durable on return. Blocks.
func NoteAdopted(files env.FS, dir string, last int64) error {
	if last == 0 {
		return nil
	}
	return ReplaceFile(files, dir, offsetName(last, adoptedSuffix), nil)
}

// lowerAdopted takes back what NoteAdopted says of segments that were cut off, before any of ours comes in their place. Durable on return.
func (l *Log) lowerAdopted() error {
	if !l.isAdopted || l.active == nil {
		return nil
	}
	entries, err := l.files.fs.ReadDir(l.dir)
	for _, e := range entries {
		if last, suffix, ok := parseOffsetName(e.Name); ok && suffix == adoptedSuffix && last > l.active.base {
			if err := l.files.fs.Rename(l.dir+"/"+e.Name, l.dir+"/"+offsetName(l.active.base, adoptedSuffix)); err != nil {
				return fmt.Errorf("renaming %q: %w", l.dir+"/"+e.Name, err)
			}
			return l.syncDir()
		}
	}
	return err
}

// takeApart gives a file of the log that is about to be cut a copy of its own, of size bytes, if it has another name elsewhere: what was adopted another
// broker may still read. apart says that there was need to; who has the file open then has the other one. Durable on return.
func (sh *shared) takeApart(name string, size int64) (apart bool, err error) {
	files := sh.files.fs
	name = sh.dir + "/" + name
	entry, err := files.Stat(name)
	if err != nil || entry.Links < 2 {
		return false, err
	}
	from, err := files.Open(name, false)
	if err != nil {
		return false, err
	}
	defer from.Close()
	to, err := writeTemp(files, name, nil)
	if err != nil {
		return false, err
	}
	chunk := make([]byte, bodyChunk)
	for at := int64(0); at < size && err == nil; at += int64(len(chunk)) {
		chunk = chunk[:min(int64(len(chunk)), size-at)]
		if _, err = readFull(from, chunk, at); err == nil {
			_, err = to.WriteAt(chunk, at)
		}
	}
	if err == nil {
		err = to.Sync()
	}
	if err = errors.Join(err, to.Close()); err == nil {
		err = files.Rename(name+tempSuffix, name)
	}
	if err == nil {
		err = files.SyncDir(sh.dir)
	}
	if err != nil {
		return false, fmt.Errorf("copying hard-linked file %q: %w", name, err)
	}
	return true, nil
}

// EachBatch calls f for every batch of a segment file that no Log has open, in order, in memory that the next one takes. ErrCorrupt if something in the file is no
// whole batch, or has another CRC than it says. Blocks.
func EachBatch(files env.FS, name string, f func(record.Batch) error) error {
	file, err := files.Open(name, false)
	if err != nil {
		return fmt.Errorf("opening %q: %w", name, err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return fmt.Errorf("reading %q: %w", name, err)
	}
	w := walkBodies(file, 0, size)
	defer w.close()
	var header [record.HeaderSize]byte
	var batch []byte
	for !w.done() {
		_, length, err := w.checked(0, &header)
		var bad *damage
		if errors.As(err, &bad) {
			return &Corruption{File: name, Pos: bad.pos, Offset: -1, Reason: bad.reason}
		}
		if err == nil {
			if int64(cap(batch)) < length {
				batch = make([]byte, length)
			}
			_, err = readFull(file, batch[:length], w.pos)
		}
		if err != nil {
			return fmt.Errorf("reading %q: %w", name, err)
		}
		if err := f(batch[:length]); err != nil {
			return err
		}
		w.pos += length
	}
	return nil
}

// oldMessageMin is the size of a message of format 0 with neither key nor value. Source: LegacyRecord.RECORD_OVERHEAD_V0, Records.LOG_OVERHEAD.
const oldMessageMin = 26

// HasOldFormat reports whether a segment file that no Log has open begins with a message of format 0 or 1 or, with anywhere, has one. Those have their length and
// their magic where a batch has. What follows damage is not looked at, and zeros are damage. Blocks.
func HasOldFormat(files env.FS, name string, anywhere bool) (bool, error) {
	file, err := files.Open(name, false)
	if err != nil {
		return false, fmt.Errorf("opening %q: %w", name, err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return false, fmt.Errorf("reading %q: %w", name, err)
	}
	w := walkHeaders(file, 0, size)
	defer w.close()
	for w.end-w.pos >= oldMessageMin && (anywhere || w.pos == 0) {
		b, err := w.window(w.pos, record.PeekSize)
		if err != nil {
			return false, fmt.Errorf("reading %q: %w", name, err)
		}
		length := int64(record.Batch(b).Length())
		if length < oldMessageMin || length > w.end-w.pos {
			break
		}
		if b[record.MagicAt] < record.Magic2 {
			return true, nil
		}
		w.pos += length
	}
	return false, nil
}
