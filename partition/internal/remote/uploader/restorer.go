package uploader

import (
	"errors"
	"fmt"
	"maps"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	taskRestore = "restore"
	// copyChunks bounds the chunks of one partition in a round.
	copyChunks = 16
)

// Import gives restored partitions their heads, unless they have them. Done may only send messages.
type Import struct {
	actors.Unrefused
	Logs []points.Imported
	Done func(error)
}

// restorer imports heads, and replaces their borrowed extents with copies.
type restorer struct {
	*worker
	// skipped has the offset behind the last extent of a partition that could not be copied. The others come first.
	skipped map[protocol.TopicPartition]int64
	last    protocol.TopicPartition // partitions take turns
}

func newRestorer(w *worker) func() {
	return (&restorer{worker: w, skipped: map[protocol.TopicPartition]int64{}}).round
}

func (r *restorer) round() {
	state := r.Catalog.State()
	if len(r.imports) > 0 {
		m := r.imports[0]
		r.imports = r.imports[1:]
		r.importHeads(m, func(err error) {
			m.Done(err)
			r.done(true, nil)
		})
		return
	}
	r.forgetOthers()
	if !state.Writable {
		r.done(false, nil)
		return
	}
	var jobs []job
	r.store.Offload(func() error {
		jobs = r.plan(state.Catalog)
		return nil
	}, func(error) {
		if len(jobs) == 0 {
			r.Forget(func(p bucket.Problem) bool { return p.Kind != bucket.Stopped })
			r.done(false, nil)
			return
		}
		r.takeTicket(state.Catalog)
		r.copyAll(jobs)
	})
}

func (r *restorer) importHeads(m *Import, done func(error)) {
	state := r.Catalog.State()
	if !state.Writable {
		done(r.Catalog.WhyReadOnly())
		return
	}
	r.takeTicket(state.Catalog)
	var data []byte
	commit, now := tiering.Commit{Ticket: r.ticket}, r.ctx.Now().UnixMilli()
	object := r.ticket.ChunkName(0, r.ctx.Rand())
	for _, l := range m.Logs {
		h := l.Head
		if len(l.Markers.Batches) > 0 {
			chunk, e := l.Markers.Encode(h.Partition, now)
			e.Object = object
			e.Shared = true
			e.Position = int32(len(data))
			h, data = l.With(e), append(data, chunk...)
		}
		by := tiering.Leadership{Claim: state.Catalog.Claim, LeaderEpoch: protocol.LeaderEpoch(h.Last.Epoch)}
		commit.Edits = append(commit.Edits,
			tiering.Edit{Partition: h.Partition, By: by, Change: tiering.Import{Head: h}})
	}
	finish := func(err error) {
		if err != nil {
			done(err)
			return
		}
		r.commit(commit, func(_ bool, err error) {
			for _, l := range m.Logs {
				if h := r.Catalog.State().Catalog.Head(l.Head.Partition); err == nil &&
					(h == nil || h.Restored.ID == "") {
					err = errors.New("the catalog of the object store has not taken the restored partitions")
				}
			}
			done(err)
		})
	}
	if data == nil {
		finish(nil)
		return
	}
	r.store.Upload(tiering.SharedPrefix+object, data, finish)
}

// plan runs outside the actor.
func (r *restorer) plan(c *tiering.Catalog) []job {
	var before, after []job
	skipped := map[protocol.TopicPartition]int64{}
	r.eachLed(c, func(l led) {
		if l.head == nil || l.head.Restored.ID == "" || l.head.Restored.NoCopy {
			return
		}
		extents := l.head.NextCopy(r.skipped[l.Partition], copyChunks)
		if len(extents) > 0 {
			skipped[l.Partition] = r.skipped[l.Partition]
		} else {
			extents = l.head.NextCopy(0, 1)
		}
		if len(extents) == 0 {
			return
		}
		if j := (job{l, tiering.Work{Extents: extents}}); r.last.Less(l.Partition) {
			after = append(after, j)
		} else {
			before = append(before, j)
		}
	})
	maps.DeleteFunc(skipped, func(_ protocol.TopicPartition, offset int64) bool { return offset == 0 })
	r.skipped = skipped
	jobs, room := append(after, before...), roundObjects*r.Limits.ObjectBytes
	for i, j := range jobs {
		for _, e := range j.Extents {
			room -= int64(e.Size)
		}
		r.last = j.Partition
		if room <= 0 || i+1 == jobsMax {
			return jobs[:i+1]
		}
	}
	return jobs
}

func (r *restorer) copyAll(jobs []job) {
	commit := tiering.Commit{Ticket: r.ticket}
	bucket.Each(len(jobs), jobsAtOnce, func(i int, done func(error)) {
		j := jobs[i]
		r.copy(j, func(change tiering.Replace, err error) {
			if len(change.Old) > 0 {
				commit.Edits = append(commit.Edits, j.edit(change))
			}
			switch kind := bucket.KindOf(err); {
			case err == nil && r.skipped[j.Partition] == 0:
				r.ReportPartition(r.ctx, taskRestore, j.Partition, j.TopicName, nil)
			case err == nil:
			case kind == bucket.Missing || kind == bucket.Corrupt:
				e := j.Extents[len(change.Old)]
				r.skipped[j.Partition] = e.End
				err = fmt.Errorf("offsets %d to %d cannot be restored: %w", e.Base, e.End-1, err)
				r.reportFor(taskRestore, j.led, e, err)
			default:
				done(err)
				return
			}
			done(nil)
		})
	}, func(failure error) {
		r.Report(r.ctx, taskRestore, failure)
		r.commit(commit, func(applied bool, err error) { r.done(applied, errors.Join(failure, err)) })
	})
}

// copy replaces a page with its extents, or chunks with copies in which small neighbours are joined. After an error,
// the change has the extents before the one that has failed.
func (r *restorer) copy(j job, then func(tiering.Replace, error)) {
	if j.Extents[0].IsPage() {
		r.store.Page(j.Partition, j.Extents[0], func(extents []tiering.Extent, err error) {
			if err != nil {
				then(tiering.Replace{}, err)
				return
			}
			then(tiering.Replace{Old: j.Extents, New: extents}, nil)
		})
		return
	}
	var change tiering.Replace
	var step func()
	step = func() {
		rest := j.Extents[len(change.Old):]
		if len(rest) == 0 {
			then(change, nil)
			return
		}
		r.join(j, rest, func(c tiering.Chunk, n int, failure error) {
			if n == 0 {
				then(change, failure)
				return
			}
			r.uploadChunk(j.Partition, c, func(e tiering.Extent, err error) {
				if err != nil {
					then(change, err)
					return
				}
				e.Uploaded = tiering.Summarize(rest[:n]).Uploaded
				change.Old = j.Extents[:len(change.Old)+n]
				change.New = append(change.New, e)
				step()
			})
		})
	}
	step()
}

// join downloads the first n of some chunks: as many as fit into one, and can be read.
func (r *restorer) join(j job, extents []tiering.Extent, then func(c tiering.Chunk, n int, err error)) {
	count, bytes := 1, extents[0].Bytes
	for count < len(extents) && bytes+extents[count].Bytes <= r.Limits.ChunkBytes(j.view.Config) {
		count, bytes = count+1, bytes+extents[count].Bytes
	}
	all, n := tiering.Chunk{Base: extents[0].Base, Batches: make([]byte, 0, bytes+tiering.FooterSize)}, 0
	bucket.Each(count, 1, func(i int, done func(error)) {
		r.store.Chunk(j.Partition, extents[i], func(c tiering.Chunk) error {
			all.Append(c)
			n++
			return nil
		}, done)
	}, func(err error) { then(all, n, err) })
}
