package partition

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/internal/flushing"
	"github.com/troupe-broker/troupe/partition/internal/tail"
	"github.com/troupe-broker/troupe/partition/storage"
)

// flush asks the flusher to make what task covers durable. A log bounds its tasks in flight, and the next one
// covers everything that was appended meanwhile.
type flush struct {
	control
	task *storage.FlushTask
	from actors.PID
}

// JournalBytes, Journaled and Housekeeping implement flushing.Flush.
func (m *flush) JournalBytes() int64 { return m.task.JournalBytes() }
func (m *flush) Journaled() bool     { return m.task.Journaled() }
func (m *flush) Housekeeping() bool  { return m.task.Housekeeping() }

// flushed answers flush. After an error the log is offline: what the disk holds is not known and a second fsync proves nothing.
type flushed struct {
	control
	task *storage.FlushTask
	err  error
}

// Flush is one finished flush, for metrics.
type Flush struct {
	Dir  string
	Logs int  // covered
	All  bool // one syncfs for all of them
	// Journal: one write to the journal for all of them.
	Journal bool
	Took    time.Duration
	Err     error
	// Lost says that logs go offline for Err: not after a full disk, nor when the segments take what the journal could not.
	Lost bool
}

// flusher is the disk worker of one log directory. What is flushed when, and with what, is decided by the plan; the system calls run through Offload.
type flusher struct {
	dir     string
	fs      env.FS
	clock   env.Clock
	host    actors.PID
	observe func(Flush)      // may be nil; called in the actor's turn
	onTails func(TailReport) // likewise

	plan      flushing.Plan[*flush]
	journal   *storage.Journal // nil until it takes frames
	writing   bool             // a frame
	resting   bool             // until frameDue
	quiescing []*quiesce
	indexing  map[string]bool // the IDs of the actors whose storage.IndexTask is waiting or running

	meter   *DiskMeter
	threads actors.Threads
	writer  tailWriter
	mode    modeChooser
}

// flusherThreads has room for all that a flusher starts at once, so that a frame never waits for a thread.
const flusherThreads = 2*flushing.SyncsBeside + urgentThreads + backgroundThreads + smallThreads + 4

func newFlusher(host actors.PID, threads actors.Threads, c *HostConfig, d *logDir, memory *tail.Account) *flusher {
	mode, scale := cmp.Or(c.IOMode, IOAuto), max(c.SizeScale, 1)
	tails := storage.NewTails(storage.TailsConfig{
		FS: d.fs, Clock: c.Clock, Account: memory, Adaptive: mode == IOAuto, Scale: scale,
	})
	return &flusher{
		dir: d.name, fs: d.fs, clock: c.Clock, host: host, observe: c.OnFlush, threads: threads, meter: d.meter,
		plan:     flushing.Plan[*flush]{Interval: c.JournalInterval, Scale: scale},
		indexing: map[string]bool{}, onTails: c.OnTails,
		writer: tailWriter{tails: tails, account: memory, threads: threads, scheduled: map[*storage.Tail]bool{}},
		mode:   modeChooser{dir: d.name, setting: mode, scale: scale, tails: tails},
	}
}

// quiesce asks to be told, by quiesced, when no flush of an actor that has ended is waiting or running any more.
type quiesce struct {
	control
	p             *hosted
	from, replyTo actors.PID
}

type quiesced struct {
	control
	p *hosted
}

// beginJournal lets the flusher use a journal from now on: every log that it has anything of is open, and holds that durably.
type beginJournal struct {
	control
	journal *storage.Journal
}

// keepJournal says that a log went offline: what the journal holds of it may be nowhere else.
type keepJournal struct{ control }

// spoiled is the result of noting that the directory is not intact.
type spoiled struct{ err error }

// frameDue is the timer for a frame that log.journal.interval.ms holds back.
type frameDue struct{}

// begunJournal and workEnded are results of an Offload.
type (
	begunJournal struct {
		journal   *storage.Journal
		err       error
		smallDisk bool
	}
	workEnded struct {
		flushing.Work[*flush]
		took time.Duration
		err  error
		// metered work is that for which clients wait. The times are monotonic.
		metered          bool
		submitted, ended time.Duration
	}
)

func (f *flusher) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *flush:
		f.add(ctx, m)
	case *writeTail:
		f.writer.write(ctx, m)
	case *awaitMemory:
		f.writer.block(ctx, m)
	case *workEnded:
		f.ended(ctx, m)
		f.tellQuiesced(ctx)
		f.writer.unblock(ctx)
	case *jobsDone:
		m.finish(ctx)
		f.tellQuiesced(ctx)
		f.writer.unblock(ctx)
	case sweepDue:
		f.writer.sweep(ctx)
		f.mode.check(ctx)
		f.reportTails()
	case actors.Started:
		ctx.OffloadTo(f.threads, func() any { return probeDirect(f.fs) })
	case directProbed:
		f.mode.begin(ctx, m)
		f.reportTails()
	case frameDue:
		f.resting = false
	case *beginJournal:
		ctx.OffloadTo(f.threads, func() any { return &begunJournal{m.journal, m.journal.Begin(), smallDisk(f.fs)} })
	case *begunJournal:
		f.begunJournal(ctx, m)
	case keepJournal:
		f.plan.Keep()
		ctx.OffloadTo(f.threads, func() any { return spoiled{storage.ForgetBoot(f.fs)} })
	case spoiled:
		if m.err != nil {
			ctx.Logger().Warn("cannot remove boot-checkpoint to record data loss in a log", "dir", f.dir, "error", m.err)
		}
	case actors.Stopping:
		if f.journal != nil && !f.writing {
			journal := f.journal
			ctx.OffloadTo(f.threads, func() any { journal.Close(); return nil })
		}
	case *quiesce:
		f.quiescing = append(f.quiescing, m)
		f.tellQuiesced(ctx)
	}
}

// add takes a task. One for indexes needs no sync, and so is not part of the plan.
func (f *flusher) add(ctx *actors.Context, m *flush) {
	f.writer.planSweep(ctx)
	if !m.task.IsIndex() {
		f.plan.Add(m)
		return
	}
	f.indexing[m.from.ID()] = true
	result := &flushed{task: m.task}
	f.writer.urgent.waiting = append(f.writer.urgent.waiting, job{
		run: func() { result.err = m.task.Run() },
		done: func(ctx *actors.Context) {
			delete(f.indexing, m.from.ID())
			ctx.Send(m.from, result)
		},
	})
}

func (f *flusher) tellQuiesced(ctx *actors.Context) {
	f.quiescing = slices.DeleteFunc(f.quiescing, func(q *quiesce) bool {
		if f.indexing[q.from.ID()] || f.plan.Has(func(m *flush) bool { return m.from.Equal(q.from) }) {
			return false
		}
		ctx.Send(q.replyTo, &quiesced{p: q.p})
		return true
	})
}

// smallDisk reports whether the journal's files would take a noticeable share of the file system. It blocks.
func smallDisk(fs env.FS) bool {
	const least = 1 << 30
	_, total, err := fs.Space()
	return err != nil || total < least
}

func (f *flusher) begunJournal(ctx *actors.Context, m *begunJournal) {
	if m.err != nil {
		ctx.Logger().Warn("the flush journal is disabled until the next start; flushes take longer", slog.String("dir", f.dir), slog.Any("error", m.err))
		return
	}
	f.journal, f.plan.SmallOnly = m.journal, m.smallDisk
	f.plan.Use(dueJournal{m.journal})
}

// dueJournal shows the plan a full file only when its drain is due.
type dueJournal struct{ *storage.Journal }

// Drainable implements flushing.Journal.
func (j dueJournal) Drainable() bool { return j.DrainDue() }

// EndTurn begins what the turn collected.
func (f *flusher) EndTurn(ctx *actors.Context) {
	f.plan.Next(ctx.Mono(), func(w flushing.Work[*flush]) {
		do, clock, tails := f.work(w), f.clock, f.writer.tails
		result := &workEnded{Work: w, submitted: ctx.Mono(), metered: slices.ContainsFunc(w.Logs, isCommit)}
		if result.metered {
			f.meter.begin(result.submitted)
		}
		ctx.OffloadTo(f.threads, func() any {
			tails.MeasureSpace()
			began := clock.Mono()
			result.err = do()
			result.ended = clock.Mono()
			result.took = result.ended - began
			return result
		})
	})
	f.writer.endTurn(ctx)
	if at, held := f.plan.HeldUntil(); held && !f.resting {
		f.resting = true
		ctx.After(at-ctx.Mono(), frameDue{})
	}
}

func isCommit(m *flush) bool { return m.task.IsCommit() }

// work is what blocks.
func (f *flusher) work(w flushing.Work[*flush]) func() error {
	switch w.Way {
	case flushing.Frame:
		f.writing = true
		tasks := tasksOf(w.Logs)
		return func() error { return f.journal.Write(tasks) }
	case flushing.Sync:
		return w.Logs[0].task.Run
	case flushing.SyncAll:
		tasks := tasksOf(w.Logs)
		return func() error { return storage.RunTogether(f.fs, tasks) }
	}
	for _, write := range f.journal.DrainWrites() {
		f.writer.schedule(write.Tail(), write.Try)
	}
	return f.journal.Drain()
}

func tasksOf(flushes []*flush) []*storage.FlushTask {
	tasks := make([]*storage.FlushTask, len(flushes))
	for i, m := range flushes {
		tasks[i] = m.task
	}
	return tasks
}

// ended tells the logs, and whoever must know that something went wrong.
func (f *flusher) ended(ctx *actors.Context, m *workEnded) {
	how := outcome(m.err)
	if m.metered {
		f.meter.end(m.submitted, m.ended)
	}
	if m.Way == flushing.Frame {
		f.writing = false
		f.journal.Written(m.err)
		for _, l := range m.Logs {
			f.writer.spillIfLarge(l.task.Tail())
		}
	}
	if m.Way == flushing.Sync && how == flushing.Done {
		f.mode.committed(ctx, m.took, m.Logs[0].JournalBytes())
	}
	lost := how == flushing.Failed && m.Way != flushing.Frame
	if f.observe != nil && (m.Way != flushing.Drain || lost) && how != flushing.Unsupported {
		f.observe(Flush{Dir: f.dir, Logs: len(m.Logs), All: m.Way == flushing.SyncAll, Journal: m.Way == flushing.Frame, Took: m.took, Err: m.err, Lost: lost})
	}
	err := m.err
	switch {
	case m.Way == flushing.Frame:
		if err = nil; how == flushing.Failed {
			ctx.Logger().Warn("cannot write the flush journal; flushes take longer", slog.String("dir", f.dir), slog.Any("error", m.err))
		}
	case how != flushing.Failed:
	case m.Way == flushing.Drain: // nobody can say what of the logs is in the segment files
		ctx.Send(f.host, &flusherLost{flusher: ctx.Self(), err: m.err})
	default:
		ctx.Logger().Error("flush failed; taking the affected logs offline", slog.String("dir", f.dir), slog.Int("logs", len(m.Logs)), slog.Any("error", m.err))
	}
	f.plan.Ended(ctx.Mono(), m.Work, m.took, how, func(l *flush) { ctx.Send(l.from, &flushed{task: l.task, err: err}) })
}

func outcome(err error) flushing.Outcome {
	switch {
	case err == nil:
		return flushing.Done
	case errors.Is(err, env.ErrUnsupported):
		return flushing.Unsupported
	case isRefusal(err) || storage.Passing(err):
		return flushing.Refused
	}
	return flushing.Failed
}
