package uploader

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Settings are those that can change while the broker runs.
type Settings struct {
	Uploads int   // at once
	Rate    int64 // bytes per second
	// Compacts is log.cleaner.enable. MapBytes and MapFactor bound the compactor's offset map.
	Compacts  bool
	MapBytes  int64
	MapFactor float64
}

// Node is what the actors of a node share. Any goroutine may use it.
type Node struct {
	ID       protocol.NodeID
	Table    *view.Table
	Bucket   *bucket.Bucket
	Catalog  *catalog.Handle
	Limits   tiering.Limits
	Interval time.Duration // between rounds that are not urgent
	Settings func() Settings
	Metadata func() catalog.Metadata
	// Own and Previous are the two stores of a move, whichever is active.
	Own, Previous *bucket.Bucket
	Backup        OpenBackups // nil without backups

	// Problems has one element for each actor.
	Problems [9]bucket.Problems
	// PendingBytes is the size of the records that wait for their upload, and Lag how long the oldest have waited.
	PendingBytes, Lag atomic.Int64
	// Repaired counts the bytes that were taken from the backup.
	Repaired atomic.Int64

	quota      bucket.Quota
	compacting atomic.Pointer[compacting]
}

// Wake has an actor begin a round soon.
type Wake struct{}

// The names of the actors that want a Wake for each new state of the catalog.
const (
	UploaderName = "remote-uploader"
	NotifierName = "remote-notifier"
	RestorerName = "remote-restorer"
)

// Specs returns the actors.
func (n *Node) Specs() []actors.Spec {
	spec := func(i int, name string, every time.Duration, round func(*worker) func()) actors.Spec {
		return actors.Spec{Name: name, New: func() actors.Actor {
			w := &worker{Node: n, Problems: &n.Problems[i], role: name[len("remote-"):][:1], every: every}
			w.round = round(w)
			return w
		}}
	}
	tick := catalog.Tick(n.Interval)
	return []actors.Spec{
		spec(0, UploaderName, tick, func(w *worker) func() { return (&uploader{worker: w}).round }),
		spec(1, "remote-maintainer", n.Interval, func(w *worker) func() { return maintainer{w}.round }),
		spec(2, "remote-compactor", n.Interval, func(w *worker) func() { return (&compactor{worker: w}).round }),
		spec(3, "remote-sweeper", n.Interval, func(w *worker) func() { return (&sweeper{worker: w}).round }),
		spec(4, NotifierName, tick, func(w *worker) func() { return notifier{w}.round }),
		spec(5, "remote-auditor", n.Interval, func(w *worker) func() { return (&auditor{worker: w}).round }),
		spec(6, RestorerName, tick, newRestorer),
		spec(7, "remote-mover", tick, func(w *worker) func() { return (&mover{worker: w}).round }),
		spec(8, "remote-repairer", n.Interval, func(w *worker) func() {
			w.role = "p" // the restorer has its first letter
			return (&repairer{worker: w}).round
		}),
	}
}

// backoffMax bounds the pause after failed rounds.
const backoffMax = 10 * time.Second

type tick struct{}

// roundState is where a worker is in its cycle. A tick, a Wake and an Import each request a round.
//
//	request:                        idle -> requested, running -> runningAndRequested
//	end of a turn, from retryAt on: requested -> running
//	done:                           running -> idle, runningAndRequested -> requested
type roundState uint8

const (
	idle roundState = iota
	requested
	running
	runningAndRequested
)

// worker is an actor that runs one round at a time. A round ends by calling done.
type worker struct {
	*Node
	*bucket.Problems
	ctx   *actors.Context
	store bucket.Client
	role  string
	every time.Duration
	round func()

	state   roundState
	backoff time.Duration // Invariant: backoff <= backoffMax, and 0 after a successful round.
	retryAt time.Duration // monotonic
	// ticket is in the names of the objects for the next commit. Invariant: its number never decreases.
	ticket  tiering.Ticket
	imports []*Import // of the restorer
}

// Receive implements actors.Actor.
func (w *worker) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		w.ctx = ctx
		w.store = bucket.NewClient(ctx, w.Bucket)
		ctx.After(w.every, tick{})
	case tick:
		w.requestRound()
		ctx.After(w.every, tick{})
	case Wake:
		w.requestRound()
	case *Import:
		w.imports = append(w.imports, m)
		w.requestRound()
	case *bucket.Step:
		m.Run()
	}
}

func (w *worker) requestRound() {
	switch w.state {
	case idle:
		w.state = requested
	case running:
		w.state = runningAndRequested
	}
}

// EndTurn begins a round that is due.
func (w *worker) EndTurn(ctx *actors.Context) {
	if w.ctx != nil && w.state == requested && ctx.Mono() >= w.retryAt {
		w.state = running
		w.round()
	}
}

// done ends a round. With more, the next one follows at once.
func (w *worker) done(more bool, err error) {
	switch w.state {
	case running:
		w.state = idle
	case runningAndRequested:
		w.state = requested
	}
	if err != nil {
		w.backoff = min(max(2*w.backoff, catalog.Tick(w.Interval)), backoffMax, w.Interval)
		w.retryAt = w.ctx.Mono() + w.backoff
		return
	}
	w.backoff = 0
	if more {
		w.ctx.Send(w.ctx.Self(), Wake{})
	}
}

// takeTicket begins the creation of objects for one commit.
func (w *worker) takeTicket(c *tiering.Catalog) {
	writer := c.Writer(w.ID, w.role)
	w.ticket = tiering.Ticket{Writer: writer, Number: max(w.ticket.Number, c.Tickets[writer]) + 1}
}

func (w *worker) commit(c tiering.Commit, then func(applied bool, err error)) {
	if len(c.Edits) == 0 && c.Swept == 0 && len(c.Fences) == 0 {
		then(false, nil)
		return
	}
	store := w.store
	w.ctx.Send(w.Catalog.PID, &catalog.Commit{Commit: c, Done: func(applied bool, err error) {
		store.Resume(func() { then(applied, err) })
	}})
}

// upload creates an object within the copy quota.
func (w *worker) upload(key string, data []byte, then func(error)) {
	wait := w.quota.Reserve(w.ctx.Mono(), int64(len(data)), w.Settings().Rate)
	w.store.After(wait, func() { w.store.Upload(key, data, then) })
}

// uploadChunk stores a chunk as an object of its own.
func (w *worker) uploadChunk(tp protocol.TopicPartition, c tiering.Chunk, then func(tiering.Extent, error)) {
	var data []byte
	var e tiering.Extent
	now := w.ctx.Now().UnixMilli()
	w.store.Offload(func() error {
		data, e = c.Encode(tp, now)
		return nil
	}, func(error) {
		e.Object = w.ticket.ChunkName(e.Base, w.ctx.Rand())
		w.upload(e.Key(tp), data, func(err error) { then(e, err) })
	})
}

// led is a partition that this node leads.
type led struct {
	*view.Handle
	view   *view.View
	remote *view.Remote
	// head is the catalog's, which may be newer than the replica's. It is nil unless this leader has confirmed it.
	head *tiering.Head
}

func (l led) edit(c tiering.Change) tiering.Edit {
	return tiering.Edit{Partition: l.Partition, By: l.remote.Leadership, Change: c}
}

func ledBy(h *view.Handle, c *tiering.Catalog) (l led, ok bool) {
	if h == nil {
		return l, false
	}
	v := h.View()
	l = led{Handle: h, view: v, remote: view.OfView(v).Remote}
	if l.remote == nil || v.Err != protocol.None || !v.Leader || v.Replaced {
		return l, false
	}
	if head := c.Head(h.Partition); head != nil && !head.Deleted && head.Leadership == l.remote.Leadership {
		l.head = head
	}
	return l, true
}

// eachLed yields the tiered partitions that this node leads.
func (n *Node) eachLed(c *tiering.Catalog, yield func(led)) {
	n.Table.Each(func(h *view.Handle) bool {
		if l, ok := ledBy(h, c); ok {
			yield(l)
		}
		return true
	})
}

// Outdated reports whether an error only says that the local log has changed since its view was taken.
func Outdated(err error) bool {
	return errors.Is(err, storage.ErrStale) || errors.Is(err, storage.ErrOutOfRange)
}

// reportFor keeps the problem of a partition's work, unless its objects were deleted after the work was planned.
func (w *worker) reportFor(task string, l led, needed tiering.Extent, err error) {
	now := w.Catalog.State().Catalog.Head(l.Partition)
	if Outdated(err) || now == nil || now.Deleted || now.Leadership != l.remote.Leadership || now.Start >= needed.End {
		err = nil
	}
	w.ReportPartition(w.ctx, task, l.Partition, l.TopicName, err)
}

// forgetOthers closes the problems of partitions that this node no longer leads.
func (w *worker) forgetOthers() {
	w.Forget(func(p bucket.Problem) bool {
		_, leads := ledBy(w.Table.Get(p.Partition), nil)
		return p.Topic != "" && !leads
	})
}
