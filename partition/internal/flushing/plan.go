// Package flushing decides how to make the logs of one log directory durable together: by one journal write, by syncing
// each file, or by syncing the file system. It also decides when journal space can be reused.
//
// It is pure. A Plan is told what waits, says what is to be begun, and is told how that ended.
// Flushes that arrive while others run are combined (group commit). With a Plan.Interval of 0 none waits for a timer.
package flushing

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
)

const (
	// SyncAllFrom is the number of dirty logs from which one syncfs replaces their fdatasyncs. Measured: 128 dirty files take 1.5 ms by one syncfs and 5-7 ms
	// by 16 fdatasyncs beside each other; one dirty file takes 0.27 ms by fdatasync.
	SyncAllFrom = 24
	// SyncsBeside bounds the fdatasyncs that run beside each other; more of them only queue in the kernel.
	SyncsBeside = 16
	// A round that takes longer than syncAllSlow, and longer than syncSlow for each of its logs, flushed mostly what others wrote to the same file system.
	// Logs are then synced one by one for syncAllPause, unless so many wait that such a round is worth it.
	syncAllSlow  = 100 * time.Millisecond
	syncSlow     = time.Millisecond
	syncAllPause = 10 * time.Second
	// journalLogMax is the number of bytes of one log, and journalFrameMax that of all, up to which the journal makes a flush durable. It writes them a
	// second time, which costs less than what the sync of a file costs: measured, 18 logs of 3 KB each take 0.2 ms and 0.3 ms of CPU by the journal, 1.6 ms
	// and 1.6 ms by fdatasync, 0.8 ms and 0.7 ms by syncfs.
	journalLogMax   = 64 << 10
	journalFrameMax = 1920 << 10 // with its headers, a frame fits into a huge page
	// Syncs of large commits queue about queuedBytesMax at the disk, each at most syncStep: the storage package writes
	// them in such steps. The backlog of an overloaded log then waits here, and not ahead of the other logs' frames.
	queuedBytesMax = 4 << 20
	syncStep       = 2 << 20
	// syncAllLogMax is the mean commit size up to which a syncfs, which queues everything at once, is worth that.
	syncAllLogMax = 512 << 10
	// drainRetry is how long a drain rests that the system refused.
	drainRetry = time.Second
)

// Flush is what a log wants to have made durable.
type Flush interface {
	comparable
	// JournalBytes are what a journal would take of it, 0 if there is more to it.
	JournalBytes() int64
	// Journaled: a frame has taken it.
	Journaled() bool
	// Housekeeping: there is more to it than can be done for many logs together.
	Housekeeping() bool
}

// Journal has two files: one takes frames while what the other one holds is made durable in the logs (a drain).
type Journal interface {
	// Fits reports whether a frame has room now, and may turn to the other file for that.
	Fits(logs int, bytes int64) bool
	// Drainable: a file is full. Drained makes it free.
	Drainable() bool
	Drained()
	// Keep ends the journal and leaves the files as they are, for the next start.
	Keep()
}

// Way is how something becomes durable.
type Way uint8

const (
	Frame   Way = iota // one write of the journal, for all
	Sync               // a sync of the files of one log
	SyncAll            // a sync of the file system in the place of theirs, for all
	Drain              // syncs of the segments that the full file of the journal has something of
)

// Work is to be done beside others. Plan.Ended is told of its end.
type Work[F Flush] struct {
	Way  Way
	Logs []F // valid until the work has ended
}

// Outcome is how a work ended.
type Outcome uint8

const (
	Done        Outcome = iota
	Refused             // the system had nothing left for it (storage.Passing): nothing was lost
	Unsupported         // by this file system
	Failed              // what the disk holds is not known
)

// Plan is that of one log directory. The zero value is ready.
type Plan[F Flush] struct {
	// Interval is the least time between the starts of two frames, unless a full frame is waiting. If it is
	// negative, the plan chooses it from the load and the disk's latency.
	Interval   time.Duration
	pacing     pacing
	frameAt    time.Duration // monotonic: the end of the current interval
	frameBytes int64         // of the latest frame

	// Scale makes each byte count so many times, so that the small loads of a simulation reach the thresholds.
	Scale int64

	// SmallOnly keeps flushes above 64 KiB out of the journal, so that they do not make its files grow.
	SmallOnly bool
	headroom  headroom
	journal   Journal // nil: there is none

	small, waiting        []F // for the journal, for the others
	frame, running, round []F // under way by Frame, Sync and SyncAll

	perLog   bool          // the file system has no syncfs
	pauseEnd time.Duration // of SyncAll; monotonic
	slow     time.Duration // what the round took that began the pause

	draining bool
	// A drained file is free when the syncs have ended that were under way when the drain did: one that fails may have been told what the drain was not.
	awaits  []F
	drained bool
	drainAt time.Duration // not before; monotonic
}

// Use lets the plan use a journal from now on.
func (p *Plan[F]) Use(j Journal) {
	p.journal = j
	p.pacing.brief = p.Scale > 1
}

func (p *Plan[F]) size(f F) int64 { return f.JournalBytes() * max(p.Scale, 1) }

// Add takes what waits from now on.
func (p *Plan[F]) Add(f F) {
	n := p.size(f)
	if n > 0 && n <= p.headroom.add(n) && (n <= journalLogMax || !p.SmallOnly) && p.journal != nil {
		p.small = append(p.small, f)
	} else {
		invariant.Sometimes("flushing: a commit is too large for the journal", n > 0 && p.journal != nil)
		p.waiting = append(p.waiting, f)
	}
}

// Has reports whether any flush that waits or is under way is one of those asked about.
func (p *Plan[F]) Has(one func(F) bool) bool {
	return slices.ContainsFunc([][]F{p.waiting, p.small, p.running, p.round, p.frame}, func(all []F) bool { return slices.ContainsFunc(all, one) })
}

// Next calls begin with everything that is to be begun now.
func (p *Plan[F]) Next(now time.Duration, begin func(Work[F])) {
	p.headroom.tick(now)
	p.nextFrame(now, begin)
	if p.journal != nil && !p.draining && now >= p.drainAt && p.journal.Drainable() {
		p.draining = true
		begin(Work[F]{Way: Drain})
	}
	// What was appended after a syncfs began may not be covered by it, so everything waits for the next round.
	if len(p.waiting) == 0 || len(p.round) > 0 {
		return
	}
	logs := len(p.running) + len(p.waiting)
	large := p.headroom.pending > int64(logs)*syncAllLogMax
	if logs < SyncAllFrom || large || p.perLog || now < p.pauseEnd && time.Duration(len(p.waiting))*syncSlow < p.slow {
		p.nextSyncs(begin, func(F) bool { return true })
		return
	}
	// A round leaves old segments for later; a bounded number of logs gets rid of them now, so all do in turn.
	p.nextSyncs(begin, F.Housekeeping)
	if len(p.waiting) > 0 {
		p.round, p.waiting = p.waiting, nil
		begin(Work[F]{SyncAll, p.round})
	}
}

// HeldUntil reports, after Next, whether flushes wait only for Interval, and when Next must then be called again.
func (p *Plan[F]) HeldUntil() (at time.Duration, held bool) {
	return p.frameAt, len(p.small) > 0 && len(p.frame) == 0
}

// nextFrame gives the journal as many of the small flushes as one frame takes. If it has no room, they are synced.
func (p *Plan[F]) nextFrame(now time.Duration, begin func(Work[F])) {
	if len(p.small) == 0 || len(p.frame) > 0 {
		return
	}
	n, bytes := 0, int64(0)
	for n < len(p.small) && bytes+p.size(p.small[n]) <= journalFrameMax {
		bytes += p.size(p.small[n])
		n++
	}
	if now < p.frameAt && n == len(p.small) {
		return
	}
	if !p.journal.Fits(n, bytes/max(p.Scale, 1)) {
		p.waiting = append(p.waiting, p.small...)
		clear(p.small)
		p.small = p.small[:0]
		return
	}
	if p.frameAt, p.frameBytes = now+p.Interval, bytes; p.Interval < 0 {
		p.frameAt = now + p.pacing.interval()
	}
	p.frame = append(p.frame[:0], p.small[:n]...)
	p.small = slices.Delete(p.small, 0, n)
	begin(Work[F]{Frame, p.frame})
}

// nextSyncs begins a sync for each of the waiting logs that are picked, as far as there is room beside others.
func (p *Plan[F]) nextSyncs(begin func(Work[F]), pick func(F) bool) {
	left := p.waiting[:0]
	for _, f := range p.waiting {
		if pick(f) && p.hasSlot(f) {
			p.running = append(p.running, f)
			begin(Work[F]{Sync, []F{f}})
		} else {
			left = append(left, f)
		}
	}
	clear(p.waiting[len(left):])
	p.waiting = left
}

// hasSlot reports whether a sync for f may begin. Syncs that acknowledgements wait for have slots of their own, so that
// they never queue behind deletions.
func (p *Plan[F]) hasSlot(f F) bool {
	taken, queued := 0, int64(0)
	for _, r := range p.running {
		if (p.size(r) > 0) == (p.size(f) > 0) {
			taken, queued = taken+1, queued+min(p.size(r), syncStep)
		}
	}
	return taken < SyncsBeside && (queued < queuedBytesMax || p.size(f) <= journalLogMax)
}

// Ended takes the end of a work that took so long, and calls each with every flush that has ended with it. What the journal did not take, and what a file
// system cannot sync at once, goes another way instead.
func (p *Plan[F]) Ended(now time.Duration, w Work[F], took time.Duration, how Outcome, each func(F)) {
	switch w.Way {
	case Frame:
		p.pacing.wrote(now, took, p.frameBytes, len(p.small) > 0)
		p.headroom.wrote(now, p.pacing.latency)
		for _, f := range w.Logs {
			if f.Journaled() {
				p.finish(f, each)
			} else {
				p.waiting = append(p.waiting, f)
			}
		}
		clear(p.frame)
		p.frame = p.frame[:0]
		return
	case Drain:
		p.drainEnded(now, how)
		return
	case Sync:
		p.running = slices.DeleteFunc(p.running, func(f F) bool { return f == w.Logs[0] })
	case SyncAll:
		p.round = nil
		if how == Unsupported {
			p.perLog = true
			p.waiting = append(w.Logs, p.waiting...)
			return
		}
		if took > max(syncAllSlow, time.Duration(len(w.Logs))*syncSlow) {
			p.pauseEnd, p.slow = now+syncAllPause, took
		}
	}
	if how == Failed {
		p.Keep()
	}
	p.awaits = slices.DeleteFunc(p.awaits, func(f F) bool { return slices.Contains(w.Logs, f) })
	p.free()
	for _, f := range w.Logs {
		p.finish(f, each)
	}
}

func (p *Plan[F]) finish(f F, each func(F)) {
	p.headroom.pending -= p.size(f)
	invariant.Check(p.headroom.pending >= 0, "more bytes were flushed than added")
	each(f)
}

// Keep ends the journal: a sync of a segment failed, so that what a frame holds of it may be nowhere else, and a later sync of the same file would find nothing
// to write and call that durable.
func (p *Plan[F]) Keep() {
	if p.journal != nil && !mutation.Is(mutation.JournalGoesOn) {
		p.journal.Keep()
	}
}

func (p *Plan[F]) drainEnded(now time.Duration, how Outcome) {
	switch how {
	case Done:
		p.drained = true
		if !mutation.Is(mutation.DrainAlone) {
			p.awaits = slices.Concat(p.running, p.round)
		}
		invariant.Sometimes("flushing: a drained file waits for syncs", len(p.awaits) > 0)
		p.free()
	case Refused:
		p.draining, p.drainAt = false, now+drainRetry
	default:
		p.draining = false
		p.Keep()
	}
}

// free gives the drained file back to the journal if no sync is awaited any more.
func (p *Plan[F]) free() {
	if p.drained && len(p.awaits) == 0 {
		p.draining, p.drained = false, false
		p.journal.Drained()
	}
}
