package connect

import (
	"context"
	"log/slog"
)

// Source is one task of a source connector. One goroutine calls its methods, one at a time, but for Committed and Retained.
//
// A record may be read again after a failure, from the offset written last; with exactly-once support it still is in its topic once.
type Source interface {
	// Start begins where the offsets of the task say. An error ends the task, until somebody or the worker's back-off starts it again.
	Start(ctx context.Context, task SourceTask) error
	// Poll waits for what comes next. It may return nothing after a while, and must return soon after ctx ends. The records of one Poll are one transaction
	// where the connector runs exactly once. An error that wraps ErrRetriable has Poll called again after a pause; any other ends the task.
	Poll(ctx context.Context) ([]Record, error)
	// Stop gives back what Start took. It is called after every Start, also one that failed.
	Stop()
}

// Committer is a Source that wants to know what will never be asked for again, to free it in its system.
type Committer interface {
	// Committed says that everything up to here is in its topics for good, and the offsets are too: the newest one of each source partition. It is called on a
	// goroutine of the worker's, beside Poll, one call at a time.
	Committed(ctx context.Context, offsets []SourceOffset) error
}

// Witness is a Source that wants to know where its records went, as a mirror does.
type Witness interface {
	// Written has records of one or more Polls, in their order, with the Partition and the Offset that each has in its topic now. Called as Committed is, and before.
	// In a transaction that is still open they may yet come to nothing.
	Written(records []Record)
}

// Isolator is a Source whose partitions fail independently. Its records name their partition in Original.
type Isolator interface {
	// Refused reports that r cannot be written, and that the later records of its partition in the last Poll were
	// discarded. The source must read that partition from r again, after a backoff. It returns the offset to store,
	// which is just before r. Refused is called between two Polls.
	Refused(r Record, reason error) SourceOffset
}

// Reporter is a Source that knows more of how far it is than its records say.
type Reporter interface {
	// Progress is asked after each Poll.
	Progress() Progress
}

// Retainer is a Source whose system keeps for it what it has not read, and can run out of room by that.
type Retainer interface {
	// Retained is how many bytes those are now; negative: nobody knows. It is called now and then on a goroutine of the worker's, beside Poll and also while the task
	// is paused or cannot write, for that is when they grow.
	Retained(ctx context.Context) (int64, error)
}

// Progress is how far a source is with what its last Poll returned.
type Progress struct {
	// Time is when that happened in the system, in milliseconds since 1970; 0: the timestamps of the records say it.
	Time     int64
	Snapshot Snapshot
}

// Snapshot is how far a source is with reading what was there before it. The zero value says that it does not.
type Snapshot struct {
	TablesLeft         int   // the one that is being read among them
	Rows, RowsExpected int64 // read so far, and about how many there are; 0: nobody knows
}

// SourceOffset is how far a part of a system was read.
type SourceOffset struct{ Partition, Offset Position }

// SourceTask is what a task of a source connector is given.
type SourceTask struct {
	Connector string
	ID        int // 0 is the first
	Config    Config
	// Offset is what was kept last for a part of the system, nil if nothing was.
	Offset func(partition Position) Position
	Log    *slog.Logger
	// Checkpoints says that Poll may return a record with only SourcePartition and SourceOffset, to move the offset.
	Checkpoints bool
	// CountDeleted, unless nil, adds to the metric of offsets that were deleted before the task read them.
	CountDeleted func(offsets int64)
	// Copies, unless nil, returns those of some topics that a table follows row by row. Any goroutine may call it.
	Copies func(ctx context.Context, topics []string) (map[string]Copy, error)
	// TopicIDs, unless nil, returns the IDs of the existing topics that get the records for some topics. Any goroutine
	// may call it.
	TopicIDs func(ctx context.Context, topics []string) (map[string][16]byte, error)
}

// Copy is a table that has the latest row of each key of a topic, or that may turn out to.
type Copy struct {
	Exists bool // it may have rows
	// Refresh, unless 0, requests all rows again, with a generation of at least this number.
	Refresh int64
	// Unchanged says that no transform of the source hides or changes values.
	Unchanged bool
	// Alone says that the source's transforms route no other of the topics to the same one.
	Alone bool
	// DropsDeletes says that a transform of the source drops them, so that the copy is meant to keep deleted rows.
	DropsDeletes bool
	// Filters says that the task may drop any event.
	Filters bool
	// KeyFields, unless nil, are those of which the source's transforms make the key.
	KeyFields []string
}
