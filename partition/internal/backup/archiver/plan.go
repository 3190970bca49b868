package archiver

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

const (
	// roundObjects bounds a round, in objects of the full size. piecesMax bounds the chunks of one partition in it.
	roundObjects, piecesMax = 32, 256
	// retriesMax is how often a session reads again after records have moved under it.
	retriesMax = 3
)

// plan is one round. It is made outside the actor, which leaves the drafts and the session alone meanwhile.
type plan struct {
	session *session // nil in the background
	now     int64    // Unix milliseconds
	key     string
	exclude []string
	works   []*work
	// more says that another round is due at once.
	more bool
}

// work is what one draft lacks.
type work struct {
	*draft
	view   *view.View
	marked *marked // nil in the background
	// The records below bound are wanted. Unless all is set, only those that fill chunks are due.
	bound, bytes int64
	all          bool
	// room bounds the bytes to take from tiered storage; 0 if the records are local.
	room   int64
	pieces []*piece
	err    error
}

// piece is a range of offsets that becomes one chunk.
type piece struct {
	base, end, bytes int64
	source           *tiering.Extent // in tiered storage; nil if it is local
	// These are set by its upload.
	extent    tiering.Extent
	summary   points.Summary
	compacted compactions
	stored    bool
}

func (a *agent) plan(p *plan) {
	drafts, pending := map[protocol.TopicPartition]*draft{}, int64(0)
	if s := p.session; s != nil && s.base.ID != a.catalog.ID {
		for _, m := range s.marked {
			m.err = errNoSession
		}
	}
	a.config.Table.Each(func(h *view.Handle) bool {
		v, d := h.View(), a.drafts[h.Partition]
		if !leads(v) || h.TopicName == protocol.TransactionsTopic || points.Excludes(p.exclude, h.TopicName) {
			return true
		}
		if d == nil {
			d = newDraft(a.catalog.Log(h.Partition))
		}
		drafts[h.Partition] = d
		for _, w := range a.worksOf(p, h, v, d) {
			if w.err == nil && w.log.End < w.bound {
				w.bytes, w.err = w.backlog()
			}
			pending += w.bytes
			if w.marked != nil || w.all || w.bytes >= a.config.Limits.ChunkBytes(v.Config) {
				p.works = append(p.works, w)
			}
		}
		return true
	})
	a.drafts = drafts
	a.pending.Store(pending)
	a.divide(p)
}

func (a *agent) worksOf(p *plan, h *view.Handle, v *view.View, d *draft) []*work {
	if p.session != nil {
		m := p.session.marked[h.Partition]
		if m == nil {
			return nil
		}
		m.take(h, v, -1)
		if m.err != nil || m.upload == uploadComplete {
			return nil
		}
		return []*work{a.sessionWork(p, v, d, m)}
	}
	if v.HighWatermark < v.EpochStartOffset || !knowsStart(v) ||
		a.prepare(p, h, v, d, v.LogStartOffset) != nil {
		return nil
	}
	if d.log.End == v.HighWatermark {
		d.synced = p.now
	}
	works := []*work{{draft: d, view: v, bound: v.HighWatermark}}
	a.renew(p, v, d)
	if d.next != nil {
		works = append(works, &work{draft: d.next, view: v, bound: d.log.End, all: true})
	}
	return works
}

func (a *agent) sessionWork(p *plan, v *view.View, d *draft, m *marked) *work {
	w := &work{draft: d, view: v, marked: m, bound: m.window.Marks[points.MarkLast], all: true}
	start := m.first.LogStartOffset
	if m.window.Marks[points.MarkFirst] == 0 { // it may be new since
		start = 0
	}
	w.err = a.prepare(p, m.handle, v, d, start)
	if w.err != nil {
		return w
	}
	if damaged, ok := p.session.redo[d.log.Partition.String()]; ok && d.log.Began <= damaged {
		d.restart(*d.log, v, start, a.ticket(), p.now)
	}
	if m.upload == uploadPending && d.log.End > m.window.Marks[points.MarkFirst] {
		w.err = errors.New("the backup is ahead of its committed records")
	}
	m.upload = uploadBegun
	if d.log.Start < start {
		d.log = d.log.From(start)
	}
	d.notePause(v)
	if d.log.End < v.LogStartOffset {
		w.view = m.first
		w.bound = min(w.bound, m.first.HighWatermark)
		if d.log.End >= w.bound && w.bound < m.window.Marks[points.MarkLast] {
			w.err = errors.New("its records were deleted before their upload")
		}
	}
	return w
}

// prepare makes a draft one that the replica's records from an offset on can continue.
func (a *agent) prepare(p *plan, h *view.Handle, v *view.View, d *draft, start int64) (err error) {
	like := a.config.logOf(h.Partition, h.TopicName, p.key)
	l, checked := d.log, d.checkedFor(h, v.LeaderEpoch)
	restart := l == nil || l.Kind != like.Kind || l.Key != like.Key
	switch {
	case restart:
	case l.End <= start || l.Start == l.End:
		restart = (l.Start != start || l.End != start) && !d.remembersDeletion(v, start)
	case !checked:
		if restart, err = d.diverges(v); err != nil {
			return err
		}
	}
	if !checked {
		d.handle = h
		d.epoch = v.LeaderEpoch
		d.gapEnd = 0
		d.tierDamaged = false
		d.pass = nil
		d.next = nil
	}
	d.checked = v.Log
	if restart {
		d.restart(like, v, start, a.ticket(), p.now)
	} else if l.Start == l.End {
		d.pass = &pass{p.now, compactionsOf(v)}
	}
	return nil
}

// renew replaces the draft of a compacted log when it has grown to twice the replica's size, or has kept removed
// records for the retention time of restore points.
func (a *agent) renew(p *plan, v *view.View, d *draft) {
	switch next := d.next; {
	case !v.Config.Compact || len(d.log.Extents) == 0 || next != nil && next.log.End < v.LogStartOffset:
		d.next = nil
	case next == nil:
		size := v.Size()
		if r := view.OfView(v).Remote; r != nil && r.Head != nil {
			size += r.Head.Bytes() - remoteBytes(r.Head, v.LocalStartOffset())
		}
		old := p.now-d.log.Extents[0].Uploaded > a.config.retention().Milliseconds()
		if bytes := d.log.Bytes(); bytes > 2*size+a.config.Limits.ObjectBytes/8 || old && bytes > size {
			d.next = newDraft(nil)
			d.next.restart(*d.log, v, v.LogStartOffset, a.ticket(), p.now)
		}
	case next.log.End == d.log.End:
		d.set(next.log, next.pending)
		d.next = nil
		d.pass = next.pass
		d.synced = 0
	}
}

func remoteBytes(h *tiering.Head, from int64) (bytes int64) {
	for _, e := range h.Extents[tiering.Find(h.Extents, from):] {
		bytes += e.Bytes
	}
	return bytes
}

// backlog returns about how many bytes the draft lacks.
func (w *work) backlog() (int64, error) {
	if w.log.End >= w.localFrom() {
		return w.view.Log.BytesFrom(w.log.End)
	}
	r := view.OfView(w.view).Remote
	if r == nil || r.Head == nil || w.log.End < r.Head.Start || w.log.End >= r.Head.End {
		return 0, errors.New("some of its offsets are in neither tier")
	}
	return remoteBytes(r.Head, w.log.End) + w.view.Size(), nil
}

// divide makes pieces as far as the round has room. Small backlogs come first, and the others take turns.
func (a *agent) divide(p *plan) {
	_, rate := a.config.Uploads()
	turn := max(0, slices.IndexFunc(p.works, func(w *work) bool {
		return w.log != nil && a.last.Less(w.log.Partition)
	}))
	p.works = slices.Concat(p.works[turn:], p.works[:turn])
	for _, small := range []bool{true, false} {
		room := min(roundObjects*a.config.Limits.ObjectBytes, rate)
		for _, w := range p.works {
			size := a.config.Limits.ChunkBytes(w.view.Config)
			if w.err != nil || w.log.End >= w.bound || w.bytes < size != small {
				continue
			}
			if room <= 0 {
				p.more = true
				continue
			}
			room -= w.divide(size, room)
			if !small {
				a.last = w.log.Partition
			}
		}
	}
}

func (w *work) divide(size, room int64) (total int64) {
	if w.unreadable { // the pieces after the first would be uploaded in vain
		room = 1
	}
	if w.log.End < w.localFrom() {
		w.room = min(room, w.bytes+1)
		return w.room
	}
	for from := w.log.End; from < w.bound && total < room && len(w.pieces) < piecesMax; {
		end, bytes, full, err := uploader.Measure(w.view.Log, from, w.bound, size)
		w.err = err
		if err != nil || !full && !w.all {
			break
		}
		if !full {
			end = w.bound // compaction may have removed the last batches
		}
		w.pieces = append(w.pieces, &piece{base: from, end: end, bytes: bytes})
		total += bytes
		from = end
	}
	return total
}
