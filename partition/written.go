package partition

import (
	"errors"
	"io/fs"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

// writeIfDue has the tail written under durability=os, where records count once the page cache has them.
func (k *keeper) writeIfDue(ctx *actors.Context) {
	if k.ending != serving || k.config.Durability == protocol.DurabilityDisk || k.writeAt != 0 {
		return
	}
	if k.log.WrittenOffset() < k.log.EndOffset() {
		k.writeTail(ctx, 0)
	}
}

// writeTail hands a storage.WriteTask to the flusher, unless it has one.
func (k *keeper) writeTail(ctx *actors.Context, allocate int64) {
	if k.writing {
		return
	}
	k.writing = true
	task := k.log.WriteTask(k.config.Durability != protocol.DurabilityDisk, allocate)
	ctx.Send(k.flusher, &writeTail{task: task, from: ctx.Self()})
}

// tailWritten takes the result of writeTail.
func (a *replicaActor) tailWritten(ctx *actors.Context, m *writeTail) {
	a.writing, a.measured, a.writeAt = false, true, 0
	if a.ending == failed {
		return
	}
	before := a.log.WrittenOffset()
	err := a.log.Wrote(m.task)
	switch {
	case isRefusal(err):
		a.writeAt = ctx.Mono() + flushRetry
		a.noteWrite(ctx, false, err)
		a.stall(ctx)
	case err != nil:
		a.fail(ctx, err)
	case a.log.WrittenOffset() > before:
		a.machine.Written(a.log.WrittenOffset())
		a.moved = true
	}
}

// stall responds to a disk that refuses bytes which are in the tail already, as when another process has just filled
// it. They stay there and are written when there is room. Nobody waits for that: producers get an error, another
// replica leads if possible, and retention goes on without the producer snapshot.
func (a *replicaActor) stall(ctx *actors.Context) {
	err := a.log.Tail().Err()
	if !storage.Passing(err) {
		return
	}
	a.write(ctx)
	a.settle(ctx)
	if a.log.WrittenOffset() < a.log.EndOffset() {
		a.machine.Stalled(err.Error(), a.out)
		a.reply(ctx)
	}
	a.giveWay(ctx, err)
	if a.snapshot != nil && !a.snapshot.writing {
		a.snapshotSaved(ctx, &snapshotSaved{storage.Refusal(err)})
	}
}

// releaseFormer writes the tail of the partition's last log before its files are opened again. The new log may lead in
// the same epoch, so it needs every record that a follower has seen. Blocks.
func releaseFormer(o *opening) error {
	if o.former == nil {
		return nil
	}
	err := o.former.ReleaseTail()
	if errors.Is(err, fs.ErrNotExist) && (o.previous != nil || o.refetch != nil) {
		return nil // the repair takes these records from another replica too
	}
	return err
}

// releaseToSetAside writes the tail of a former replica. A full disk must not keep the log for the sake of records that
// never counted here. Blocks.
func releaseToSetAside(log *storage.Log) error {
	if err := log.ReleaseTail(); isRefusal(err) {
		return log.WriteFlushed()
	}
	return nil // after any other error, the files are all that is left
}
