package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// part is a piece with its partition.
type part struct {
	*piece
	of *work
}

// object is one upload.
type object struct {
	parts  []part
	bytes  int64
	shared bool
	pace   int64 // of its round, in bytes per second
}

// upload stores the pieces of a plan and adds them to their drafts. Its error is one of the store.
func (a *agent) upload(p *plan, then func(error)) {
	bucket.Each(len(p.works), readsAtOnce, func(i int, done func(error)) {
		if w := p.works[i]; w.room > 0 {
			a.findRemote(w, view.OfView(w.view).Remote.Head.Extents, func(err error) {
				w.err = err
				done(nil)
			})
			return
		}
		done(nil)
	}, func(error) {
		objects := a.pack(p.works)
		atOnce, _ := a.config.Uploads()
		bucket.Each(len(objects), atOnce, func(i int, done func(error)) {
			a.paced(p, objects[i], func() { a.put(objects[i], p.now, done) })
		}, func(err error) {
			for _, w := range p.works {
				a.apply(p, w)
			}
			then(ofStore(err))
		})
	})
}

// findRemote makes pieces of the chunks in tiered storage that continue a draft.
func (a *agent) findRemote(w *work, extents []tiering.Extent, then func(error)) {
	extents, tp := extents[tiering.Find(extents, w.log.End):], w.log.Partition
	bucket.Each(len(extents), 1, func(i int, done func(error)) {
		e := extents[i]
		switch {
		case w.room <= 0 || len(w.pieces) >= piecesMax || e.Base >= min(w.bound, w.localFrom()):
			done(nil)
		case e.IsLost():
			done(fmt.Errorf("offsets %d to %d are in neither tier: trim the topic past them", e.Base, e.End-1))
		case e.IsPage():
			a.tiered.Page(tp, e, func(below []tiering.Extent, err error) {
				if err != nil {
					done(err)
					return
				}
				a.findRemote(w, below, done)
			})
		default:
			next := &piece{base: max(e.Base, w.log.End), end: min(e.End, w.bound), bytes: e.Bytes, source: &e}
			w.pieces = append(w.pieces, next)
			w.room -= e.Bytes
			done(nil)
		}
	}, then)
}

// sharedBytesMax is lower than the limit of tiered storage. A shared chunk is stored twice from its merge until the
// earlier restore points expire, and above this size that costs about as much as a request of its own.
const sharedBytesMax = 512 << 10

// pack gives each large piece an object, and has the small ones share.
func (a *agent) pack(works []*work) (objects []*object) {
	var open *object
	for _, w := range works {
		for _, p := range w.pieces {
			if p.bytes >= sharedBytesMax || !a.config.Limits.Shares(w.view.Config, p.bytes) {
				objects = append(objects, &object{parts: []part{{p, w}}, bytes: p.bytes})
				continue
			}
			if open == nil || open.bytes+p.bytes > a.config.Limits.ObjectBytes {
				open = &object{shared: true}
				objects = append(objects, open)
			}
			open.parts = append(open.parts, part{p, w})
			open.bytes = open.bytes + p.bytes + tiering.FooterSize
		}
	}
	return objects
}

// put reads and uploads one object. A log that cannot be read fails only its own partition.
func (a *agent) put(o *object, now int64, done func(error)) {
	memory := buffer.Get(int(o.bytes)+tiering.FooterSize, nil)
	data := memory.Bytes()[:0]
	var read []part
	bucket.Each(len(o.parts), 1, func(i int, next func(error)) {
		p := o.parts[i]
		l := p.of.log
		a.read(p, o.pace, data[len(data):], func(c tiering.Chunk) {
			var reads func(record.Batch) []points.Read
			if l.Topic == protocol.OffsetsTopic && p.of.marked != nil {
				reads = a.config.Reads
			}
			p.summary = points.Summarize(&c, reads)
			p.compacted = compactionsOf(p.of.view)
			encoded, e := l.Encode(c, a.keys, now)
			e.Shared = o.shared
			e.Position = int32(len(data))
			p.extent = e
			if len(data) == 0 {
				data = encoded
			} else {
				data = append(data, encoded...) // onto itself, unless the chunk has outgrown the memory
			}
		}, func(err error) {
			p.of.err = cmp.Or(p.of.err, err)
			if err == nil {
				read = append(read, p)
			}
			next(nil)
		})
	}, func(error) {
		if len(read) == 0 {
			done(nil)
			return
		}
		first := read[0]
		first.extent.Object = a.names().ChunkName(first.base, a.ctx.Rand())
		a.create(first.extent.Key(first.of.log.Partition), data, func(err error) {
			for _, p := range read {
				p.extent.Object = first.extent.Object
				p.stored = err == nil
			}
			if err == nil { // a failed request may still read the memory
				memory.Release()
			}
			done(err)
		})
	})
}

func (a *agent) names() tiering.Ticket {
	return tiering.Ticket{Writer: fmt.Sprint(a.config.Node), Number: a.ticket()}
}

// create uploads an object within the copy quota.
func (a *agent) create(key string, data []byte, then func(error)) {
	_, rate := a.config.Uploads()
	wait := a.quota.Reserve(a.ctx.Mono(), int64(len(data)), rate)
	a.root.After(wait, func() { a.series.Store.Upload(key, data, then) })
}

// read appends the batches of a piece to memory, and passes them to use outside the actor.
func (a *agent) read(p part, pace int64, memory []byte, use func(tiering.Chunk), then func(error)) {
	if p.source == nil && p.bytes > int64(stepBytes(pace)) {
		c := &tiering.Chunk{Base: p.base, End: p.end, Batches: memory}
		a.readInSteps(p.of.view.Log, c, p.base, pace, use, then)
		return
	}
	if p.source == nil {
		a.root.Offload(func() error {
			c, _, err := uploader.ReadBatches(p.of.view.Log, p.base, p.end, memory)
			if err == nil {
				use(c)
			}
			return err
		}, then)
		return
	}
	a.tiered.Chunk(p.of.log.Partition, *p.source, func(c tiering.Chunk) error {
		use(tiering.Chunk{Base: p.base, End: p.end, Batches: append(memory, c.Between(p.base, p.end)...)})
		return nil
	}, then)
}

// apply adds the stored pieces to their draft, and decides how the session goes on with the partition.
func (a *agent) apply(p *plan, w *work) {
	m, now, progress := w.marked, a.ctx.Now().UnixMilli(), false
	var epochs format.Epochs
	if len(w.pieces) > 0 {
		w.unreadable = w.err != nil
		epochs, _ = view.EpochsOfBothTiers(w.view)
	}
	for _, piece := range w.pieces {
		if !piece.stored || w.rereadFromTier(piece) {
			break
		}
		progress = true
		w.retries = 0
		if piece.summary.Gaps && w.mayMissTombstones(w.view, piece.compacted, now) {
			w.restart(*w.log, w.view, w.log.Start, a.ticket(), now)
			if m != nil {
				m.window.Ended = nil
				m.reads = nil
			}
			progress = m != nil && m.retries < retriesMax
			w.err = errCompacted
			break
		}
		l, ended := w.log.Append(piece.extent, piece.summary, epochs)
		w.set(l, a.ticket())
		if m == nil {
			continue
		}
		// The records that have replaced the missing ones may be beyond the restore point.
		m.note(piece.summary, ended)
		if piece.summary.Gaps && piece.compacted != m.compacted {
			m.err = errCompacted
		}
	}
	switch {
	case m == nil:
		p.more = p.more || progress && (w.all || w.room > 0 || w.log.End < w.bound && len(w.pieces) >= roundObjects/2)
	case m.err != nil:
	case w.err == nil && w.log.End >= m.window.Marks[points.MarkLast]:
		m.upload = uploadComplete
		w.gapEnd = 0
		w.synced = max(w.synced, p.session.began)
	case w.err == nil:
		p.more = true
	case m.retries < retriesMax && (uploader.Outdated(w.err) || errors.Is(w.err, fs.ErrNotExist) || progress):
		m.retries++
		m.retried = w.err
		p.more = true
		w.noteRetry()
	default:
		m.err = w.err
		w.noteFailure()
	}
}
