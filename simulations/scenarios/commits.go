package scenarios

import (
	"errors"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

var commitsPartition = protocol.TopicPartition{Topic: protocol.TopicID{15: 1}}

// commitLog is StorageLog with a journal. Commits, flushes and drains run in any order, and a life of the process
// ends in a power loss, unless a disk operation has failed.
func commitLog(seed uint64, trace io.Writer) *sim.World {
	r := newStorageRun(seed, trace, func(*sim.Disk) {})
	r.dir, r.os, r.commits = storage.DirName(commitsPartition), false, &commitRun{storageRun: r, size: 12 << 10}
	if r.rng.Chance(0.02) { // large enough for paced writeback
		r.config.SegmentBytes, r.valueMax, r.commits.size = 2<<20, 60_000, 1<<20
	}
	return r.live()
}

// commitRun does for one log what the flusher does.
type commitRun struct {
	*storageRun
	size    int64 // of a journal file, initially
	journal *storage.Journal
	tasks   []*storage.FlushTask // in flight
}

// readJournal adds the journal's entries to the options of a recovery.
func (c *commitRun) readJournal(o *storage.Options) bool {
	found, err := storage.ReadJournal(c.files, false)
	if err != nil {
		return c.excuse("reading the journal: %v", err)
	}
	o.Journal, c.journal, c.tasks = found.Entries[commitsPartition], storage.NewJournal(c.files, c.size, found), nil
	return true
}

// beginJournal empties the journal after a recovery.
func (c *commitRun) beginJournal() bool {
	err := errors.Join(storage.FlushNow(c.files, c.log)...)
	if err == nil {
		err = c.journal.Begin()
	}
	return err == nil || c.excuse("starting the journal: %v", err)
}

func (c *commitRun) take(t *storage.FlushTask) {
	if t != nil {
		c.tasks = append(c.tasks, t)
	}
}

// advance takes the tasks that are due, and finishes some that are in flight.
func (c *commitRun) advance() error {
	l := c.log
	c.take(l.CommitTask())
	if !l.Committing() && l.FlushedOffset() < l.EndOffset() {
		c.take(l.RecordsTask())
	}
	if l.Maintain() && c.rng.Chance(0.3) {
		c.take(l.FlushTask())
	}
	for len(c.tasks) > 0 && c.rng.Chance(0.6) {
		i := c.rng.IntN(len(c.tasks))
		t := c.tasks[i]
		c.tasks = slices.Delete(c.tasks, i, i+1)
		if err := l.Flushed(t, c.run(t)); err != nil || c.process.Dead() {
			return err
		}
		c.floor = max(c.floor, l.FlushedOffset())
	}
	if c.journal.Drainable() && c.rng.Chance(0.7) {
		if err := c.journal.Drain()(); err == nil {
			c.journal.Drained()
		} else {
			c.excuse("draining: %v", err)
			if !storage.Passing(err) {
				c.process.Kill() // the flusher takes every log offline
			}
		}
	}
	return nil
}

func (c *commitRun) run(t *storage.FlushTask) error {
	if n := t.JournalBytes(); n > 0 && c.rng.Chance(0.85) && c.journal.Fits(1, n) {
		tasks := []*storage.FlushTask{t}
		c.journal.Written(c.journal.Write(tasks))
		if work := storage.WriteBehind(tasks); work != nil {
			work()
		}
	}
	if t.Journaled() {
		return nil
	}
	return t.Run()
}
