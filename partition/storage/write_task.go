package storage

import "github.com/troupe-broker/troupe/partition/storage/format"

// WriteTask is the I/O that appends to a tail depend on, short of a sync. It writes the tail to the page cache, and
// reads what the next append must know. Run it on any goroutine, then hand it to Log.Wrote.
type WriteTask struct {
	tail        *Tail
	truncations uint64
	// upTo is the place of the offset end; nowhere if nothing is to be written.
	upTo place
	end  int64
	// undated is the active segment, with its size, if the timestamp of its first batch is to be read.
	undated         *segment
	size, timestamp int64
	allocation      allocation

	err error
}

// WriteTask returns the work that makes the log Prepared. With records, it also advances WrittenOffset to the current
// end. It asks for the blocks of the next allocate bytes. The log has a tail.
func (l *Log) WriteTask(records bool, allocate int64) *WriteTask {
	t := &WriteTask{tail: l.tail, truncations: l.truncations.Load(), upTo: nowhere, end: l.written}
	t.allocation = l.allocationFor(allocate)
	if s := l.active; s != nil && (records || l.tail.Err() != nil) {
		t.upTo, t.end = place{s.base, s.size}, l.end
	}
	if l.lacksFirstTimestamp() {
		t.undated, t.size = l.active, l.active.size
	}
	return t
}

// Size returns about how many bytes Run writes.
func (t *WriteTask) Size() int64 { return t.tail.Size() }

// Run does the work. Blocks.
func (t *WriteTask) Run() {
	if t.upTo != nowhere {
		t.err = Refusal(t.tail.write(t.upTo))
	}
	if t.undated != nil {
		t.timestamp = t.undated.readFirstTimestamp(t.size)
	}
	t.tail.dir.MeasureSpace()
	t.allocation.run()
}

// Wrote takes the outcome of a WriteTask. After ErrRefused the records stay in the tail, and appends are refused until
// they are written. After any other error the log is offline.
func (l *Log) Wrote(t *WriteTask) error {
	switch {
	case l.failure != nil:
		return l.failure
	case t.err != nil && !Passing(t.err):
		return l.goOffline(t.err)
	case t.truncations != l.truncations.Load():
		return nil
	}
	l.tail.allocation = t.allocation
	if s := t.undated; s != nil && s == l.active && s.firstTimestamp == format.UnknownTimestamp {
		s.firstTimestamp = t.timestamp
	}
	if t.err == nil {
		l.written = max(l.written, t.end)
	}
	return t.err
}
