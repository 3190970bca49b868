package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const setAsideName = "set-aside"

// SetAsideCopy is a directory set-aside/<topic id>-<partition>.<sequence> with segment files that left a log.
type SetAsideCopy struct {
	Dir       string
	Partition protocol.TopicPartition
	sequence  int
}

// SetAsideCopies lists the copies in a log directory, oldest first. Blocks.
func SetAsideCopies(fsys env.FS) (copies []SetAsideCopy, err error) {
	entries, err := fsys.ReadDir(setAsideName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		name, number, _ := strings.Cut(e.Name, ".")
		if sequence, err := strconv.Atoi(number); err == nil && e.IsDir {
			tp, _ := ParseDirName(name)
			copies = append(copies, SetAsideCopy{path.Join(setAsideName, e.Name), tp, sequence})
		}
	}
	slices.SortStableFunc(copies, func(a, b SetAsideCopy) int { return cmp.Compare(a.sequence, b.sequence) })
	return copies, err
}

// nextSetAside returns an unused name for a copy of the log in dir. Its parent exists durably.
func nextSetAside(fsys env.FS, dir string) (string, error) {
	if err := fsys.Mkdir(setAsideName); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	copies, err := SetAsideCopies(fsys)
	if err != nil {
		return "", err
	}
	sequence := 1
	if len(copies) > 0 {
		sequence += copies[len(copies)-1].sequence
	}
	return fmt.Sprintf("%s/%s.%d", setAsideName, path.Base(dir), sequence), fsys.SyncDir(".")
}

// excerpt is the bytes [from, to) of a segment file. No offset in them is below base.
type excerpt struct {
	file           *file
	base, from, to int64
}

// SetAside durably copies the batches that end at or after from to the set-aside folder of the log directory. The log
// is unchanged. ErrRefused if the disk is full. Blocks; the actor leaves the log alone meanwhile.
func (l *Log) SetAside(from int64) error {
	var parts []excerpt
	for _, s := range l.all() {
		if s.next <= from || s.size == 0 {
			continue
		}
		part := excerpt{s.file, s.base, 0, s.size}
		if s.base < from {
			if at, err := l.cutAt(s, from); err == nil { // otherwise the whole segment is copied
				part.base, part.from = at.Offset, at.Bytes
			}
		}
		parts = append(parts, part)
	}
	return l.setAside(parts, logSuffix)
}

func (sh *shared) setAside(parts []excerpt, suffix string) error {
	if len(parts) == 0 {
		return nil
	}
	fsys := sh.files.fs
	dir, err := nextSetAside(fsys, sh.dir)
	if err == nil {
		if err = copyExcerpts(fsys, dir, parts, suffix); err != nil {
			_ = fsys.RemoveAll(dir) // incomplete, and the log still has everything
		}
	}
	if err != nil {
		return Refusal(fmt.Errorf("setting aside records of %q: %w", sh.dir, err))
	}
	sh.log.Warn("records were set aside", "log", sh.dir, "from", parts[0].base, "copy", dir)
	return nil
}

func copyExcerpts(fsys env.FS, dir string, parts []excerpt, suffix string) error {
	if err := fsys.Mkdir(dir); err != nil {
		return err
	}
	for _, part := range parts {
		if err := part.copyTo(fsys, path.Join(dir, offsetName(part.base, suffix))); err != nil {
			return err
		}
	}
	return errors.Join(fsys.SyncDir(dir), fsys.SyncDir(setAsideName))
}

func (e excerpt) copyTo(fsys env.FS, name string) error {
	from, err := e.file.pin()
	if err != nil {
		return err
	}
	defer e.file.unpin()
	to, err := fsys.Create(name)
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.NewOffsetWriter(to, 0), io.NewSectionReader(from, e.from, e.to-e.from)); err == nil {
		err = to.Sync()
	}
	return errors.Join(err, to.Close())
}

// SetAsideLog durably moves the directory of a closed log, if there is one, to the set-aside folder. Blocks.
func SetAsideLog(o Options) error {
	if _, err := o.FS.Stat(o.Dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	dir, err := nextSetAside(o.FS, o.Dir)
	if err == nil {
		err = o.FS.Rename(o.Dir, dir)
	}
	if err != nil {
		return fmt.Errorf("setting aside %q: %w", o.Dir, err)
	}
	newLog(o).log.Warn("records were set aside", "log", o.Dir, "from", o.StartOffset, "copy", dir)
	return errors.Join(o.FS.SyncDir(setAsideName), o.FS.SyncDir("."))
}

// SetAsidePolicy says which copies are deleted.
type SetAsidePolicy struct {
	// MaxBytes bounds the folder. The oldest copies go first, but never the newest one, nor those that are Needed.
	MaxBytes int64
	Needed   map[protocol.TopicPartition]bool
	// Deleted topics lose all their copies.
	Deleted map[protocol.TopicID]bool
}

// Prune applies the policy to a log directory, and returns the copies that it deleted. Blocks.
func (p SetAsidePolicy) Prune(fsys env.FS) (deleted []string, err error) {
	copies, err := SetAsideCopies(fsys)
	total := int64(0)
	for _, c := range slices.Backward(copies) {
		if !p.Deleted[c.Partition.Topic] {
			entries, err := fsys.ReadDir(c.Dir)
			if err != nil {
				return deleted, err
			}
			newest := total == 0
			for _, e := range entries {
				total += e.Size
			}
			if newest || total <= p.MaxBytes || p.Needed[c.Partition] {
				continue
			}
		}
		invariant.Check(path.Dir(c.Dir) == setAsideName, "%q is deleted as a set-aside copy", c.Dir)
		if err := fsys.RemoveAll(c.Dir); err != nil {
			return deleted, err
		}
		deleted = append(deleted, c.Dir)
	}
	return deleted, err
}
