package mysql

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// pollRemovals reads the log from an earlier snapshot or offset up to the new snapshot, and returns only the deletes:
// the new rows replace the old ones but cannot remove any. Offsets follow it, so another interruption loses nothing.
func (s *source) pollRemovals(ctx context.Context) (records []connect.Record, err error) {
	if s.stream == nil {
		err = s.follow(ctx)
	}
	if err == nil {
		records, err = s.pollStream(ctx)
	}
	if errors.Is(err, errLost) {
		s.run.DeletesLost(err)
	} else if err != nil || !s.reachedSnapshot() {
		return records, err
	}
	if s.stream != nil {
		s.stream.log.close()
	}
	s.stream, s.at, s.from, s.snapshot.removing = nil, s.snapshot.at, from{}, false
	s.run.At(time.Now())
	return records, nil
}

// reachedSnapshot reports whether pollRemovals has read enough.
func (s *source) reachedSnapshot() bool {
	return s.snapshot != nil && s.at.file == s.snapshot.at.file && s.at.pos >= s.snapshot.at.pos
}

// streams reports whether the events of a table are wanted now.
func (s *source) streams(t tableName) bool {
	return s.wanted.has(t) && (s.snapshot == nil || slices.Contains(s.snapshot.tables, t))
}
