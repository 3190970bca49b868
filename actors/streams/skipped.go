package streams

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// SkipReason says why a record was not processed.
type SkipReason string

// The first three are counted by Task.Dropped. The others are errors that a handler has skipped.
const (
	NullKey              SkipReason = "null key"
	NullValue            SkipReason = "null value"
	Late                 SkipReason = "late"
	DeserializationError SkipReason = "deserialization error"
	ProcessingError      SkipReason = "processing error"
	ProductionError      SkipReason = "production error"

	// Misplaced is no skip, but a warning that is logged the same way, once per task and step: keys seem to be in the
	// wrong partitions, and are too few to be sure.
	Misplaced SkipReason = "misplaced key"
)

// Skipped counts the records that a task has skipped for one reason, and describes the first of them. A late record
// counts once for each window that it missed.
type Skipped struct {
	Reason SkipReason
	Count  int64

	Topic                 string
	Partition             int32
	Offset                int64
	Timestamp, StreamTime int64 // milliseconds
	Err                   error // nil unless a handler skipped it
}

// drop counts a record that goes no further: it has a null key or value where one is needed, or it is late.
func (t *Task) drop(reason SkipReason) {
	t.dropped++
	t.skip(reason, nil)
}

// dropNull is drop for a record with a null key or a null value.
func (t *Task) dropNull(noValue bool) {
	if noValue {
		t.drop(NullValue)
	} else {
		t.drop(NullKey)
	}
}

func (t *Task) skip(reason SkipReason, err error) {
	for i := range t.skipped {
		if t.skipped[i].Reason == reason {
			t.skipped[i].Count++
			return
		}
	}
	streamTime := max(t.time, t.timestamp)
	for _, s := range t.Part.Stores { // after a restart only the stores know it
		if s.Kind != state.KeyValue {
			streamTime = max(streamTime, t.stores[s.Name].Latest())
		}
	}
	t.skipped = append(t.skipped, Skipped{
		Reason: reason, Count: 1, Topic: t.in.Topic, Partition: t.in.Partition, Offset: t.in.Offset,
		Timestamp: t.timestamp, StreamTime: streamTime, Err: err,
	})
}

// Skipped returns what the task has skipped since the last call.
func (t *Task) Skipped() []Skipped {
	skipped := t.skipped
	t.skipped = nil
	return skipped
}

// SkipLogInterval is the least time between two log lines about one task and one reason.
const SkipLogInterval = 10 * time.Second

// SkipLog limits the rate at which the skipped records of a task are logged. The first is logged at once, and every
// record is counted in exactly one line.
type SkipLog struct{ reasons []skipsOfReason }

type skipsOfReason struct {
	Skipped
	quietUntil time.Time
}

// Add takes what Task.Skipped has returned.
func (l *SkipLog) Add(skipped []Skipped) {
	for _, s := range skipped {
		switch i := slices.IndexFunc(l.reasons, func(r skipsOfReason) bool { return r.Reason == s.Reason }); {
		case i < 0:
			l.reasons = append(l.reasons, skipsOfReason{Skipped: s})
		case l.reasons[i].Count == 0:
			l.reasons[i].Skipped = s
		default:
			l.reasons[i].Count += s.Count
		}
	}
}

// Write calls log, which is like slog.Logger.Warn, for the lines that are due; with final, for all that wait.
func (l *SkipLog) Write(now time.Time, final bool, log func(msg string, args ...any)) {
	for i := range l.reasons {
		r := &l.reasons[i]
		if r.Count == 0 || !final && now.Before(r.quietUntil) {
			continue
		}
		args := []any{
			"reason", string(r.Reason), "count", r.Count,
			"first", fmt.Sprintf("%s-%d@%d", r.Topic, r.Partition, r.Offset),
		}
		if r.Reason == Late {
			args = append(args, "timestamp", time.UnixMilli(r.Timestamp).UTC(),
				"streamTime", time.UnixMilli(r.StreamTime).UTC())
		}
		if r.Err != nil {
			args = append(args, "error", r.Err)
		}
		if r.Reason == Misplaced {
			log("results may be wrong, because records of one key may be in different partitions", args[4:]...)
		} else {
			log("skipped records", args...)
		}
		r.Count, r.quietUntil = 0, now.Add(SkipLogInterval)
	}
}

// Waiting reports whether there are records that no line has counted yet.
func (l *SkipLog) Waiting() bool {
	return slices.ContainsFunc(l.reasons, func(r skipsOfReason) bool { return r.Count > 0 })
}
