package uploader

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// roundObjects bounds a round, in objects of the full size.
const roundObjects = 32

// piece is a range of a local log that becomes one chunk.
type piece struct {
	base, end, bytes int64
	// These are set by its upload.
	extent tiering.Extent
	last   tiering.LastBatch
	stored bool
}

// backlog is a partition's records that wait for their upload.
type backlog struct {
	led
	bytes int64
	// bound is the offset from which remote.copy.lag.* holds records back.
	bound int64
	// aged says that all of them are due, and not only those that fill chunks.
	aged bool
	// Invariant: the pieces continue the head without a gap, and have only committed and flushed records.
	pieces []*piece
	all    bool // the pieces have them all
	err    error
}

// progress is what the uploader remembers of a partition.
type progress struct {
	// caughtUp is the monotonic time at which everything was last uploaded or on its way.
	caughtUp time.Duration
	nudged   bool
	// idle says that the last plan has read the log and found nothing to upload.
	idle bool
}

// plan is one round.
type plan struct {
	now      time.Duration // monotonic
	confirms []tiering.Edit
	backlogs []*backlog
	flush    []actors.PID
	lag      time.Duration
	behind   bool // the round has no room for all that is due
}

// plan runs outside the actor, which leaves the uploader's state alone meanwhile.
func (u *uploader) plan(state *catalog.State, now time.Duration, wall int64) *plan {
	p, seen, pending := &plan{now: now}, map[protocol.TopicPartition]progress{}, int64(0)
	u.eachLed(state.Catalog, func(l led) {
		was, known := u.progress[l.Partition]
		b := u.backlogOf(l, state, p, wall)
		if !known || b.bytes == 0 && b.err == nil {
			was = progress{caughtUp: now}
		}
		// All partitions are due at the same multiples of the interval, so that they can share objects.
		interval := max(u.Limits.Interval(l.view.Config), catalog.Tick(u.Interval))
		b.aged = now/interval > was.caughtUp/interval
		if b.aged && !was.nudged && l.view.FlushedOffset < l.view.LastStableOffset {
			b.aged = false
			was.nudged = true
			p.flush = append(p.flush, l.PID)
		}
		was.idle = b.head != nil && b.bytes == 0 && b.err == nil
		seen[l.Partition] = was
		pending += b.bytes
		p.lag = max(p.lag, now-was.caughtUp)
		ready := state.Writable && b.head != nil && (b.aged || b.bytes >= u.Limits.ChunkBytes(l.view.Config))
		if b.err != nil || ready && b.bytes > 0 {
			p.backlogs = append(p.backlogs, b)
		}
	})
	u.progress = seen
	u.PendingBytes.Store(pending)
	u.Lag.Store(int64(p.lag))
	u.cut(p)
	return p
}

// backlogOf measures what a partition has to upload, and plans its confirmation if that must come first.
func (u *uploader) backlogOf(l led, state *catalog.State, p *plan, wall int64) *backlog {
	v, b := l.view, &backlog{led: l, bound: l.view.LogEndOffset}
	from := v.LocalStartOffset()
	if l.head != nil && (l.head.End < from || l.head.End > v.LogEndOffset && l.head == l.remote.Head) {
		b.head = nil
	}
	if b.head == nil && l.remote.Settled && l.remote.Seen == state.For(l.Partition) {
		c, err := confirmation(l, wall)
		switch h := l.remote.Head; {
		case err == nil && state.Writable:
			p.confirms = append(p.confirms, l.edit(c))
		case err == nil && h != nil && !state.Ahead && c.Common < min(h.End, v.LogEndOffset):
			b.err = &bucket.Error{Kind: bucket.SetAside, Reason: fmt.Sprintf(
				"the leader's log differs from the uploaded offsets %d to %d, which will be set aside",
				c.Common, h.End-1)}
		default:
			b.err = err
		}
	}
	if h := state.Catalog.Head(l.Partition); h != nil && !h.Deleted {
		from = max(from, h.End)
	}
	if b.err == nil && from < v.LastStableOffset && !v.Config.Remote.CopyDisabled {
		b.bound, b.bytes, b.err = due(v.Log, v.Config.Remote, from, wall)
	}
	if Outdated(b.err) {
		b.err = nil
	}
	return b
}

// cut divides the backlogs into pieces, as far as the round has room. Small ones come first, and the others take turns.
func (u *uploader) cut(p *plan) {
	room := min(roundObjects*u.Limits.ObjectBytes, u.Settings().Rate)
	turn := slices.IndexFunc(p.backlogs, func(b *backlog) bool { return u.last.Less(b.Partition) })
	p.backlogs = slices.Concat(p.backlogs[max(turn, 0):], p.backlogs[:max(turn, 0)])
	for _, small := range []bool{true, false} {
		left := room
		for _, b := range p.backlogs {
			size := u.Limits.ChunkBytes(b.view.Config)
			if b.err != nil || b.bytes < size != small || left <= 0 {
				continue
			}
			left -= b.cut(size, left)
			if !small {
				u.last = b.Partition
			}
		}
		p.behind = p.behind || left <= 0
	}
}

// cut makes pieces of committed, decided and flushed records, and returns their size.
func (b *backlog) cut(size, room int64) (total int64) {
	bound := min(b.bound, b.view.LastStableOffset, b.view.FlushedOffset)
	for from := b.head.End; total < room && len(b.pieces) < 8*roundObjects; {
		end, bytes, full, err := Measure(b.view.Log, from, bound, size)
		if err != nil {
			b.err = err
			break
		}
		if bytes > 0 && (full || b.aged) {
			b.pieces = append(b.pieces, &piece{base: from, end: end, bytes: bytes})
			total += bytes
		}
		from = end
		if !full {
			b.all = b.aged || bytes == 0
			break
		}
	}
	return total
}
