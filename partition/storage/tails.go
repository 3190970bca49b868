package storage

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/tail"
)

const (
	// spillBytes is the size from which a tail is worth writing, although the journal has it.
	spillBytes = 1 << 20
	// directBytesMin is the smallest direct write. Smaller ones would wait for the disk one by one, whereas the kernel
	// writes the page cache of many files at once.
	directBytesMin = 32 << 10
	// bufferedKept is how much of a tail stays in memory although the page cache has it too. Followers are served from
	// it within the feeder's turn.
	bufferedKept = 256 << 10

	// Appends are admitted by a measurement of the free space that is at most spaceValid old, or spaceValidLow if
	// little was free. Work on the disk repeats it after a quarter of that time.
	spaceValid    = 200 * time.Millisecond
	spaceValidLow = 20 * time.Millisecond
	// Records leave 1/spaceMarginShare of the disk, and at most spaceMarginMax bytes, to indexes and checkpoints.
	spaceMarginShare = 256
	spaceMarginMax   = 4 << 20
)

// errNoSpace refuses an append that its segment could not take later.
var errNoSpace = fmt.Errorf("appending to the log: %w", syscall.ENOSPC)

// TailsConfig describes the tails of one log directory.
type TailsConfig struct {
	FS    env.FS
	Clock env.Clock
	// Account is the directory's memory. With nil, nothing stays cached, and the caller bounds what is unwritten.
	Account *tail.Account
	// Adaptive lets a log use the page cache while consumers lag behind its tail, even if the mode is direct.
	Adaptive bool
	// Scale divides the size thresholds, so that the small loads of a simulation reach them. 0 means 1.
	Scale int64
}

// Tails is what the tails of one log directory share: memory, free disk space and the I/O mode. Any goroutine may use
// it.
type Tails struct {
	config TailsConfig
	direct atomic.Bool
	// unsupported is why direct writes have stopped working.
	unsupported atomic.Pointer[error]
	// space is nil until the first measurement.
	space atomic.Pointer[spaceReading]

	mu sync.Mutex
	// active are the tails that were appended to recently, or still have work. Invariant: exactly these are listed.
	active []*Tail
}

// spaceReading is one measurement of the file system.
type spaceReading struct {
	at time.Duration // monotonic
	// limit is the value of Account.Appended at which the disk is full.
	limit int64
	// capacity leaves out the blocks that are reserved for root. It is 0 if unknown.
	capacity int64
	// low says that the tails might not fit. The journal then takes only records that their segment already has.
	low bool
}

func (r *spaceReading) validFor() time.Duration {
	if r.low {
		return spaceValidLow
	}
	return spaceValid
}

// NewTails begins in the buffered mode.
func NewTails(config TailsConfig) *Tails {
	config.Scale = max(config.Scale, 1)
	if config.Account == nil {
		config.Account = tail.NewPool(0, nil).Account(1)
	}
	return &Tails{config: config}
}

// SetDirect selects the mode of the following writes.
func (d *Tails) SetDirect(direct bool) { d.direct.Store(direct) }

// Direct reports whether large writes bypass the page cache.
func (d *Tails) Direct() bool { return d.direct.Load() && d.Unsupported() == nil }

// Unsupported returns the error for which direct writes were given up, or nil.
func (d *Tails) Unsupported() error {
	if err := d.unsupported.Load(); err != nil {
		return *err
	}
	return nil
}

func (d *Tails) scaled(bytes int64) int64 { return bytes / d.config.Scale }

// now is the monotonic time. The tail of a log without a directory's flusher has no clock, and nothing in it expires.
func (d *Tails) now() time.Duration {
	if d.config.Clock == nil {
		return 0
	}
	return d.config.Clock.Mono()
}

// MeasureSpace reads the free space, unless that was done very recently and there was plenty. Blocks.
func (d *Tails) MeasureSpace() {
	now := d.now()
	if last := d.space.Load(); last != nil && !last.low && now-last.at < spaceValid/4 {
		return
	}
	// This is read first: a write beside the measurement then counts twice, and not never.
	settled := d.config.Account.Settled()
	reading := &spaceReading{at: now, limit: math.MaxInt64, low: true}
	free, capacity, err := DiskSpace(d.config.FS)
	if err == nil && capacity > 0 {
		reading.limit, reading.capacity = settled+free, capacity
		reading.low = free < reserveFree+d.config.Account.Share()
	}
	d.space.Store(reading)
}

// DiskSpace measures a file system. It leaves out reserved blocks, so that usage agrees with df. Blocks.
func DiskSpace(fs env.FS) (free, capacity int64, err error) {
	free, capacity, err = fs.Space()
	if err != nil {
		return 0, 0, err
	}
	if fs, ok := fs.(interface{ Reserved() int64 }); ok {
		capacity = max(capacity-fs.Reserved(), free)
	}
	return free, capacity, nil
}

// Space returns the last measurement, less what has been appended since or is still unwritten. The capacity is 0 if it
// is unknown.
func (d *Tails) Space() (free, capacity int64) {
	r := d.space.Load()
	if r == nil {
		return math.MaxInt64, 0
	}
	return max(r.limit-d.config.Account.Appended(), 0), r.capacity
}

// fits reports whether the disk has room for a file of size bytes to grow.
func (d *Tails) fits(size, growth int64) bool {
	free, capacity := d.Space()
	needed := tail.RoundUp(size+growth) - tail.RoundUp(size)
	return needed <= free-min(capacity/spaceMarginShare, spaceMarginMax)
}

func (d *Tails) lowOnSpace() bool {
	r := d.space.Load()
	return r != nil && r.low
}

func (d *Tails) list(t *Tail) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = append(d.active, t)
}

// Unwritten returns the tails that hold unwritten bytes which the disk has not refused.
func (d *Tails) Unwritten() []*Tail {
	d.mu.Lock()
	all := slices.Clone(d.active)
	d.mu.Unlock()
	return slices.DeleteFunc(all, func(t *Tail) bool { return t.unwritten.Load() == 0 || t.Err() != nil })
}

// Sweep frees what has not been used for a while, and returns the tails for which Tail.Rest has work. The flusher calls
// it about once a second, for as long as it reports more.
func (d *Tails) Sweep() (idle []*Tail, more bool) {
	cached := d.config.Account.Pool().Expire(d.now())
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = slices.DeleteFunc(d.active, func(t *Tail) bool {
		rest, listed := t.sweep()
		if rest {
			idle = append(idle, t)
		}
		return !listed
	})
	return idle, len(d.active) > 0 || cached
}
