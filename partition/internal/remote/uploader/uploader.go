package uploader

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskUpload = "upload"
	taskLag    = "upload lag"
	// lagIntervals is after how many upload intervals, and at least after how many minutes, a backlog is a problem.
	lagIntervals = 5
)

type uploader struct {
	*worker
	// Invariant: the actor does not use these while plan runs outside it.
	progress map[protocol.TopicPartition]progress
	last     protocol.TopicPartition // the last large backlog that had its turn
}

// part is a piece with its partition.
type part struct {
	*piece
	of *backlog
}

// object is one upload.
type object struct {
	parts  []part
	bytes  int64
	shared bool
}

func (u *uploader) round() {
	var p *plan
	state, now, wall := u.Catalog.State(), u.ctx.Mono(), u.ctx.Now().UnixMilli()
	u.store.Offload(func() error {
		p = u.plan(state, now, wall)
		return nil
	}, func(error) {
		u.forgetOthers()
		u.Forget(func(open bucket.Problem) bool { return open.Kind == bucket.SetAside && state.Writable })
		u.closeIdleProblems()
		u.reportLag(p)
		for _, pid := range p.flush {
			u.ctx.Send(pid, FlushWanted{})
		}
		u.commit(tiering.Commit{Edits: p.confirms}, func(confirmed bool, err error) {
			if err != nil {
				u.done(false, err)
				return
			}
			u.uploadAll(state.Catalog, p, confirmed)
		})
	})
}

// closeIdleProblems closes those of partitions that have nothing to upload, so that no upload would close them.
func (u *uploader) closeIdleProblems() {
	for _, open := range u.List() {
		if open.Task == taskUpload && u.progress[open.Partition].idle {
			u.ReportPartition(u.ctx, taskUpload, open.Partition, open.Topic, nil)
		}
	}
}

func (u *uploader) reportLag(p *plan) {
	var err error
	if p.lag > lagIntervals*max(u.Limits.UploadInterval, time.Minute) {
		err = &bucket.Error{Kind: bucket.Behind, Reason: fmt.Sprintf(
			"uploads have not caught up for %v: %d bytes wait, and stay on the local disks",
			p.lag.Round(time.Second), u.PendingBytes.Load())}
	}
	u.Report(u.ctx, taskLag, err)
}

func (u *uploader) uploadAll(c *tiering.Catalog, p *plan, more bool) {
	objects := u.pack(p.backlogs)
	if len(objects) > 0 {
		u.takeTicket(c)
	}
	// A tick's uploads are spread out, because a burst would delay produce requests. A backlog does not wait.
	began, pace := u.ctx.Mono(), catalog.Tick(u.Interval)*3/4/roundObjects
	var ahead int64
	bucket.Each(len(objects), u.Settings().Uploads, func(i int, done func(error)) {
		wait := began + pace*time.Duration(ahead)/time.Duration(u.Limits.ObjectBytes) - u.ctx.Mono()
		ahead += objects[i].bytes
		if p.behind {
			wait = 0
		}
		u.store.After(wait, func() { u.put(objects[i], done) })
	}, func(failure error) {
		if len(objects) > 0 || u.PendingBytes.Load() == 0 {
			u.Report(u.ctx, taskUpload, failure)
		}
		commit, complete := tiering.Commit{Ticket: u.ticket}, []*backlog(nil)
		for _, b := range p.backlogs {
			if Outdated(b.err) {
				b.err = nil
			}
			u.ReportPartition(u.ctx, taskUpload, b.Partition, b.TopicName, b.err)
			change := b.stored()
			if len(change.Extents) > 0 {
				commit.Edits = append(commit.Edits, b.edit(change))
			}
			if b.all && len(change.Extents) == len(b.pieces) {
				complete = append(complete, b)
			}
		}
		u.commit(commit, func(applied bool, err error) {
			for _, b := range complete {
				h := u.Catalog.State().Catalog.Head(b.Partition)
				if len(b.pieces) == 0 || h != nil && h.End >= b.pieces[len(b.pieces)-1].end {
					u.progress[b.Partition] = progress{caughtUp: p.now}
				}
			}
			u.done(more || applied, cmp.Or(failure, err))
		})
	})
}

// stored returns the pieces up to the first whose upload has failed.
func (b *backlog) stored() tiering.Append {
	change := tiering.Append{Epochs: b.view.Log.Epochs()}
	for _, p := range b.pieces {
		if !p.stored {
			break
		}
		change.Extents = append(change.Extents, p.extent)
		change.Last = p.last
	}
	return change
}

// pack gives each large piece an object, and has the small ones share.
func (u *uploader) pack(backlogs []*backlog) (objects []*object) {
	var open *object
	for _, b := range backlogs {
		for i, p := range b.pieces {
			if i < len(b.pieces)-1 || !u.Limits.Shares(b.view.Config, p.bytes) {
				objects = append(objects, &object{parts: []part{{p, b}}, bytes: p.bytes})
				continue
			}
			if open == nil || open.bytes+p.bytes > u.Limits.ObjectBytes {
				open = &object{shared: true}
				objects = append(objects, open)
			}
			open.parts = append(open.parts, part{p, b})
			open.bytes = open.bytes + p.bytes + tiering.FooterSize
		}
	}
	return objects
}

// put reads and uploads one object. A log that cannot be read fails only its own partition.
func (u *uploader) put(o *object, done func(error)) {
	memory := buffer.Get(int(o.bytes)+tiering.FooterSize, nil)
	data, now := memory.Bytes()[:0], u.ctx.Now().UnixMilli()
	failures := make([]error, len(o.parts))
	u.store.Offload(func() error {
		for i, p := range o.parts {
			var chunk tiering.Chunk
			rest := data[len(data):]
			chunk, p.last, failures[i] = readLocal(p.of.view.Log, p.base, p.end, rest)
			if failures[i] != nil {
				continue
			}
			encoded, extent := chunk.Encode(p.of.Partition, now)
			extent.Shared = o.shared
			extent.Position = int32(len(data))
			p.extent = extent
			if len(data) == 0 {
				data = encoded
			} else {
				data = append(data, encoded...) // onto itself, unless the chunk has outgrown the memory
			}
		}
		return nil
	}, func(error) {
		for i, p := range o.parts {
			p.of.err = cmp.Or(p.of.err, failures[i])
		}
		read := slices.Index(failures, nil)
		if read < 0 {
			done(nil)
			return
		}
		first := o.parts[read]
		first.extent.Object = u.ticket.ChunkName(first.base, u.ctx.Rand())
		u.upload(first.extent.Key(first.of.Partition), data, func(err error) {
			for i, p := range o.parts {
				p.extent.Object = first.extent.Object
				p.stored = err == nil && failures[i] == nil
			}
			if err == nil { // a failed request may still read the memory
				memory.Release()
			}
			done(err)
		})
	})
}
