package partition

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/partition/internal/tail"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// urgentThreads run the writes that a replica waits for. They only copy to the page cache. backgroundThreads run
	// the others, and bound what the journal's writes find ahead of them at the disk.
	urgentThreads     = 8
	backgroundThreads = 2
	// smallThreads take the background writes of up to smallWriteMax bytes. Two at a time would not keep up with the
	// journal, behind whose large writes they wait at the disk.
	smallThreads  = 8
	smallWriteMax = 128 << 10
	// A thread takes jobs up to these bounds at once, which saves wake-ups.
	jobsAtOnce     = 64
	jobBytesAtOnce = 1 << 20
	// sweepEvery is the time after which a log without appends counts as idle.
	sweepEvery = time.Second
)

// Between a replica and its flusher. A replica has at most one request of each kind in flight.
type (
	// writeTail asks for a task to be run. The flusher sends it back as the response.
	writeTail struct {
		control
		task *storage.WriteTask
		from actors.PID
	}
	// awaitMemory asks for memoryAvailable when the tail may grow again.
	awaitMemory struct {
		control
		tail *storage.Tail
		from actors.PID
	}
	memoryAvailable struct{ control }
)

// sweepDue is the timer of tailWriter.sweep.
type sweepDue struct{}

// job is one piece of blocking work.
type job struct {
	bytes int64
	run   func()
	done  func(*actors.Context) // in the flusher's turn
}

// jobQueue runs jobs in order, on a bounded number of threads.
type jobQueue struct {
	waiting []job
	running int // threads
}

// jobsDone is the result of one thread's jobs.
type jobsDone struct {
	queue *jobQueue
	jobs  []job
}

func (q *jobQueue) start(ctx *actors.Context, threads actors.Threads, limit int) {
	for ; q.running < limit && len(q.waiting) > 0; q.running++ {
		n, bytes := 0, int64(0)
		for ; n < min(len(q.waiting), jobsAtOnce) && bytes < jobBytesAtOnce; n++ {
			bytes += q.waiting[n].bytes
		}
		result := &jobsDone{queue: q, jobs: q.waiting[:n:n]}
		q.waiting = q.waiting[n:]
		ctx.OffloadTo(threads, func() any {
			for _, j := range result.jobs {
				j.run()
			}
			return result
		})
	}
}

func (q *jobQueue) busy(limit int) bool { return len(q.waiting) > 0 || q.running == limit }

func (m *jobsDone) finish(ctx *actors.Context) {
	m.queue.running--
	for _, j := range m.jobs {
		j.done(ctx)
	}
	clear(m.jobs)
}

// tailWriter is the part of a flusher that moves tails to their segments, without making them durable. It writes a
// tail when a replica waits for that, when it is large or idle, when the journal is drained, or when memory is short.
type tailWriter struct {
	tails   *storage.Tails
	account *tail.Account
	threads actors.Threads

	urgent, background, small jobQueue
	// scheduled are the tails with a job in background or small, which bounds those queues.
	scheduled map[*storage.Tail]bool
	// blocked are the replicas that wait for memory, oldest first.
	blocked  []*awaitMemory
	waits    int  // for TailReport
	sweeping bool // the timer is set
}

func (w *tailWriter) write(ctx *actors.Context, m *writeTail) {
	w.urgent.waiting = append(w.urgent.waiting, job{
		bytes: m.task.Size(), run: m.task.Run, done: func(ctx *actors.Context) { ctx.Send(m.from, m) },
	})
	w.planSweep(ctx)
}

// schedule queues work on a tail, unless some is queued already.
func (w *tailWriter) schedule(t *storage.Tail, run func()) {
	if w.scheduled[t] {
		return
	}
	w.scheduled[t] = true
	done := func(*actors.Context) {
		delete(w.scheduled, t)
		w.spillIfLarge(t)
	}
	queue, size := &w.background, t.Size()
	if size <= smallWriteMax {
		queue = &w.small
	}
	queue.waiting = append(queue.waiting, job{bytes: size, run: run, done: done})
}

func (w *tailWriter) spillIfLarge(t *storage.Tail) {
	if t != nil && t.Large() {
		w.schedule(t, t.Spill)
	}
}

// relieve writes the larger half of the tails while memory is short.
func (w *tailWriter) relieve() {
	if w.background.busy(backgroundThreads) || w.small.busy(smallThreads) || !w.account.Pressed() {
		return
	}
	tails := slices.DeleteFunc(w.tails.Unwritten(), func(t *storage.Tail) bool { return w.scheduled[t] })
	invariant.Sometimes("partition: tails are written to free memory", len(tails) > 0)
	// The sizes change during the sort, which only blurs the order.
	slices.SortStableFunc(tails, func(a, b *storage.Tail) int { return cmp.Compare(b.Size(), a.Size()) })
	for _, t := range tails[:(len(tails)+1)/2] {
		w.schedule(t, t.Spill)
	}
}

func (w *tailWriter) block(ctx *actors.Context, m *awaitMemory) {
	if m.tail.HasRoom(0) {
		ctx.Send(m.from, memoryAvailable{})
		return
	}
	w.waits++
	w.blocked = append(w.blocked, m)
	w.planSweep(ctx)
}

// unblock runs whenever memory may have been freed.
func (w *tailWriter) unblock(ctx *actors.Context) {
	w.blocked = slices.DeleteFunc(w.blocked, func(m *awaitMemory) bool {
		room := m.tail.HasRoom(0)
		if room {
			ctx.Send(m.from, memoryAvailable{})
		}
		return room
	})
}

// planSweep runs whenever a tail may have grown. An idle directory has no timer.
func (w *tailWriter) planSweep(ctx *actors.Context) {
	if !w.sweeping {
		w.sweeping = true
		ctx.After(sweepEvery, sweepDue{})
	}
}

func (w *tailWriter) sweep(ctx *actors.Context) {
	w.sweeping = false
	idle, more := w.tails.Sweep()
	for _, t := range idle {
		w.schedule(t, t.Rest)
	}
	w.unblock(ctx)
	if more || len(w.blocked) > 0 {
		w.planSweep(ctx)
	}
}

func (w *tailWriter) endTurn(ctx *actors.Context) {
	w.relieve()
	w.urgent.start(ctx, w.threads, urgentThreads)
	w.background.start(ctx, w.threads, backgroundThreads)
	w.small.start(ctx, w.threads, smallThreads)
}

// TailReport is the state of a log directory's tails, for metrics. There is one every second while they are in use.
type TailReport struct {
	Dir string
	// UnwrittenBytes is the memory that waits for the disk, and LimitBytes the directory's share of the budget.
	UnwrittenBytes, LimitBytes int64
	// Waits is how often a replica had to wait for memory since the last report.
	Waits int
	// Direct says that large writes bypass the page cache.
	Direct bool
}

func (f *flusher) reportTails() {
	w := &f.writer
	if f.onTails != nil {
		f.onTails(TailReport{
			Dir: f.dir, UnwrittenBytes: w.account.Dirty(), LimitBytes: w.account.Share(), Waits: w.waits,
			Direct: w.tails.Direct(),
		})
	}
	w.waits = 0
}
