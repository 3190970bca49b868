package cache

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

const (
	// Chunks in memory take at most memoryBytesMax, and the memory limit divided by memoryDivisor. One always fits.
	memoryBytesMax, memoryDivisor = 256 << 20, 16
	// memoryKept is how long a chunk stays in memory before it is spilled: written to a file.
	memoryKept = 2 * time.Second
	spillsMax  = 2 // at once
	// diskRetryAfter is the backoff after a failed spill.
	diskRetryAfter = 5 * time.Second
)

// disk is the actor's state for moving chunks from memory to files.
type disk struct {
	inMemory     []*entry // oldest first
	spills       int
	files        uint64
	garbage      []string // files to remove
	diskFailed   bool     // the last spill has, so the cache is only as large as its memory
	diskFailedAt time.Duration
}

// relieve frees the memory that it can, and returns the chunks to spill. The caller holds the lock.
func (d *downloader) relieve(needed bool) (spills []*entry) {
	now, s := d.ctx.Mono(), &d.schedule
	before := s.memory
	short := func() bool { return needed && s.memory == before || s.memory > s.memoryHigh() }
	for _, en := range d.inMemory {
		if en.spilling || en.memory == nil {
			continue
		}
		stuck := d.diskFailed && now-en.usedAt >= inUse
		if en.state == ready && en.isIdle() && !en.pin.holds(now) && (stuck || short()) {
			d.evict(en)
		}
		// Without a disk, a client that does not read its response loses it, or it would block the others.
		if en.state == evicted && (en.lent == 0 || stuck && needed && short()) {
			d.free(en)
		}
	}
	d.inMemory = slices.DeleteFunc(d.inMemory, func(en *entry) bool { return en.memory == nil })
	if d.diskFailed && now-d.diskFailedAt < diskRetryAfter {
		return nil
	}
	for _, en := range d.inMemory {
		if d.spills < spillsMax && !en.spilling && (short() || now-en.readyAt >= memoryKept) {
			d.spills++
			en.spilling = true
			spills = append(spills, en)
		}
	}
	return spills
}

// free releases a chunk's memory. The caller holds the lock.
func (d *downloader) free(en *entry) {
	en.memory.Release()
	en.memory = nil
	d.schedule.free(en)
	d.changed = d.changed || d.schedule.queued > 0
}

func (d *downloader) spill(en *entry) {
	d.files++
	name := DirName + "/" + strconv.FormatUint(d.files, 10)
	var f env.File
	d.store.Offload(func() (err error) {
		f, err = d.write(name, en.memory.Bytes()[:en.index.bytes])
		return err
	}, func(err error) {
		d.spills--
		d.diskFailed = err != nil
		if err != nil {
			d.spillFailed(en, err)
		} else {
			d.spilled(en, name, f)
		}
	})
}

// spilled moves a chunk's readers to its file.
func (d *downloader) spilled(en *entry, name string, f env.File) {
	d.Report(d.ctx, taskCache, nil)
	d.lock()
	en.spilling = false
	en.file = name
	en.opened = f
	last := d.lend(en)
	d.free(en)
	if en.state == evicted {
		d.garbage = append(d.garbage, name)
	}
	d.unlock()
	d.store.Offload(last.Close, func(err error) {
		if err != nil {
			d.discard(en)
		}
	})
}

// spillFailed leaves the disk, which may be full, to the logs.
func (d *downloader) spillFailed(en *entry, err error) {
	d.diskFailedAt = d.ctx.Mono()
	// The error wraps nothing, because it says nothing about the store.
	d.Report(d.ctx, taskCache, fmt.Errorf("writing to the remote cache: %v; reads continue from memory", err))
	d.lock()
	defer d.unlock()
	en.spilling = false
	d.evictFiles()
}

// write returns the open file. It runs outside the actor.
func (d *downloader) write(name string, data []byte) (env.File, error) {
	f, err := d.FS.Create(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.FS.Mkdir(DirName); err == nil || errors.Is(err, fs.ErrExist) {
			f, err = d.FS.Create(name)
		}
	}
	if err != nil {
		return nil, err
	}
	if _, err = f.WriteAt(data, 0); err != nil {
		_ = f.Close()
		_ = d.FS.Remove(name) // else the next start does it
		return nil, err
	}
	return f, nil
}

func (d *downloader) removeFiles() {
	for _, name := range d.garbage {
		d.ctx.Offload(func() any {
			_ = d.FS.Remove(name) // else the next start does it
			return nil
		})
	}
	d.garbage = nil
}
