package storage

import (
	"errors"
	"fmt"
	"io/fs"
)

// truncatingSuffix names the empty file that marks a truncation of a segment until it is durable. Earlier releases
// delete it as a temporary file.
const truncatingSuffix = ".truncating" + tempSuffix

// whileMarked runs a truncation, which shortens the segment at base, may remove later ones, and syncs both.
//
// A process that dies before the syncs leaves a shorter log in the page cache only. The next one would append to it,
// and a power loss could then bring the removed batches back at the offsets of acknowledged ones. The marker has that
// start do the syncs. It needs no sync itself, since after a power loss the log is what the disk has.
// Rejected: a sync of every log at an unclean start, which takes long with many logs.
func (sh *shared) whileMarked(base int64, truncate func() error) error {
	name := offsetName(base, truncatingSuffix)
	f, err := sh.files.fs.Create(sh.dir + "/" + name)
	if err == nil {
		err = f.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) && !Passing(err) { // a full disk must not prevent what frees it
		return fmt.Errorf("creating %q: %w", sh.dir+"/"+name, err)
	}
	if err := truncate(); err != nil {
		return err
	}
	if err := sh.remove(name); !Passing(err) {
		return err
	}
	return nil // the next start syncs once more
}

// finishTruncation makes durable what an interrupted truncation has done to the segment at base and the later ones.
func (r *recovery) finishTruncation(base int64) error {
	if err := newSegment(r.files, r.dir, base).syncAside(); err != nil {
		return err
	}
	if err := r.syncDir(); err != nil {
		return err
	}
	return r.remove(offsetName(base, truncatingSuffix))
}
