package uploader

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/compaction"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskCompaction = "compaction"
	// stepChunks bounds the chunks that one commit replaces.
	stepChunks = 16
)

// compacting is the part of a remote log that a pass has yet to rewrite.
type compacting struct {
	partition protocol.TopicPartition
	from, end int64
}

// compactor rewrites oldest first and stops at the first failed commit, so no tombstone goes before what it deletes.
type compactor struct {
	*worker
	last protocol.TopicPartition // of the last pass; partitions take turns

	led
	// Invariant: pass is nil exactly when led is zero, which is between passes.
	pass    *compaction.Pass
	reading tiering.Extent
}

func (c *compactor) round() {
	state, now, settings := c.Catalog.State(), c.ctx.Now().UnixMilli(), c.Settings()
	c.forgetOthers()
	if !state.Writable || !settings.Compacts {
		c.done(false, nil)
		return
	}
	var due []led
	c.store.Offload(func() error {
		c.eachLed(state.Catalog, func(l led) {
			if l.head == nil {
				return
			}
			if _, isDue := l.head.CompactionEnd(l.view.Config, now); isDue {
				due = append(due, l)
			}
		})
		return nil
	}, func(error) {
		c.Forget(func(p bucket.Problem) bool {
			return p.Topic != "" && !slices.ContainsFunc(due, func(l led) bool { return l.Partition == p.Partition })
		})
		if len(due) == 0 {
			c.done(false, nil)
			return
		}
		c.led = due[max(0, slices.IndexFunc(due, func(l led) bool { return c.last.Less(l.Partition) }))]
		c.last = c.Partition
		c.pass = compaction.NewPass(c.view.Config, now, settings.MapBytes, settings.MapFactor)
		c.pass.Hold(c.heldTombstones(c.led, now))
		end, _ := c.head.CompactionEnd(c.view.Config, now)
		start := c.head.Start
		c.note(tiering.Before(c.head.Extents, end), func(_ bool, err error) {
			if err != nil {
				c.end(false, err)
				return
			}
			c.rewrite(start)
		})
	})
}

func (c *compactor) end(complete bool, err error) {
	c.compacting.Store(nil)
	c.reportFor(taskCompaction, c.led, c.reading, err)
	c.led = led{}
	c.pass = nil
	c.done(complete, nil)
}

// note reads the keys of the dirty chunks below some extents. more says that the offset map has room left.
func (c *compactor) note(extents []tiering.Extent, then func(more bool, err error)) {
	i := slices.IndexFunc(extents, func(e tiering.Extent) bool { return e.Dirty > 0 })
	if i < 0 {
		then(true, nil)
		return
	}
	next := func(more bool, err error) {
		if !more || err != nil {
			then(false, err)
			return
		}
		c.note(extents[i+1:], then)
	}
	c.reading = extents[i]
	if c.reading.IsPage() {
		c.store.Page(c.Partition, c.reading, func(below []tiering.Extent, err error) {
			if err != nil {
				then(false, err)
				return
			}
			c.note(below, next)
		})
		return
	}
	more := false
	c.store.Chunk(c.Partition, c.reading, func(chunk tiering.Chunk) (err error) {
		more, err = c.pass.Note(chunk.Each, chunk.Aborted, chunk.End)
		return err
	}, func(err error) { next(more, err) })
}

// rewrite does the step at an offset, and then the following ones.
func (c *compactor) rewrite(from int64) {
	state := c.Catalog.State()
	l, ok := ledBy(c.Table.Get(c.Partition), state.Catalog)
	if !ok || l.head == nil || l.remote.Leadership != c.remote.Leadership || !l.view.Config.Compact {
		c.end(false, nil)
		return
	}
	c.compacting.Store(&compacting{c.Partition, from, c.pass.End()})
	rest := l.head.Extents[tiering.Find(l.head.Extents, from):]
	if len(rest) == 0 || rest[0].Base >= c.pass.End() {
		c.end(c.pass.End() > 0, nil)
		return
	}
	c.takeTicket(state.Catalog)
	commit := func(change tiering.Replace, next int64, err error) {
		if err != nil {
			c.end(false, err)
			return
		}
		c.commit(tiering.Commit{Ticket: c.ticket, Edits: []tiering.Edit{l.edit(change)}}, func(applied bool, _ error) {
			if !applied { // the catalog reports its own failures
				c.end(false, nil)
				return
			}
			c.rewrite(next)
		})
	}
	c.reading = rest[0]
	if c.reading.IsPage() {
		c.store.Page(c.Partition, rest[0], func(extents []tiering.Extent, err error) {
			commit(tiering.Replace{Old: rest[:1], New: extents}, from, err)
		})
		return
	}
	n := 1
	for n < min(len(rest), stepChunks) && !rest[n].IsPage() && rest[n].End <= c.pass.End() {
		n++
	}
	c.filter(rest[:n], func(extents []tiering.Extent, err error) {
		commit(tiering.Replace{Old: rest[:n], New: extents}, rest[n-1].End, err)
	})
}

// group is what stays of neighbouring chunks.
type group struct {
	tiering.Chunk
	of      []tiering.Extent
	changed bool
}

// filter compacts chunks, and joins those that have become small.
func (c *compactor) filter(old []tiering.Extent, then func([]tiering.Extent, error)) {
	var out []tiering.Extent
	var open group
	flush := func(done func(error)) {
		c.storeGroup(open, func(e tiering.Extent, err error) {
			out = append(out, e)
			done(err)
		})
	}
	bucket.Each(len(old), 1, func(i int, done func(error)) {
		next := group{Chunk: tiering.Chunk{Base: old[i].Base, End: old[i].End}, of: old[i : i+1 : i+1]}
		c.reading = old[i]
		c.store.Chunk(c.Partition, old[i], func(chunk tiering.Chunk) (err error) {
			next.Batches, next.changed, err = c.pass.Rewrite(nil, chunk.Each, chunk.Aborted)
			return err
		}, func(err error) {
			switch {
			case err != nil || i == 0:
				open = next
				done(err)
			case int64(len(open.Batches)+len(next.Batches)) <= c.Limits.ChunkBytes(c.view.Config):
				open.Append(next.Chunk)
				open.of = append(open.of, old[i])
				open.changed = true
				done(nil)
			default:
				flush(func(err error) {
					open = next
					done(err)
				})
			}
		})
	}, func(err error) {
		if err != nil {
			then(nil, err)
			return
		}
		flush(func(err error) { then(out, err) })
	})
}

// storeGroup uploads a group, unless it is a chunk of which everything stays.
func (c *compactor) storeGroup(g group, then func(tiering.Extent, error)) {
	clean := func(e tiering.Extent, err error) {
		e.Dirty = 0
		e.DirtySince = 0
		e.Uploaded = tiering.Summarize(g.of).Uploaded
		then(e, err)
	}
	if !g.changed {
		clean(g.of[0], nil)
		return
	}
	c.uploadChunk(c.Partition, g.Chunk, clean)
}
