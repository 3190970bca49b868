package partition

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/space"
	"github.com/troupe-broker/troupe/partition/storage"
)

// intakeMemory is the pause between copies after which a directory forgets how much they have added.
const intakeMemory = 10 * time.Minute

var errNoRoom = errors.New("not enough free space for the move")

// DiskSpace measures the file system of a log directory. It leaves out reserved blocks, so that usage agrees with df.
func DiskSpace(fs env.FS) (space.Disk, error) {
	free, capacity, err := storage.DiskSpace(fs)
	return space.Disk{Capacity: capacity, Free: free}, err
}

// intake admits the bytes that moves copy into one log directory. Plans rest on sizes that may be stale, and
// partitions grow while they are copied, so this check has the last word. It is safe on any thread.
type intake struct {
	tails   *storage.Tails // knows the free space
	percent func() int     // HostConfig.DiskPercent
	growth  growth

	writing atomic.Int64 // admitted, and perhaps not yet reflected in the free space
	added   atomic.Int64 // admitted since the last pause of intakeMemory
	askedAt atomic.Int64 // monotonic
	refused atomic.Bool  // since the host last looked
}

func (i *intake) limit() int {
	if i.percent == nil {
		return space.Limit(0)
	}
	return space.Limit(i.percent())
}

// admit calls write, which adds at most piece bytes, if there is room for needed bytes. Otherwise the error has
// errNoRoom. A file system that reports no capacity has room.
func (i *intake) admit(now time.Duration, piece, needed int64, write func() error) error {
	if now-time.Duration(i.askedAt.Swap(int64(now))) > intakeMemory {
		i.added.Store(0)
	}
	others := i.writing.Add(piece) - piece
	defer i.writing.Add(-piece)
	var disk space.Disk
	disk.Free, disk.Capacity = i.tails.Space()
	if disk.Capacity > 0 && others+needed > disk.Room(i.limit(), i.added.Load()) {
		i.refused.Store(true)
		return fmt.Errorf("%w: %d more bytes would take the disk to %d%% or more; %d of %d bytes are free",
			errNoRoom, needed, i.limit(), disk.Free, disk.Capacity)
	}
	err := write()
	if err == nil {
		i.added.Add(piece)
	}
	return err
}

func shortageOf(err error) view.Shortage {
	switch {
	case errors.Is(err, errNoRoom):
		return view.AwaitsRoom
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return view.DiskFull
	}
	return view.NoShortage
}

// incoming reports whether a reassignment is still copying the partition to a node. Nothing depends on such a replica.
func incoming(p *protocol.HostedPartition, node protocol.NodeID) bool {
	return slices.Contains(p.Adding, node) && !slices.Contains(p.ISR, node)
}

// copyWithinLimit is copy, which an incoming replica does only while its disk stays below the limit.
func (a *replicaActor) copyWithinLimit(ctx *actors.Context, m *replication.Pulled) (err error) {
	bytes := int64(len(m.Batches))
	if a.incoming && bytes > 0 {
		err = a.intake.admit(ctx.Mono(), bytes, bytes, func() error { return a.copy(ctx, m) })
	} else {
		err = a.copy(ctx, m)
	}
	if bytes > 0 {
		view.SetShortage(a.handle, shortageOf(err))
	}
	return err
}
