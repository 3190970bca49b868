package partition

import (
	"errors"
	"log/slog"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/removal"
	"github.com/troupe-broker/troupe/partition/storage"
)

// ageRetry is how long retention pauses after it could not read the age of a segment.
const ageRetry = 10 * time.Second

// startMove is one move of the log start that is on its way: for a DeleteRecords, or for retention. The host writes it to the checkpoint
// first: a log start that was shown must not come back after a crash, and a crash in between loses only records that were to go.
type startMove struct {
	before    int64 // exclusive
	retention bool
	saving    bool // the host was asked to make it durable
}

// unsavedStart describes a local start offset that retention has moved without a checkpoint, on a full disk.
type unsavedStart struct {
	startUnsaved bool
	savedStart   int64 // the last one in the checkpoint, if startUnsaved
	retries      retryHorizon
	startsPaused bool // a save has failed, and startPauseOver is scheduled
}

// startPause is how long a partition begins no move of its start offset at the end of a turn, after one could not be
// saved. The turn that learns of the failure would otherwise try again at once.
const startPause = time.Second

type startPauseOver struct{}

func (k *keeper) pauseStarts(ctx *actors.Context) {
	if !k.startsPaused {
		k.startsPaused = true
		ctx.After(startPause, startPauseOver{})
	}
}

// retryTimeMax is the longest time for which clients retry a batch by default: librdkafka's message.timeout.ms.
const retryTimeMax = 5 * time.Minute

// retryHorizon finds the batches that are too old to be retried. Without a producer snapshot, a tiered log keeps the
// others: after a crash a retry would be appended again, beside the original in the object store.
type retryHorizon struct {
	before int64 // exclusive
	// end was the log end at the monotonic time seenAt.
	end    int64
	seenAt time.Duration
}

// settled returns the offset below which no batch is retried any more.
func (h *retryHorizon) settled(now time.Duration, end int64) int64 {
	if h.end == 0 || now-h.seenAt >= retryTimeMax {
		*h = retryHorizon{before: h.end, end: end, seenAt: now}
	}
	return h.before
}

// durableStart is the local start offset that the log would have after a crash, at least.
func (k *keeper) durableStart() int64 {
	if k.startUnsaved {
		return min(k.savedStart, k.log.StartOffset())
	}
	return k.log.StartOffset()
}

// deletedBefore is the offset below which no crash brings records back. DeleteRecords waits for it. Readers get
// startOffset, because the records between the two cannot be read.
func (k *keeper) deletedBefore() int64 { return min(k.startOffset(), k.durableStart()) }

// noteStartMove precedes a move of the local start offset.
func (k *keeper) noteStartMove(to int64, saved bool) {
	switch {
	case saved:
		k.savedStart = max(k.savedStart, to)
		k.startUnsaved = k.startUnsaved && to < k.log.StartOffset()
	case to > k.log.StartOffset():
		k.savedStart = k.durableStart()
		k.startUnsaved = true
	}
}

// retain begins the move of the log start that retention wants, if any, below the high watermark hw.
func (k *keeper) retain(ctx *actors.Context, hw int64) error {
	if k.readingAge {
		return nil
	}
	for _, s := range k.starts {
		if s.retention {
			return nil // one at a time
		}
	}
	start, some, err := k.expired(ctx, hw)
	var unknown *storage.AgeUnknown
	switch {
	case errors.As(err, &unknown):
		k.readingAge = true
		ctx.OffloadTo(k.threads, func() any { return ageRead{unknown.Read()} })
	case err == nil && some:
		k.queueStart(startMove{before: max(start, k.log.StartOffset()), retention: true})
	case err == nil, isRefusal(err): // with a full disk the active segment is rolled another time
	case errors.Is(err, storage.ErrOffline):
		return err
	default:
		ctx.Logger().Error("retention failed", slog.String("partition", k.handle.Partition.String()), slog.Any("error", err))
	}
	return nil
}

// ageRead is the result of reading the age of a segment for retention.
type ageRead struct{ err error }

func (a *replicaActor) ageRead(ctx *actors.Context, m ageRead) {
	a.write(ctx)
	a.readingAge = false
	switch {
	case a.ending != serving:
	case m.err != nil:
		ctx.Logger().Error("retention failed", "partition", a.handle.Partition.String(), "error", m.err)
		a.readingAge = true // or the end of this turn could begin the same read
		ctx.After(ageRetry, ageRead{})
	default:
		a.fail(ctx, a.retain(ctx, a.retainable()))
	}
}

// expired returns the log start that retention wants, and whether that removes anything.
func (k *keeper) expired(ctx *actors.Context, hw int64) (start int64, some bool, err error) {
	if k.remote != nil {
		return k.expiredLocally(ctx, hw)
	}
	if start, err = k.log.Expired(ctx.Now(), hw); err == nil {
		start = k.allowed(ctx, start)
	}
	return start, start > k.log.StartOffset(), err
}

// trimIfFull applies retention.bytes as soon as a whole segment is too much, instead of at the next walk: segments that go while they are
// still in the page cache cost the disk nothing. Under durability=disk the files go with the next flush, which is under way.
func (k *keeper) trimIfFull(ctx *actors.Context, hw int64) error {
	c, limit := k.config, k.config.RetentionBytes
	if k.remote != nil {
		limit = localRetention(c).Bytes
	} else if !c.Delete {
		limit = -1
	}
	if k.startsPaused {
		return nil
	}
	if k.heldUpTo > 0 && k.remote == nil { // checkHold does it
		return nil
	}
	if limit < 0 || k.log.Size()-limit <= storage.RollBytes(c) || k.flushing && c.Durability == protocol.DurabilityOS {
		return nil
	}
	return k.retain(ctx, hw)
}

// saveStarts has the host make new log starts durable. Producers whose records go must be in a snapshot before: a start could not
// find them in the log any more, and would take their retries for new batches. Kafka has one from every roll; here it is taken when
// it is needed.
func (k *keeper) saveStarts(ctx *actors.Context) {
	if k.ending != serving {
		return
	}
	for i := range k.starts {
		s := &k.starts[i]
		switch {
		case s.saving:
		case mutation.Is(mutation.ForgetLogStart):
			s.saving = true
			ctx.Send(ctx.Self(), &startSaved{start: s.before})
		case k.producers.Len() == 0 || k.snapshotAt >= s.before || mutation.Is(mutation.ForgetProducers):
			s.saving = true
			ctx.Send(k.host, &saveStart{tp: k.handle.Partition, from: ctx.Self(), start: s.before})
		case k.snapshot == nil:
			k.takeSnapshot()
		}
	}
}

// lacksSpace reports a refusal that deleting files can end. Any other, such as a shortage of file descriptors, is no
// reason to delete records without a checkpoint and a producer snapshot.
func lacksSpace(err error) bool {
	var errno syscall.Errno
	if errors.As(err, &errno) && errno != syscall.ENOSPC && errno != syscall.EDQUOT {
		return false
	}
	return isRefusal(err)
}

// advance ends the moves of the log start up to upTo. One that could not be written down leaves the log start where it was, except that
// retention frees a full disk all the same: after a crash the log start may then come back.
func (k *keeper) advance(now time.Duration, upTo int64, failure error) error {
	left := k.starts[:0]
	for _, s := range k.starts {
		if s.before > upTo {
			left = append(left, s)
		} else if failure == nil || s.retention && lacksSpace(failure) {
			if failure != nil && k.remote != nil && k.producers.Len() > 0 {
				s.before = min(s.before, max(k.snapshotAt, k.retries.settled(now, k.log.EndOffset())))
			}
			expiry := removal.Expiry{Before: s.before, HighWatermark: k.handle.View().HighWatermark}
			invariant.Check(removal.Decide(expiry) == removal.Delete, "%v: log start offset %d, high watermark %d",
				k.handle.Partition, expiry.Before, expiry.HighWatermark)
			k.noteStartMove(s.before, failure == nil)
			if err := k.log.AdvanceStart(s.before); err != nil {
				return err
			}
		}
	}
	if k.starts = left; len(left) == 0 {
		k.starts = nil
	}
	return nil
}
