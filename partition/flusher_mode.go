package partition

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/iomode"
	"github.com/troupe-broker/troupe/partition/storage"
)

// IOMode is log.io.mode: how segments with durability=disk are written.
type IOMode string

// The values of log.io.mode.
const (
	IOAuto     IOMode = "auto"
	IODirect   IOMode = "direct"
	IOBuffered IOMode = "buffered"
)

// trialCommitMin is the size from which a commit says something about the disk's throughput.
const trialCommitMin = 128 << 10

// modeChooser is the part of a flusher that applies log.io.mode to its directory.
type modeChooser struct {
	dir     string
	setting IOMode
	scale   int64 // HostConfig.SizeScale
	tails   *storage.Tails

	trial  *iomode.Trial // nil unless one is running
	gaveUp bool          // on direct writes, and has logged that
}

// directProbed says whether the file system offers direct writes.
type directProbed struct{ supported bool }

// probeDirect blocks.
func probeDirect(fs env.FS) directProbed {
	direct, ok := fs.(env.DirectFS)
	return directProbed{ok && direct.SupportsDirect()}
}

func (c *modeChooser) begin(ctx *actors.Context, m directProbed) {
	switch {
	case c.setting == IOBuffered:
		c.choose(ctx, false, "log.io.mode=buffered")
	case !m.supported:
		c.giveUp(ctx, "direct I/O needs ext4 or XFS on Linux")
	case c.setting == IODirect:
		c.choose(ctx, true, "log.io.mode=direct")
	default:
		c.trial = iomode.NewTrial(iomode.SampleBytes / c.scale)
		c.choose(ctx, true, "it takes less CPU; the first heavy load compares the throughput of both modes")
	}
}

func (c *modeChooser) choose(ctx *actors.Context, direct bool, reason string) {
	mode := IOBuffered
	if direct {
		mode = IODirect
	}
	c.tails.SetDirect(direct)
	ctx.Logger().Info("chose the I/O mode for segments", "dir", c.dir, "mode", mode, "reason", reason)
}

func (c *modeChooser) giveUp(ctx *actors.Context, reason string) {
	c.trial, c.gaveUp = nil, true
	if c.setting == IODirect {
		ctx.Logger().Warn("cannot honour log.io.mode=direct", "dir", c.dir, "reason", reason)
	}
	c.choose(ctx, false, reason)
}

// check notices that the disk has rejected a direct write.
func (c *modeChooser) check(ctx *actors.Context) {
	if err := c.tails.Unsupported(); err != nil && !c.gaveUp {
		c.giveUp(ctx, err.Error())
	}
}

// committed notes a commit that has written and synced its segment.
func (c *modeChooser) committed(ctx *actors.Context, took time.Duration, bytes int64) {
	if c.trial == nil || bytes < trialCommitMin/c.scale {
		return
	}
	c.trial.Committed(ctx.Mono(), took, bytes)
	if !c.trial.Done() {
		c.tails.SetDirect(c.trial.Direct())
		return
	}
	direct, buffered := c.trial.Rates()
	reason := fmt.Sprintf("large commits reached %.0f MB/s direct and %.0f MB/s buffered", direct/1e6, buffered/1e6)
	c.choose(ctx, c.trial.Direct(), reason)
	c.trial = nil
}

// hugePages returns the source of memory for direct writes, or nil.
func (h *Host) hugePages() env.HugePages {
	for _, d := range h.dirs {
		if pages, ok := d.fs.(env.HugePages); ok {
			return pages
		}
	}
	return nil
}
