package partition

import (
	"errors"
	"io/fs"
	"log/slog"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// flushRetry is how long a flush waits that found the disk full.
	flushRetry = time.Second
	// expiryPause is twice the default delivery.timeout.ms, and less than the default log.retention.check.interval.ms.
	expiryPause = 4 * time.Minute
	// flushBytesOS is what durability=os appends, in bytes, before it flushes in the background: what a start may have to scan. A log
	// with larger segments flushes a segment at a time, as Kafka does.
	flushBytesOS = 1 << 30
	// flushTimeOff is the flush.ms from which it means never; the default is the largest number of milliseconds there is.
	flushTimeOff = 365 * 24 * time.Hour
)

// keeper keeps the log of a replica, whatever its role is: it appends, has the log flushed, moves its start, writes its producers down, puts
// compacted segments in place and tells the host where it stands. How far records are committed it is told. An error that it returns is
// the end of the log: its actor calls fail.
type keeper struct {
	*place
	handle    *Handle
	config    *protocol.LogConfig // shared
	log       *storage.Log
	producers *producer.State // the machine changes it with the log

	starts    []startMove              // that are not durable yet, oldest first
	snapshot  *snapshot                // of the producers, on its way to the disk
	rounding  *cleaner.BeginRound      // waits for a flush
	replacing *cleaner.ReplaceSegments // waits for a snapshot, or for the flush that puts it in place

	ending      ending
	passing     bool // failed by what passes
	moved       bool // something in the View changed since it was published
	unnamed     bool // there is no partition.metadata yet
	nameAtClose bool // closeLog said so
	touched     bool // the host knows that there is something to checkpoint
	reporting   bool // housekeep is answered when the flush that runs has ended
	fullISR     bool // the controller's last decision has every replica in the ISR

	flushing    bool          // a flush is with the flusher
	flushWanted bool          // flush was called while one was
	unflushed   int64         // bytes appended since the last flush was asked for
	behind      int64         // records appended since then
	flushAt     time.Duration // monotonic: a flush is due, under durability=os or after a full disk; 0 for none

	writing    bool          // a writeTail is with the flusher
	writeAt    time.Duration // monotonic: a refused one is repeated; 0 for none
	readingAge bool          // retention waits for ageRead

	expiredAt time.Duration // monotonic: the last expiry of producers; 0 for none

	snapshotBytes int64 // appended since the last producer snapshot: what a start has to replay
	snapshotAt    int64 // offset of the newest producer snapshot on the disk; -1 if there is none

	unsavedStart
	tiered
	holding
}

// place is what the partitions of one log directory have in common. Immutable once the host runs.
type place struct {
	dir           string
	fs            env.FS
	files         *storage.Files
	tails         *storage.Tails
	threads       actors.Threads // for all blocking work on the directory but the flusher's
	host, flusher actors.PID
	node          protocol.NodeID
	coordinators  verification.Coordinators
	replication   Replication
	system        *actors.System
	onDamage      func(repaired bool) // HostConfig.OnDamage
	// producerExpiry is how long an idle producer is remembered, as of now. Any goroutine.
	producerExpiry     func() time.Duration
	inTouch            func() bool          // of HostConfig
	leaseEnd           func() time.Duration // of HostConfig
	onAcknowledgedLost func(offsets int64)  // of HostConfig
	intake             *intake
	counted            counted // for intake.growth
	meter              *DiskMeter
	remoteStorage      *RemoteStorage // nil: there is none
	tableHolds         *Holds         // nil: retention waits for nothing
}

// ending says why a log takes nothing any more.
type ending uint8

const (
	serving ending = iota
	failed         // the log is offline; the actor has stopped itself
	dropped        // the topic was deleted
	closing        // clean stop: waiting for the last flush
	closed         // clean stop: the log is being closed, outside the actor
)

// append puts the batches of a turn into the tail of the log, and the transactions they abort into its index. A refusal (isRefusal)
// leaves the log as it was if it still ends where out begins. A failure of the index, even for want of space, ends the log: its readers
// would see aborted records.
func (k *keeper) append(ctx *actors.Context, out *replica.Out, stored time.Time) error {
	if out.Begin != k.log.EndOffset() { // I-OFFSETS
		invariant.Check(false, "%v: the turn begins at %d, the log ends at %d", k.handle.Partition, out.Begin, k.log.EndOffset())
	}
	if err := k.log.AppendCopies(out.Batches, stored); err != nil {
		return err
	}
	if out.End != k.log.EndOffset() {
		invariant.Check(false, "%v: the log ends at %d after a turn up to %d", k.handle.Partition, k.log.EndOffset(), out.End)
	}
	for _, ended := range out.Aborted {
		if err := k.log.AppendAborted(replication.AbortedTxn(ended)); err != nil {
			return err
		}
	}
	records, bytes := out.End-out.Begin, int64(out.Bytes)
	k.meter.appended.Add(bytes)
	k.unflushed += bytes
	k.snapshotBytes += bytes
	k.behind += records
	k.touch(ctx)
	return nil
}

// flushIfDue asks for the flush that the configuration wants by now: under durability=disk of everything at once; under
// durability=os at flush.messages, after flushBytesOS or a segment's worth of bytes, and flush.ms after the first unflushed append. What these leave
// is flushed by the host's housekeep.
func (k *keeper) flushIfDue(ctx *actors.Context) {
	if k.ending == failed || k.ending == closed || k.log.FlushedOffset() == k.log.EndOffset() {
		return
	}
	if k.flushAt != 0 || k.commit(ctx) || k.log.Committing() || k.flushing {
		return
	}
	c := k.config
	switch {
	case c.Durability == protocol.DurabilityDisk,
		k.ending == closing,
		k.unflushed >= max(c.SegmentBytes, flushBytesOS),
		c.FlushMessages > 0 && k.behind >= c.FlushMessages:
		k.flushRecords(ctx)
	case c.FlushTime > 0 && c.FlushTime < flushTimeOff:
		k.flushAt = ctx.Mono() + c.FlushTime
	}
}

// commit has the appended records made durable, if the log can do that apart from its other files.
func (k *keeper) commit(ctx *actors.Context) bool {
	task := k.log.CommitTask()
	if task == nil {
		return false
	}
	k.unflushed, k.behind = 0, 0
	ctx.Send(k.flusher, &flush{task: task, from: ctx.Self()})
	if k.log.Maintain() {
		k.flush(ctx)
	} else if task := k.log.IndexTask(); task != nil {
		k.flushing, k.flushWanted = true, false
		ctx.Send(k.flusher, &flush{task: task, from: ctx.Self()})
	}
	return true
}

// flush hands the log to the flusher, if there is anything to make durable and no flush is running.
func (k *keeper) flush(ctx *actors.Context) {
	k.flushWanted = k.flushing
	if !k.flushing {
		k.handOver(ctx, k.log.FlushTask())
	}
}

// flushRecords is flush for those who wait for records.
func (k *keeper) flushRecords(ctx *actors.Context) {
	if !k.flushing {
		k.handOver(ctx, k.log.RecordsTask())
	}
}

func (k *keeper) handOver(ctx *actors.Context, task *storage.FlushTask) {
	if task == nil {
		return
	}
	k.flushing = true
	k.unflushed, k.behind, k.flushAt = 0, 0, 0
	ctx.Send(k.flusher, &flush{task: task, from: ctx.Self()})
}

// flushEnded takes the result of a flush. The log itself re-validates it against its truncation counter. With a full disk nothing is
// flushed, and it is tried again.
func (k *keeper) flushEnded(ctx *actors.Context, m *flushed) (done bool, err error) {
	removed, trimmed := m.task.Removed(), m.task.IsTrim()
	err = k.log.Flushed(m.task, m.err)
	k.noteWrite(ctx, true, err)
	switch {
	case err == nil:
		k.goOnRemoving(ctx)
		return true, nil
	case !isRefusal(err):
		return false, err
	case removed > 0: // there is room now
		k.flush(ctx)
	default:
		message := "flush postponed: the disk is full"
		if !lacksSpace(err) {
			message = "flush postponed: the system is short of file descriptors or memory"
		}
		ctx.Logger().Warn(message, slog.String("partition", k.handle.Partition.String()), slog.Any("error", err))
		k.flushAt = ctx.Mono() + flushRetry
		if !trimmed && k.log.Tail().Err() != nil {
			k.goOnRemoving(ctx)
		}
	}
	return false, nil
}

// goOnRemoving asks for the next task if the one before left dropped segments on the disk.
func (k *keeper) goOnRemoving(ctx *actors.Context) {
	switch {
	case k.ending != serving || !k.log.Removing():
	case k.config.Durability == protocol.DurabilityOS, k.log.Tail().Err() != nil: // a flush needs the space first
		k.trim(ctx)
	default:
		k.flush(ctx)
	}
}

// trim takes dropped segments off the disk without a flush.
func (k *keeper) trim(ctx *actors.Context) {
	if k.flushing {
		return
	}
	if task := k.log.TrimTask(); task != nil {
		k.flushing = true
		ctx.Send(k.flusher, &flush{task: task, from: ctx.Self()})
	}
}

// touch tells the host, once, that the next housekeep must come by.
func (k *keeper) touch(ctx *actors.Context) {
	if !k.touched {
		k.touched = true
		ctx.Send(k.host, &touched{tp: k.handle.Partition, from: ctx.Self()})
	}
}

// expireProducers forgets idle producers. One whose records have old timestamps lasts only from one expiry to the next,
// so these must be far enough apart to recognize a retry, however often retention is checked.
func (k *keeper) expireProducers(ctx *actors.Context) {
	after := k.producerExpiry()
	if k.expiredAt != 0 && ctx.Mono()-k.expiredAt < min(after, expiryPause) {
		return
	}
	k.expiredAt = ctx.Mono()
	k.producers.Expire(ctx.Now().UnixMilli(), after)
	k.countProducers()
}

func (k *keeper) countProducers() { view.OfHandle(k.handle).Producers.Store(int64(k.producers.Len())) }

// housekeep does what is due now and then, where hw is the high watermark. It is answered with the position for the checkpoint, after the
// flush if there is one.
func (k *keeper) housekeep(ctx *actors.Context, m housekeep, hw int64) error {
	if m.retain {
		k.expireProducers(ctx)
		if err := k.retain(ctx, hw); err != nil {
			return err
		}
		if k.config.Durability == protocol.DurabilityOS {
			k.trim(ctx)
		}
		return nil
	}
	k.touched = false
	if k.snapshot == nil && k.snapshotBytes >= snapshotEvery {
		k.takeSnapshot()
	}
	k.name(ctx)
	k.flush(ctx)
	if k.reporting = k.flushing; !k.reporting {
		k.report(ctx)
	}
	return nil
}

// name writes the topic's name into the directory, for people. Only once there is data, so that creating ten thousand partitions does
// not wait for as many syncs.
func (k *keeper) name(ctx *actors.Context) {
	if k.unnamed {
		write := k.naming(ctx)
		ctx.OffloadTo(k.threads, func() any { write(); return nil })
	}
}

// naming is the blocking work of that, to be done outside the turn.
func (k *keeper) naming(ctx *actors.Context) func() {
	k.unnamed = false
	fsys, dir, logger := k.fs, k.log.Dir(), ctx.Logger()
	metadata := storage.PartitionMetadata{Topic: k.handle.Partition.Topic, TopicName: k.handle.TopicName}
	return func() {
		if err := storage.WritePartitionMetadata(fsys, dir, metadata); err != nil && !errors.Is(err, fs.ErrNotExist) {
			logger.Warn("cannot write partition.metadata", slog.String("dir", dir), slog.Any("error", err))
		}
	}
}

// report tells the host how far the log is durable. A flush that ran already when the housekeep came leaves a rest for the next one.
func (k *keeper) report(ctx *actors.Context) {
	k.reporting = false
	if save := k.txnIndexCheckpoint(k.log, ctx.Logger()); save != nil {
		ctx.OffloadTo(k.threads, func() any { save(); return nil })
	}
	p := k.position(ctx)
	ctx.Send(k.host, &p)
	if k.log.FlushedOffset() < k.log.EndOffset() {
		k.touch(ctx)
	}
}

func (k *keeper) position(ctx *actors.Context) positioned {
	return positioned{tp: k.handle.Partition, from: ctx.Self(), position: k.log.Position(), start: k.log.StartOffset(), hw: k.handle.View().HighWatermark}
}

// fault is why the log takes nothing any more, for those who ask.
func (k *keeper) fault() protocol.Fault {
	v := k.handle.View()
	return protocol.Fault{Code: v.Err, Reason: v.Reason}
}

// isRefusal reports a refusal that leaves the log usable. One in the middle of what cannot be left half done does not.
func isRefusal(err error) bool {
	return errors.Is(err, storage.ErrRefused) && !errors.Is(err, storage.ErrOffline)
}

// noteWrite takes the result of an append or a flush.
func (k *keeper) noteWrite(ctx *actors.Context, flush bool, err error) {
	if err != nil {
		view.OfHandle(k.handle).Refusal.Store(&view.WriteRefusal{Err: err, At: ctx.Mono(), Flush: flush})
	} else if r := view.OfHandle(k.handle).Refusal.Load(); r != nil && r.Flush == flush {
		view.OfHandle(k.handle).Refusal.Store(nil)
	}
}
