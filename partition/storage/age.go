package storage

import (
	"fmt"
	"time"
)

// modifiedValid is how long a segment that grew after its modification time was read counts as just written.
const modifiedValid = time.Second

// AgeUnknown is the error of Expired for a log with a tail, if the answer depends on a file. The caller runs Read
// outside the turn, and asks again.
type AgeUnknown struct {
	// Read finds the age of the segment. Any goroutine may call it. Blocks.
	Read func() error
}

func (*AgeUnknown) Error() string { return "the age of a segment has not been read yet" }

// modification is the modification time of a segment's file when it had size bytes.
type modification struct {
	at, readAt time.Time
	size       int64
}

// newest is the time of the youngest record in s.
func (l *Log) newest(s *segment, now time.Time) (time.Time, error) {
	timestamp := s.maxTimestamp
	if s != l.active {
		x, err := l.rolledIndex(s)
		if err != nil {
			return time.Time{}, err
		}
		timestamp = x.lastTime.Timestamp
	}
	if timestamp >= 0 {
		return time.UnixMilli(timestamp), nil
	}
	return l.modified(s, now)
}

func (l *Log) rolledIndex(s *segment) (*sparse, error) {
	if x := s.index.Load(); x != nil {
		return x, nil
	}
	v := l.View()
	if l.tail == nil {
		return v.loadIndex(s)
	}
	return nil, &AgeUnknown{func() error {
		x, err := v.loadIndex(s)
		if err == nil {
			s.index.CompareAndSwap(nil, x)
		}
		return v.unlessRemoved(s, err)
	}}
}

func (v *View) loadIndex(s *segment) (*sparse, error) {
	f, err := s.file.pin()
	if err != nil {
		return nil, err
	}
	defer s.file.unpin()
	return v.indexOf(v.piece(v.segmentOf(s.base)), f)
}

// modified is when the cluster last stored a record of s.
func (l *Log) modified(s *segment, now time.Time) (time.Time, error) {
	if l.tail == nil || s.storedAt.Load() != 0 {
		return s.statModified()
	}
	if m := s.modified.Load(); m != nil && m.size == s.size {
		return m.at, nil
	} else if m != nil && now.Sub(m.readAt).Abs() < modifiedValid {
		return now, nil
	}
	v, size := l.View(), s.size
	return time.Time{}, &AgeUnknown{func() error {
		if err := v.tail.write(place{s.base, size}); err != nil {
			s.modified.Store(&modification{readAt: now, size: -1}) // its last write is still to come
			return nil
		}
		at, err := s.statModified()
		if err == nil {
			s.modified.Store(&modification{at: at, readAt: now, size: size})
		}
		return v.unlessRemoved(s, err)
	}}
}

func (s *segment) statModified() (time.Time, error) {
	if at := s.storedAt.Load(); at != 0 {
		return time.UnixMilli(at), nil
	}
	entry, err := s.file.files.fs.Stat(s.path(logSuffix))
	if err != nil {
		return time.Time{}, fmt.Errorf("segment age: %w", err)
	}
	return entry.ModTime, nil
}

// unlessRemoved drops an error about a segment that has left the log since the view was taken.
func (v *View) unlessRemoved(s *segment, err error) error {
	if v.Stale() || s.file.isGone() {
		return nil
	}
	return err
}
