package partition

import (
	"log/slog"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// snapshotEvery is what a log appends, in bytes, before its producers are written down again: what a start may have to replay.
	snapshotEvery = 1 << 20
	// snapshotAtClose is the same at a clean stop: to write a snapshot costs more than to replay less than this at the next start.
	snapshotAtClose = 16 << 10
	// snapshotsKept are the newest producer snapshots of a log. More than one, because the recovery of the transaction index may
	// have to begin at the one before the last.
	snapshotsKept = 3
)

// snapshot is the producer state as of offset. A snapshot must never know more than the log that a crash leaves: under durability=disk it
// is written when the log is durable up to there; under durability=os once the page cache has the log,
// and a start that finds a shorter log removes it.
type snapshot struct {
	offset  int64
	data    []byte
	writing bool
}

// snapshotSaved is the result of writing it.
type snapshotSaved struct{ err error }

func (k *keeper) takeSnapshot() {
	k.snapshot = &snapshot{offset: k.log.EndOffset(), data: k.producers.Snapshot()}
	k.snapshotBytes = 0
}

// saveSnapshot writes the pending snapshot as soon as it may be written.
func (k *keeper) saveSnapshot(ctx *actors.Context) {
	s := k.snapshot
	if s == nil || s.writing || k.ending == failed || k.config.Durability == protocol.DurabilityDisk && k.log.FlushedOffset() < s.offset {
		return
	}
	if k.log.WrittenOffset() < s.offset {
		return
	}
	s.writing = true
	log := k.log
	ctx.OffloadTo(k.threads, func() any { return &snapshotSaved{writeSnapshot(log, s.offset, s.data)} })
}

// writeSnapshot writes one and removes the oldest. Outside the actor.
func writeSnapshot(log *storage.Log, offset int64, data []byte) error {
	if err := log.WriteSnapshot(offset, data); err != nil {
		return err
	}
	offsets, err := log.Snapshots()
	if err != nil {
		return err
	}
	for _, old := range offsets[:max(0, len(offsets)-snapshotsKept)] {
		if err := log.RemoveSnapshot(old); err != nil {
			return err
		}
	}
	return nil
}

// snapshotSaved takes the result of writing it, and returns the offset it is of. After a refusal the next housekeep tries again.
func (k *keeper) snapshotSaved(m *snapshotSaved) (offset int64, err error) {
	offset = k.snapshot.offset
	k.snapshot = nil
	switch {
	case m.err == nil:
		k.snapshotAt = offset
	case isRefusal(m.err):
		k.snapshotBytes += snapshotEvery
	}
	return offset, m.err
}

// close ends the log of a clean stop outside the pool. From here on the log is not the actor's any more.
func (k *keeper) close(ctx *actors.Context, seal func()) {
	log, out := k.log, &logClosed{positioned: k.position(ctx)}
	var producers []byte
	if k.snapshotBytes >= snapshotAtClose {
		producers = k.producers.Snapshot()
	}
	name := func() {}
	if k.unnamed && k.nameAtClose && log.EndOffset() > 0 {
		name = k.naming(ctx)
	}
	save := k.txnIndexCheckpoint(log, ctx.Logger())
	ctx.OffloadTo(k.threads, func() any {
		name()
		seal()
		if save != nil {
			save()
		}
		out.err = closeClean(log, producers)
		out.position, out.start = log.Position(), log.StartOffset()
		return out
	})
}

// closeClean closes a log so that the next start needs to read nothing of it.
func closeClean(log *storage.Log, producers []byte) error {
	end := log.EndOffset()
	if err := log.Close(true); err != nil {
		return err
	}
	if producers == nil {
		return nil
	}
	return writeSnapshot(log, end, producers)
}

// txnIndexCheckpoint returns the blocking work of updating that file, or nil. The log works without it.
func (p *place) txnIndexCheckpoint(log *storage.Log, logger *slog.Logger) func() {
	save := log.TxnIndexCheckpoint()
	if save == nil {
		return nil
	}
	return func() {
		if err := save(); err != nil {
			logger.Warn("cannot update txnindex-checkpoint", "dir", log.Dir(), "error", err)
		}
	}
}
