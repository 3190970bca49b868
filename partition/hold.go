package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/hold"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/space"
)

// Holds lets the retention and the compaction of a node's replicas wait for Iceberg tables.
type Holds = hold.Holds

// HoldPolicy says what a topic's retention waits for.
type HoldPolicy = hold.Policy

// HoldDiskPercent is the usage of a disk from which retention does not wait.
const HoldDiskPercent = hold.DiskPercent

// HoldRetention gives the replicas of a table their Holds. It must precede the host and tiered storage.
func HoldRetention(t *Table, policy func(protocol.TopicID) HoldPolicy) *Holds {
	view.OfTable(t).Holds = hold.New(policy)
	return view.OfTable(t).Holds
}

// holdCheck is how often a replica whose retention waits looks at the table's offsets, the time and the free space.
const holdCheck = time.Second

// holding is the part of a keeper that waits for a table.
type holding struct {
	heldUpTo  int64 // the log start offset that retention wants and may not have yet, or 0
	holdTimer bool  // a holdDue is scheduled
}

type holdDue struct{}

func (k *keeper) disk() (d space.Disk) {
	d.Free, d.Capacity = k.tails.Space()
	return d
}

// allowed returns how far retention may move the log start offset now, if it wants to move it to wanted.
func (k *keeper) allowed(ctx *actors.Context, wanted int64) int64 {
	if k.tableHolds == nil {
		return wanted
	}
	start := k.tableHolds.Allow(hold.Request{
		Partition: k.handle.Partition, Start: k.log.StartOffset(), Wanted: wanted, Disk: k.disk(),
		Now: ctx.Now().UnixMilli(),
	})
	k.heldUpTo = 0
	if start < wanted {
		k.heldUpTo = wanted
		k.scheduleHold(ctx)
	}
	return start
}

func (k *keeper) scheduleHold(ctx *actors.Context) {
	if !k.holdTimer {
		k.holdTimer = true
		ctx.After(holdCheck, holdDue{})
	}
}

// heldTombstones returns compaction.Options.Held.
func (k *keeper) heldTombstones(ctx *actors.Context) func(next, horizon int64) bool {
	if k.tableHolds == nil {
		return nil
	}
	return k.tableHolds.Tombstones(k.handle.Partition, k.disk(), ctx.Now().UnixMilli())
}

// checkHold applies retention once it can remove something. Each earlier attempt could roll the active segment.
func (a *replicaActor) checkHold(ctx *actors.Context) {
	a.write(ctx)
	a.holdTimer = false
	if a.ending != serving || a.heldUpTo == 0 {
		return
	}
	if len(a.starts) > 0 || a.readingAge { // retain would do nothing
		a.scheduleHold(ctx)
	} else if a.allowed(ctx, a.heldUpTo) > a.log.StartOffset() {
		a.fail(ctx, a.retain(ctx, a.retainable()))
	}
}
