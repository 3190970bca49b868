package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/env"
)

const (
	// writebackStep is how many bytes background work queues at the disk, and so what a commit can find ahead of it.
	writebackStep = 512 << 10
	// writebackHurried replaces it while the background work is falling behind, and for large commits.
	// flushing.syncStep assumes this size.
	writebackHurried = 2 << 20
	// catchUpPasses bounds how often a flush writes back what was appended during its previous pass.
	catchUpPasses = 3
)

// syncState orders the syncs of one segment file. The kernel reports a write error to one sync per descriptor, and a
// commit, a flush and a drain can all sync the file at once: each of them must learn of it.
type syncState struct {
	mu  sync.Mutex
	err error // the first failure; guarded by mu

	// The bytes between submitted and appended are probably dirty. They only steer writeback.
	submitted, appended atomic.Int64
}

// do runs a call that sends the file up to the byte end to the disk, unless an earlier one failed.
func (s *syncState) do(end int64, call func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	err := call()
	if err == nil {
		s.submitted.Store(end)
	} else if !errors.Is(err, env.ErrUnsupported) && !Passing(err) {
		s.err = err
	}
	return err
}

func (s *syncState) sync(f env.File) error { return s.do(s.appended.Load(), f.Sync) }

// failure returns the error of an earlier sync, after waiting for one in progress.
func (s *syncState) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// wrote notes an append of the bytes [from, to).
func (s *syncState) wrote(from, to int64) {
	if s.appended.Swap(to) != from { // opened or truncated since the last one
		s.submitted.Store(from)
	}
}

func (s *syncState) dirty() int64 { return s.appended.Load() - s.submitted.Load() }

// fullSteps is the size of the file, rounded down to writebackStep.
func (s *syncState) fullSteps() int64 { return s.appended.Load() / writebackStep * writebackStep }

// WriteBehind returns the work of writing back the segments of journaled tasks that have a full step of dirty bytes, or
// nil. Otherwise a commit that is too large for the journal would sync everything since the last drain. The next sync
// of a segment reports any error. For a log with a tail, Tail.Spill does this.
func WriteBehind(tasks []*FlushTask) (work func()) {
	var due []*segment
	for _, t := range tasks {
		s := t.active()
		if t.journaled && s.file.syncs.dirty() >= writebackStep && !slices.Contains(due, s) {
			due = append(due, s)
		}
	}
	if due == nil {
		return nil
	}
	return func() {
		var p pacer
		for _, s := range due {
			_ = p.writeUpTo(s.file, s.file.syncs.fullSteps()) // syncState keeps it
		}
	}
}

// pacer sends dirty segments to the disk in steps, so that the sync that follows does not queue them all at once.
type pacer struct {
	// behind reports, given the bytes sent so far, whether to take larger steps.
	behind       func(sent int64) bool
	sent, queued int64
}

func (p *pacer) step() int64 {
	if p.behind != nil && p.behind(p.sent) {
		return writebackHurried
	}
	return writebackStep
}

// writeBack sends what s holds now.
func (p *pacer) writeBack(s *segment) error { return p.writeUpTo(s.file, s.file.syncs.appended.Load()) }

// catchUp is writeBack, repeated a few times while appends leave more than a step for the sync to queue at once.
func (p *pacer) catchUp(s *segment) error {
	err := p.writeBack(s)
	for i := 0; i < catchUpPasses && err == nil && s.file.syncs.dirty() > writebackHurried; i++ {
		err = p.writeBack(s)
	}
	return err
}

// writeUpTo sends x up to the byte end. It skips a file that is closed or does not support that.
func (p *pacer) writeUpTo(x *file, end int64) error {
	open, _ := x.pinOpen()
	if open == nil {
		return nil
	}
	defer x.unpin()
	f, ok := open.(env.WritebackFile)
	state := &x.syncs
	for ok {
		from, step := state.submitted.Load(), p.step()
		to := min(end, (from/step+1)*step)
		if to <= from {
			return nil
		}
		p.sent, p.queued = p.sent+to-from, p.queued+to-from
		wait := p.queued >= step
		if wait {
			p.queued = 0
		}
		err := state.do(to, func() error { return f.Writeback(from, to-from, wait) })
		if ok = err == nil; !ok && !errors.Is(err, env.ErrUnsupported) {
			return fmt.Errorf("writing back %q: %w", x.name(), err)
		}
	}
	state.submitted.Store(end) // left to the sync
	return nil
}

// syncAside makes the records of s durable through a descriptor of its own, so it works after s was dropped. If the
// file is gone, it makes the removal durable: a crash must not bring the file back torn.
func (s *segment) syncAside() error {
	f, err := s.file.files.fs.Open(s.path(logSuffix), true)
	if errors.Is(err, fs.ErrNotExist) {
		return s.syncName()
	}
	if err != nil {
		return fmt.Errorf("opening %q: %w", s.path(logSuffix), err)
	}
	err = s.file.syncs.sync(f)
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("syncing %q: %w", s.path(logSuffix), err)
	}
	return nil
}

// syncName syncs the directory of s, unless the log was deleted or moved.
func (s *segment) syncName() error {
	if err := s.file.files.fs.SyncDir(s.file.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("syncing %q: %w", s.file.dir, err)
	}
	return nil
}
