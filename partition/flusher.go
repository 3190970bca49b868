package partition

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/flushing"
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
	observe func(Flush) // may be nil; called in the actor's turn

	plan          flushing.Plan[*flush]
	journal       *storage.Journal // nil until it takes frames
	writing       bool             // a frame
	resting       bool             // until frameDue
	writingBehind bool
	quiescing     []*quiesce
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

// wroteBehind is the result of writeBehind.
type wroteBehind struct{}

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
	}
)

func (f *flusher) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *flush:
		f.plan.Add(m)
	case *workEnded:
		f.ended(ctx, m)
		f.tellQuiesced(ctx)
	case wroteBehind:
		f.writingBehind = false
	case frameDue:
		f.resting = false
	case *beginJournal:
		ctx.Offload(func() any { return &begunJournal{m.journal, m.journal.Begin(), smallDisk(f.fs)} })
	case *begunJournal:
		f.begunJournal(ctx, m)
	case keepJournal:
		f.plan.Keep()
		ctx.Offload(func() any { return spoiled{storage.ForgetBoot(f.fs)} })
	case spoiled:
		if m.err != nil {
			ctx.Logger().Warn("cannot remove boot-checkpoint to record data loss in a log", "dir", f.dir, "error", m.err)
		}
	case actors.Stopping:
		if f.journal != nil && !f.writing {
			f.journal.Close()
		}
	case *quiesce:
		f.quiescing = append(f.quiescing, m)
		f.tellQuiesced(ctx)
	}
}

func (f *flusher) tellQuiesced(ctx *actors.Context) {
	f.quiescing = slices.DeleteFunc(f.quiescing, func(q *quiesce) bool {
		if f.plan.Has(func(m *flush) bool { return m.from.Equal(q.from) }) {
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
	f.plan.Use(m.journal)
}

// EndTurn begins what the turn collected.
func (f *flusher) EndTurn(ctx *actors.Context) {
	f.plan.Next(ctx.Mono(), func(w flushing.Work[*flush]) {
		do, clock := f.work(w), f.clock
		ctx.Offload(func() any {
			began := clock.Mono()
			err := do()
			return &workEnded{w, clock.Mono() - began, err}
		})
	})
	if at, held := f.plan.HeldUntil(); held && !f.resting {
		f.resting = true
		ctx.After(at-ctx.Mono(), frameDue{})
	}
}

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
	if m.Way == flushing.Frame {
		f.writing = false
		f.journal.Written(m.err)
		f.writeBehind(ctx, m.Logs)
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

// writeBehind starts the writeback of segments that a frame has taken records of, unless one is running.
func (f *flusher) writeBehind(ctx *actors.Context, framed []*flush) {
	if f.writingBehind {
		return
	}
	if work := storage.WriteBehind(tasksOf(framed)); work != nil {
		f.writingBehind = true
		ctx.Offload(func() any { work(); return wroteBehind{} })
	}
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
