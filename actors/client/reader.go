package client

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Reader reads committed records for the actor that holds it, from the leaders of partitions and outside any group. It is no actor: its holder says what to read
// (Read) and shows it its messages (Receive). What the broker cannot do now it asks for again, for ever.
type Reader struct {
	Routes     Routes
	FetchBytes int32 // of batches in one read
	asked      map[uint64]*Cursor
}

// Cursor is how far one partition is read.
type Cursor struct {
	Partition protocol.TopicPartition
	// Next is the offset to read. OffsetEarliest, and one that was deleted, become where the partition begins.
	Next int64
	// End is not looked at, but for OffsetLatest: the next read then brings no records, and makes it the high watermark. All that was acknowledged lies before it,
	// also what is not decided yet.
	End int64
	// Dry says that the last read found nothing more.
	Dry bool
	// Downloading comes with Dry if there are more records, which the leader has yet to get from an object store.
	Downloading bool
	// Deleted is how many offsets before Next the last read skipped because they were deleted.
	Deleted int64
	// Truncated is by how many offsets the last read moved Next back, because the log no longer has what was read from
	// there on. It is 0 without TrackEpochs.
	Truncated int64
	// Start is ignored unless it is OffsetEarliest: the next read then brings no records, and sets it to the log start
	// offset.
	Start int64

	epochs  *epochs // nil without TrackEpochs
	closed  bool
	busy    bool // a read is under way
	waits   bool // for records, if there are none
	outside bool // the log has no offset Next: it is asked where it begins
}

// Close abandons the read that is in flight. The Reader does not return the cursor again.
func (c *Cursor) Close() { c.closed = true }

type cursorDue struct{ c *Cursor }

// Read asks for what comes next, unless that is under way. With wait it is answered when there is something, or after some seconds; else at once.
func (r *Reader) Read(ctx *actors.Context, c *Cursor, wait bool) {
	if !c.busy {
		c.busy, c.waits = true, wait
		r.ask(ctx, c)
	}
}

func (r *Reader) ask(ctx *actors.Context, c *Cursor) {
	if c.closed {
		return
	}
	leader, code := r.Routes.Reader(c.Partition, false)
	if code != protocol.None {
		ctx.After(retryWait, cursorDue{c})
		return
	}
	m := &protocol.FetchRecords{Partition: c.Partition, Offset: c.Next, MaxBytes: r.FetchBytes, Committed: true}
	switch {
	case c.End == protocol.OffsetLatest:
		m.Offset, m.Committed = protocol.OffsetLatest, false
	case c.outside || c.Start == protocol.OffsetEarliest:
		m.Offset, m.MaxBytes = protocol.OffsetEarliest, 0
	case c.waits:
		m.Deadline = ctx.Mono() + fetchWait
	}
	if epoch := c.EpochBefore(c.Next); epoch >= 0 && m.Offset >= 0 {
		m.LastEpoch = &epoch
	}
	if r.asked == nil {
		r.asked = map[uint64]*Cursor{}
	}
	r.asked[ctx.Request(leader, m, fetchWait+answerGrace)] = c
}

// Receive takes any message of the holder. If that ends a read it returns the cursor, which has moved, and the records; or why it will never get on.
func (r *Reader) Receive(ctx *actors.Context, msg any) (*Cursor, []protocol.Record, protocol.Fault) {
	switch m := msg.(type) {
	case cursorDue:
		r.ask(ctx, m.c)
	case actors.RequestTimedOut:
		if c := r.asked[m.ID]; c != nil {
			delete(r.asked, m.ID)
			r.ask(ctx, c)
		}
	case *protocol.RecordsFetched:
		if c := r.asked[m.ID]; c != nil {
			delete(r.asked, m.ID)
			return r.fetched(ctx, c, m)
		}
	}
	return nil, nil, protocol.Fault{}
}

// fetched moves a cursor. It moves back only if leader epochs show a divergence: a log that is merely too short may be
// that of a former leader.
func (r *Reader) fetched(ctx *actors.Context, c *Cursor, m *protocol.RecordsFetched) (*Cursor, []protocol.Record, protocol.Fault) {
	var records []protocol.Record
	c.Deleted, c.Truncated = 0, 0
	switch {
	case c.closed:
		return nil, nil, protocol.Fault{}
	case m.DivergingEnd != nil && c.epochs != nil:
		c.Next, c.Truncated, c.Dry = *m.DivergingEnd, c.Next-*m.DivergingEnd, false
		c.epochs.truncate(c.Next)
	case m.Code == protocol.CorruptMessage || m.Code == protocol.TopicAuthorizationFailed:
		return c, nil, m.Fault
	case m.Failed() || c.outside && m.Offset <= c.Next:
		if !m.Failed() {
			r.warnBeyondEnd(ctx, c)
		}
		c.outside = m.Code == protocol.OffsetOutOfRange && c.Next >= 0
		ctx.After(retryWait, cursorDue{c})
		return nil, nil, protocol.Fault{}
	case c.End == protocol.OffsetLatest:
		c.End = m.Offset
	case c.Start == protocol.OffsetEarliest:
		c.Start = m.Offset
	case c.outside:
		c.Next, c.Deleted, c.outside = m.Offset, m.Offset-c.Next, false
	default:
		decoded, rest, err := decode(m.Batches, m.Offset, m.Aborted)
		if err != nil {
			return c, nil, protocol.Fault{Code: protocol.CorruptMessage, Reason: err.Error()}
		}
		records, c.Next, c.Dry = decoded, min(m.Next, rest), m.Next == m.Offset
		c.Downloading = m.Downloading
		if e := c.epochs; e != nil {
			e.history = e.read(m, e.keep, c.Next)
		}
	}
	c.busy = false
	return c, records, protocol.Fault{}
}
