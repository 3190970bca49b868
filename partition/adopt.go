package partition

import (
	"log/slog"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Adopted is a log that another broker wrote and closed in order. Its files are where a log of ours has them.
type Adopted struct {
	Partition protocol.TopicPartition
	Config    *protocol.LogConfig
	// Start is the log start, Last the offset at which the last segment begins.
	Start, Last int64
}

// Adopt opens the log as a start after a crash does, which checks all batches of the last segment, and closes it as a clean stop does: from then on it is a log of
// ours, at the position that is returned. No file of Kafka's but those of the last segment is written to. Blocks.
func Adopt(files env.FS, open *storage.Files, a Adopted, logger *slog.Logger) (format.Position, storage.Recovered, error) {
	if err := storage.NoteAdopted(files, storage.DirName(a.Partition), a.Last); err != nil {
		return format.Position{}, storage.Recovered{}, err
	}
	whole := format.Position{
		Offset: a.Last, Start: min(a.Start, a.Last), Segment: a.Last, MaxTimestamp: format.NoTimestamp, MaxOffset: a.Last, Epoch: format.NoEpoch,
	}
	log, found, err := storage.Open(storage.Options{
		Dir: storage.DirName(a.Partition), Config: *a.Config, FS: files, Files: open, Checkpoint: &whole, StartOffset: a.Start, DeferSync: true, Logger: logger,
	})
	if err != nil {
		return format.Position{}, found, err
	}
	r, err := restoreProducers(log, &found, logger)
	if err != nil {
		_ = log.Close(false) // only lets go of its files
		return format.Position{}, found, err
	}
	err = closeClean(log, r.producers.Snapshot())
	return log.Position(), found, err
}
