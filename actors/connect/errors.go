package connect

import (
	"errors"
	"fmt"
)

// ErrRetriable marks what may pass by itself: a database that restarts, a target that is full.
var ErrRetriable = errors.New("retriable error")

// Retriable is err, marked with ErrRetriable.
func Retriable(err error) error { return fmt.Errorf("%w (%w)", err, ErrRetriable) }

// ErrRedeliver marks the error of a sink that has lost records which it had accepted but not flushed. Flush is called
// once more, and must then return offsets that are not past any lost record. After a pause, a new Sink starts at the
// committed offsets.
var ErrRedeliver = errors.New("the uncommitted records are delivered again")

// RecordError blames one record.
type RecordError struct {
	Record Record
	Err    error
}

func (e *RecordError) Error() string {
	return fmt.Sprintf("the record at offset %d of %s-%d: %v", e.Record.Offset, e.Record.Topic, e.Record.Partition, e.Err)
}

// Unwrap is the reason.
func (e *RecordError) Unwrap() error { return e.Err }
