package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// ReplayFrom applies the batches from an offset on, or from the log start, and collects the transactions whose abort
// marker lies at or after abortedFrom.
func ReplayFrom(
	log *storage.View, s *producer.State, from, abortedFrom int64,
) (aborted []format.AbortedTxn, replayed int64, err error) {
	from = max(from, log.StartOffset())
	err = log.EachBatch(from, log.EndOffset(), nil, func(b record.Batch) error {
		replayed += int64(len(b))
		if ended, ok := s.Replay(b); ok && ended.Aborted && ended.Last >= abortedFrom && !mutation.Is(mutation.ForgetAborted) {
			aborted = append(aborted, AbortedTxn(ended))
		}
		s.Commit()
		return nil
	})
	if err != nil {
		return nil, 0, fmt.Errorf("replaying producers from offset %d: %w", from, err)
	}
	return aborted, replayed, nil
}

// RestoreSnapshot reads the newest snapshot at or below upTo; a damaged one is passed over. Without any the state
// begins empty at the log start, and the offset is -1.
func RestoreSnapshot(
	log *storage.View, offsets []int64, upTo int64, logger *slog.Logger,
) (*producer.State, int64, error) {
	for _, offset := range slices.Backward(offsets) {
		if offset > min(log.EndOffset(), upTo) {
			continue
		}
		data, err := log.ReadSnapshot(offset)
		if err == nil {
			var s *producer.State
			if s, err = producer.Restore(producer.Config{}, data, offset); err == nil {
				if offset < log.StartOffset() { // the disk was too full for a newer one when retention freed space
					logger.Info("the producer snapshot is older than the log start: retries of the batches between "+
						"them are not recognized", "dir", log.Dir(), "from", offset, "to", log.StartOffset()-1)
					s.SkipGap()
				}
				return s, offset, nil
			}
		}
		if !errors.Is(err, producer.ErrCorrupt) && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, storage.ErrCorrupt) {
			return nil, 0, err
		}
		logger.Warn("skipping producer snapshot", slog.String("dir", log.Dir()), slog.Int64("offset", offset), slog.Any("error", err))
	}
	return producer.NewState(producer.Config{}), -1, nil
}

// ProducersBefore is a producer snapshot for another log of the partition, which begins at an offset and gets
// everything from there on: what is known of those whose records are before. Beside the actor, and the same as after a
// start: records whose producers are in no snapshot are not deleted.
func ProducersBefore(log *storage.View, begin int64, logger *slog.Logger) ([]byte, error) {
	offsets, err := log.Snapshots()
	if err != nil {
		return nil, err
	}
	s, snapshotAt, err := RestoreSnapshot(log, offsets, log.EndOffset(), logger)
	if err == nil && max(snapshotAt, log.StartOffset()) < begin {
		_, _, err = ReplayFrom(log, s, snapshotAt, log.EndOffset())
	}
	if err != nil {
		return nil, err
	}
	s.KeepBefore(begin)
	return s.Snapshot(), nil
}

// AbortedTxn is the entry of an aborted transaction in the transaction index.
func AbortedTxn(c producer.Completed) format.AbortedTxn {
	return format.AbortedTxn{
		ProducerID: int64(c.ProducerID), FirstOffset: c.First, LastOffset: c.Last, LastStableOffset: c.LastStableOffset,
	}
}
