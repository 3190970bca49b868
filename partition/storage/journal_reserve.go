package storage

import (
	"errors"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/env"
)

// journalReserveName is an empty file with as many blocks allocated as both journal files hold. The journal
// acknowledges records before their segments have blocks, and the disk may be full by the time that a start has to
// restore them. That start deletes the file.
const journalReserveName = "flush-journal-reserve"

// journalReserve is the state of that file. Only Journal.Write uses it.
type journalReserve struct {
	bytes int64
	// refusedIn is the journal epoch in which the disk last refused the blocks, as a quota does; 0 for none.
	refusedIn uint64
}

// holdReserve allocates the reserve if need be. It reports false if the disk refuses that. Blocks.
func (j *Journal) holdReserve() bool {
	r, needed := &j.reserve, int64(len(j.files))*j.files[j.active].size
	if r.bytes >= needed {
		return true
	}
	if r.refusedIn == j.epoch {
		return false
	}
	err := allocateReserve(j.fs, needed)
	if err != nil && !errors.Is(err, env.ErrUnsupported) {
		r.refusedIn = j.epoch
		return false
	}
	r.bytes = needed
	return true
}

func allocateReserve(files env.FS, bytes int64) error {
	f, err := files.Create(journalReserveName)
	first := err == nil
	if errors.Is(err, fs.ErrExist) {
		f, err = files.Open(journalReserveName, true)
	}
	if err != nil {
		return err
	}
	err = errors.Join(f.Reserve(0, bytes), f.Close())
	if err != nil && first {
		ReleaseJournalReserve(files) // a failed allocation may have taken the last free blocks
	}
	return err
}

// ReleaseJournalReserve frees the blocks that were kept for the records in the journal. A start calls it before it
// opens the logs. If it fails, a log that finds the disk full reports that and is retried. Blocks.
func ReleaseJournalReserve(files env.FS) { _ = files.Remove(journalReserveName) }
