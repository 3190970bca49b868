package archiver

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const noTicket = math.MaxInt64

// draft is a partition's log as the next entry should have it.
type draft struct {
	log *points.Log
	// basis is the catalog's log that it continues, or nil. offered is what the coordinator was last given.
	basis, offered *points.Log
	// pending is the lowest ticket of its objects that basis lacks, and unoffered of those that offered lacks.
	// Invariant: pending <= unoffered. Each is noTicket if there is no such object.
	pending, unoffered int64

	// The log is known to be part of this replica's, for as long as checked is not stale.
	handle  *view.Handle
	epoch   protocol.LeaderEpoch
	checked *storage.View
	// gapEnd is the offset up to which tiered storage replaces the local log, until the draft has caught up.
	// Invariant: it is 0 if tierDamaged is set.
	gapEnd      int64
	tierDamaged bool
	// unreadable says that its last round could not read some records.
	unreadable bool
	// retries counts the reads that have failed since the last stored piece, across sessions.
	retries int

	// synced is points.Log.Synced. pass is set if the log was started empty on this replica.
	synced int64
	pass   *pass
	// next replaces the draft when it has caught up. It lacks what compaction has removed.
	next *draft
}

// pass is the beginning of a read of a whole replica.
type pass struct {
	began     int64 // Unix milliseconds
	compacted compactions
}

func newDraft(basis *points.Log) *draft {
	d := &draft{log: basis, basis: basis, pending: noTicket, unoffered: noTicket}
	if basis != nil {
		d.synced = basis.Synced
	}
	return d
}

func sameStamp(a, b *points.Log) bool { return a == b || a != nil && b != nil && a.Stamp == b.Stamp }

// rebase reports whether all objects of the draft are safe after a later catalog.
func (d *draft) rebase(c *points.Catalog) bool {
	if d.log == nil {
		return false
	}
	now := c.Log(d.log.Partition)
	switch {
	case now != nil && sameStamp(now, d.offered):
		d.pending = d.unoffered
		if d.log == d.offered {
			d.log = now
		}
	case !sameStamp(now, d.basis):
		return false
	case d.log == d.basis:
		d.log = now
	}
	floor := c.Floor
	d.basis = now
	d.offered = nil
	if mutation.Is(mutation.BackupCollectsEarly) {
		floor = 0
	}
	if d.next != nil && d.next.pending < floor {
		d.next = nil
	}
	return d.pending >= floor
}

// offer returns the change for the next entry, or nil if there is none.
func (d *draft) offer(c *points.Catalog, stamp string) *points.Change {
	if d.log == d.basis {
		return nil
	}
	l := *d.log
	l.Stamp = stamp
	l.Synced = d.synced
	d.log = &l
	d.offered = &l
	d.unoffered = noTicket
	return new(points.ChangeOf(c.Log(l.Partition), &l))
}

// set takes a log with new objects.
func (d *draft) set(l *points.Log, ticket int64) {
	d.log = l
	d.pending = min(d.pending, ticket)
	d.unoffered = min(d.unoffered, ticket)
}

// restart empties the draft. like has the fields that say how the partition is stored.
func (d *draft) restart(like points.Log, v *view.View, start, ticket, now int64) {
	d.log = &points.Log{
		Partition: like.Partition, Topic: like.Topic, Kind: like.Kind, Key: like.Key, Began: ticket,
		Start: start, End: start, Last: tiering.LastBatch{Epoch: format.NoEpoch},
	}
	d.pending = noTicket
	d.unoffered = noTicket
	d.synced = 0
	d.pass = &pass{now, compactionsOf(v)}
	d.next = nil
}

// notePause keeps the time that does not count for the retention of restored records. Without it, they could expire on
// arrival in the next restore.
func (d *draft) notePause(v *view.View) {
	r, paused := view.OfView(v).Remote, int64(0)
	if r != nil && r.Head != nil && d.log.Start < r.Head.Restored.End {
		paused = r.Head.Restored.Paused
	}
	if l := *d.log; l.Paused != paused {
		l.Paused = paused
		d.log = &l
	}
}

func (d *draft) checkedFor(h *view.Handle, epoch protocol.LeaderEpoch) bool {
	return d.handle == h && d.epoch == epoch && !d.checked.Stale()
}

// diverges reports whether a leader's log does not continue the draft, which must end above its start. It reads.
func (d *draft) diverges(v *view.View) (bool, error) {
	l := d.log
	switch {
	case l.End > v.LogEndOffset:
		return true, nil
	case mutation.Is(mutation.BackupIgnoresDivergence):
		return false, nil
	case l.End > v.LocalStartOffset():
		span, err := v.Log.Locate(l.End-1, l.End, 0)
		if err != nil {
			return false, err
		}
		defer span.Release()
		if header := make(record.Batch, record.HeaderSize); span.Len > 0 {
			_, err := v.Log.Read(span, header)
			at := tiering.LastBatchOf(header)
			differs := at.Epoch != l.Last.Epoch || at.CRC != l.Last.CRC && at.CRC != 0 && l.Last.CRC != 0
			return differs || span.NextOffset != l.End, err
		}
	}
	if isLost(v, l.End-1) { // its epoch is not known, and the backup has the only copy
		return false, nil
	}
	return int32(view.EpochAt(v, l.End-1)) != l.Last.Epoch, nil
}

// mayMissTombstones reports whether a gap in the next records can hide a tombstone, or a marker, for earlier ones of
// the draft. Compaction keeps those for delete.retention.ms after it has first seen them, which is after the draft was
// last complete, or after the pass has read what they cancel. Half of that time is left for differences of clocks.
func (d *draft) mayMissTombstones(v *view.View, compacted compactions, now int64) bool {
	since := d.synced
	if d.pass != nil {
		since = max(since, d.pass.began)
		if d.pass.compacted == compacted {
			return false
		}
	}
	age := time.Duration(min(now-since, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	return d.log.Start < d.log.End && (v.Config.Compact || !v.Config.Mirrored) &&
		(age < 0 || age >= v.Config.DeleteRetention/2) && !mutation.Is(mutation.BackupMissesTombstones)
}
