package storage

import (
	"errors"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
)

// CheckActive returns a *Corruption if the active segment, or its directory, was deleted from outside the broker.
// Appends through an open descriptor would still succeed. Other errors are left to reads and writes. Blocks.
func (v *View) CheckActive() error {
	s := v.active
	if s == nil || s.pending.Load() != nil || s.file.absent.Load() {
		return nil
	}
	_, err := v.files.fs.Stat(s.path(logSuffix))
	// The log marks a segment before it removes the file, so the marks are read after the Stat.
	if !errors.Is(err, fs.ErrNotExist) || s.file.isGone() || v.Stale() || v.deleted.Load() {
		return nil
	}
	return &Corruption{
		File: s.path(logSuffix), Segment: s.base, Offset: max(s.base, v.start), Reason: "the file is missing",
	}
}

// StatJournal returns nil if a log directory has both files of the flush journal. Blocks.
func StatJournal(dir env.FS) error {
	for _, name := range journalNames {
		if _, err := dir.Stat(name); err != nil {
			return err
		}
	}
	return nil
}
