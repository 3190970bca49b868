package storage

import (
	"fmt"
	"time"
)

// Expired is the log start that retention wants: behind the oldest segments that are older than retention.ms by their
// largest timestamp and by when they were stored, or that exceed retention.bytes, as long as they lie wholly below bound, the high watermark
// (KAFKA-5634). StartOffset or less if there are none. An expired active segment is rolled, but nothing is dropped: the caller makes the
// start durable and calls AdvanceStart. ErrRefused if there is no room for the new active segment. Reads a few bytes of old segments the
// first time; a log with a tail returns an *AgeUnknown instead. Source: UnifiedLog.deleteOldSegments.
func (l *Log) Expired(now time.Time, bound int64) (start int64, err error) {
	r := Retention{Time: l.config.RetentionTime, Bytes: l.config.RetentionBytes}
	if !l.config.Delete {
		r = Retention{Time: -1, Bytes: -1}
	}
	start, _, err = l.ExpiredBy(r, now, bound)
	return start, err
}

// ExpiredBy is Expired for any limits. some says that there are such segments, which may all lie below the log start.
func (l *Log) ExpiredBy(r Retention, now time.Time, bound int64) (start int64, some bool, err error) {
	if l.failure != nil {
		return 0, false, l.failure
	}
	if l.active == nil {
		return l.start, false, nil
	}
	l.watchActive(now)
	n, err := l.expired(r, now, bound)
	if err != nil || n == 0 {
		return l.start, false, err
	}
	if n > len(l.rolled) {
		if err := l.roll(nil); err != nil {
			if Passing(err) {
				return l.start, false, fmt.Errorf("%w: %w", ErrRefused, err)
			}
			return l.start, false, l.goOffline(err)
		}
	}
	return l.nextBase(n - 1), true, nil
}

// expired counts the leading segments that retention may drop; the active one may be among them.
func (l *Log) expired(r Retention, now time.Time, bound int64) (n int, err error) {
	excess := int64(-1)
	if r.Bytes >= 0 {
		excess = l.bytes - r.Bytes
	}
	oversize := 0
	for ; n <= len(l.rolled); n++ {
		s, next := l.active, l.end
		if n < len(l.rolled) {
			s, next = l.rolled[n], l.nextBase(n)
		}
		if s.size == 0 || next > bound {
			break
		}
		excess -= s.size
		if excess >= 0 {
			oversize = n + 1
			continue
		}
		old, err := l.isOld(s, r, now)
		if err != nil {
			return 0, err
		}
		if !old {
			break
		}
	}
	if r.Local {
		return n, nil
	}
	return l.storedLongAgo(oversize, n, r.Time, now)
}

func (l *Log) isOld(s *segment, r Retention, now time.Time) (bool, error) {
	if r.Time < 0 {
		return false, nil
	}
	newest, err := l.newest(s, now)
	if err == nil && r.Local && newest.After(now) {
		newest, err = l.modified(s, now)
	}
	return now.Sub(newest) > r.Time, err
}

// Roll begins a new segment, so that the present one can be compacted or dropped. Nothing happens if it is empty. ErrRefused if the
// disk is full.
func (l *Log) Roll() error {
	if l.failure != nil {
		return l.failure
	}
	if l.active == nil || l.active.size == 0 {
		return nil
	}
	err := l.roll(nil)
	if Passing(err) {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if err != nil {
		return l.goOffline(err)
	}
	return nil
}
