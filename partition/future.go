package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A replica moves to another log directory of its node (KIP-113) while it serves: the host copies its files, one log and one piece at a time. When the copy has
// caught up the actor is closed as for a clean stop, the rest is copied, the checkpoints of the new directory are written, the copy takes over (storage.Future), and the
// log is opened there. Meanwhile clients are told NOT_LEADER_OR_FOLLOWER, and come back; nobody else in the cluster has a part in it. A stop forgets what was to move.
//
// Kafka has the future replica fetch from the present one, batch by batch, and swaps the two under a lock. Here the pause is that of a few syncs, and the rules of
// a replica know nothing of it.

const (
	// futurePiece is how much is copied at a time, in bytes.
	futurePiece = 4 << 20
	// stallsMax is how often in a row, ThrottlePause apart, a move finds that it cannot go on before the next one has its turn.
	stallsMax = 50
)

// AlterLogDirs asks the host to have replicas in other log directories; answered by LogDirsAltered, before anything has moved. The directory that a replica is in
// takes back what was asked before.
type AlterLogDirs struct {
	protocol.Head
	Replicas []WantedDir
}

// WantedDir is where a replica shall be, by Dir.Name.
type WantedDir struct {
	Partition protocol.TopicPartition
	Dir       string
}

// LogDirsAltered has a code for each replica.
type LogDirsAltered struct {
	protocol.Answer
	Codes []protocol.Code
}

// Refused implements actors.Command.
func (m *AlterLogDirs) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &LogDirsAltered{protocol.Answer{ID: m.ID}, slices.Repeat([]protocol.Code{protocol.ReplicaNotAvailable}, len(m.Replicas))}
}

// move is the one that is under way.
type move struct {
	p        *hosted
	from, to *logDir
	copy     *storage.Future
	stage    moveStage
	waits    bool // for work outside the pool, a timer, the actor or the checkpoints
	stalls   int
	copied   int64      // bytes
	closed   *logClosed // the actor's last word
}

type moveStage uint8

const (
	copying moveStage = iota
	closingActor
	completing
	checkpointing
	takingOver
	tidying // the log is in use again, here or there, or offline
)

type (
	// futureExtended is the result of copying a piece.
	futureExtended struct {
		storage.Extended
		err error
	}
	// futureWorked is that of the work of every other stage.
	futureWorked struct{ err error }
	futureDue    struct{}
)

var movesAway = protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the partition is moving to another log directory"}

// moving handles the messages of moves.
func (h *Host) moving(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *AlterLogDirs:
		h.alterLogDirs(ctx, m)
	case futureExtended:
		h.extended(ctx, m)
	case futureWorked:
		h.worked(ctx, m.err)
	case futureDue:
		h.move.waits = false
	case futuresSettled:
		h.settled(ctx, m)
	case settleAgain:
		h.settleFutures(ctx)
	}
}

func (h *Host) alterLogDirs(ctx *actors.Context, m *AlterLogDirs) {
	out := &LogDirsAltered{Answer: protocol.Answer{ID: m.ID}, Codes: make([]protocol.Code, len(m.Replicas))}
	for i, w := range m.Replicas {
		at := slices.IndexFunc(h.dirs, func(d *logDir) bool { return d.name == w.Dir })
		p, ok := h.partitions.Get(&hosted{tp: w.Partition})
		switch {
		case at < 0:
			out.Codes[i] = protocol.LogDirNotFound
		case !ok || p.state == dropping || h.leaving != nil:
			out.Codes[i] = protocol.ReplicaNotAvailable
		case p.state == offline || !h.dirs[at].sound():
			out.Codes[i] = protocol.KafkaStorageError
		default:
			h.want(p, h.dirs[at])
		}
	}
	ctx.Send(m.ReplyTo, out)
}

// want notes where a replica shall be; nil: where it is.
func (h *Host) want(p *hosted, d *logDir) {
	if d != nil && !p.queued {
		p.queued, h.wanting = true, append(h.wanting, p)
	}
	if d != p.wanted {
		p.wanted = d
		p.showFuture(nil)
	}
}

// showFuture lets everybody see where a replica moves, and how far it is; nil: nothing is copied yet.
func (p *hosted) showFuture(e *storage.Extended) {
	if p.handle != nil {
		defer view.MarkChanged(p.handle)
	}
	switch {
	case p.handle == nil:
	case p.wanted == nil || p.wanted == p.dir:
		view.OfHandle(p.handle).Future.Store(nil)
	case e == nil:
		v := p.handle.View()
		view.OfHandle(p.handle).Future.Store(&Future{Dir: p.wanted.name, Lag: v.LogEndOffset - v.LocalStartOffset()})
	default:
		view.OfHandle(p.handle).Future.Store(&Future{Dir: p.wanted.name, Size: e.Size, Lag: e.Lag})
	}
}

// moveOn does the next thing for the move that is under way, or begins the next one.
func (h *Host) moveOn(ctx *actors.Context) {
	for h.move == nil && len(h.wanting) > 0 && h.leaving == nil {
		p := h.wanting[0]
		if h.wanting, p.queued = h.wanting[1:], false; p.wanted != nil && p.wanted != p.dir {
			h.move = &move{p: p, from: p.dir, to: p.wanted, copy: storage.NewFuture(p.wanted.fs, p.tp)}
		}
	}
	switch m := h.move; {
	case m == nil:
	case m.stage == checkpointing && m.to.err != nil: // nothing is written there any more
		h.stayAndOpen(ctx, m.to.err)
	case m.waits:
	case m.stage == takingOver:
		log := m.p.log
		m.work(ctx, takingOver, func() error { return m.copy.TakeOver(log) })
	default:
		h.copyOn(ctx, m)
	}
}

func (m *move) work(ctx *actors.Context, stage moveStage, do func() error) {
	m.stage, m.waits = stage, true
	ctx.Offload(func() any { return futureWorked{do()} })
}

func (h *Host) copyOn(ctx *actors.Context, m *move) {
	switch p := m.p; {
	case p.wanted != m.to || p.state == dropping || h.leaving != nil:
		h.stay(ctx, nil)
	case p.state == offline || p.damage != nil || !m.to.sound():
		h.stay(ctx, errors.New("the log is corrupt or offline, or the target directory is not writable"))
	case p.state != serves || p.handle.View().Log == nil:
		h.stall(ctx, m)
	case h.pace.Exceeded(ctx.Mono()):
		m.waits = true
		ctx.After(replication.ThrottlePause, futureDue{})
	default:
		view, piece := p.handle.View().Log, int64(futurePiece)
		if rate, ok := h.pace.On(); ok {
			piece = min(piece, max(rate/4, 1<<10))
		}
		m.waits = true
		now, rest := ctx.Mono(), max(0, view.Size()-m.copied)
		ctx.Offload(func() any {
			var e futureExtended
			extend := func() (err error) {
				e.Extended, err = m.copy.Extend(view, piece)
				return err
			}
			m.to.place.tails.MeasureSpace()
			e.err = m.to.place.intake.admit(now, min(piece, rest), rest, extend)
			return e
		})
	}
}

// extended closes the log when the copy lacks only what came while the last piece was copied.
func (h *Host) extended(ctx *actors.Context, e futureExtended) {
	m, p := h.move, h.move.p
	if rate, ok := h.pace.On(); ok {
		h.pace.Pace.Count(ctx.Mono(), rate, int(e.Copied))
	}
	m.waits, m.copied = false, e.Size
	switch {
	case p.wanted != m.to || p.state != serves || p.damage != nil || h.leaving != nil:
	case e.err != nil:
		h.stay(ctx, e.err)
	case e.Lag == 0:
		m.stage, m.waits, p.state = closingActor, true, opens
		ctx.Send(p.handle.PID, closeLog{name: true, why: movesAway})
	default:
		if p.showFuture(&e.Extended); e.Copied == 0 { // compaction is putting a segment in place
			h.stall(ctx, m)
		} else {
			m.stalls = 0
		}
	}
}

// stall waits for a log that cannot be copied just now. If that lasts others go first: they may free the disk that it waits for.
func (h *Host) stall(ctx *actors.Context, m *move) {
	if m.stalls++; m.stalls > stallsMax && len(h.wanting) > 0 {
		h.stay(ctx, nil)
		return
	}
	m.waits = true
	ctx.After(replication.ThrottlePause, futureDue{})
}

// closedToMove hears that the actor of a partition has ended, and reports whether that was for its move. If it failed instead, things are as if nobody had asked it to close.
func (h *Host) closedToMove(ctx *actors.Context, p *hosted) bool {
	m := h.move
	switch {
	case m == nil || m.p != p || m.stage != closingActor:
		return false
	case m.closed != nil && (m.closed.err == nil || storage.Passing(m.closed.err)): // a full disk is a reason to move
		log := p.log
		m.work(ctx, completing, func() error { return m.copy.Complete(log) })
		return true
	case m.closed != nil && p.state != dropping:
		h.stay(ctx, m.closed.err)
		h.giveUp(ctx, p, m.closed.err)
		return true
	case p.state == dropping:
		h.drops++
	default:
		p.state = serves
	}
	h.stay(ctx, errors.New("its log has failed"))
	return false
}

// worked takes the result of a stage.
func (h *Host) worked(ctx *actors.Context, err error) {
	switch m := h.move; {
	case m.stage == tidying:
		if h.move = nil; err != nil {
			ctx.Logger().Warn("cannot remove files left by a replica move; they use disk space until the next start", slog.String("partition", m.p.tp.String()), slog.Any("error", err))
		}
	case m.stage == takingOver:
		h.tookOver(ctx, err)
	case errors.Is(err, storage.ErrStale):
		h.stayAndOpen(ctx, nil)
	case err != nil:
		h.stayAndOpen(ctx, err)
	default: // without its checkpoints the copy would have to be scanned after a crash, and deleted records would be back
		m.to.found[m.p.tp] = &foundLog{tp: m.p.tp, position: m.p.known, start: m.p.start}
		m.stage, m.to.changed, m.to.due = checkpointing, true, true
	}
}

// awaits is the move that waits for the checkpoints of a directory, if there is one.
func (m *move) awaits(d *logDir) *move {
	if m != nil && m.stage == checkpointing && m.to == d {
		return m
	}
	return nil
}

// checkpointedFor takes the result of writing checkpoints that name a copy.
func (h *Host) checkpointedFor(ctx *actors.Context, m *move, err error) {
	switch {
	case m == nil || m.stage != checkpointing:
	case err != nil:
		h.stayAndOpen(ctx, err)
	default:
		m.stage, m.waits = takingOver, false
	}
}

// tookOver has the log opened where it is now. If nobody knows where that is it stays offline: the next start finds out.
func (h *Host) tookOver(ctx *actors.Context, err error) {
	m, p := h.move, h.move.p
	if !m.copy.Begun() {
		h.stayAndOpen(ctx, err)
		return
	}
	if storage.Passing(err) && h.leaving == nil {
		ctx.After(openRetry, futureDue{})
		return
	}
	if err != nil {
		if h.move, p.wanted = nil, nil; p.state == dropping {
			h.doom(ctx, p)
		} else {
			h.giveUp(ctx, p, fmt.Errorf("moving to %q: %w", m.to.name, err))
		}
		return
	}
	ctx.Logger().Info("a replica has moved to another log directory", slog.String("topic", p.lead.TopicName), slog.String("partition", p.tp.String()),
		slog.String("from", m.from.name), slog.String("to", m.to.name))
	delete(m.to.found, p.tp)
	m.from.count--
	h.change(ctx, m.from)
	p.log, p.closedClean = nil, m.closed.err == nil
	m.to.adopt(p, nil)
	h.want(p, p.wanted)
	m.work(ctx, tidying, func() error { return storage.DeleteCondemned(m.from.fs, storage.DirName(p.tp)) })
}

// stay ends a move before the copy has taken over. With a cause it is not tried again.
func (h *Host) stay(ctx *actors.Context, cause error) {
	m, p := h.move, h.move.p
	if cause != nil && p.wanted == m.to {
		ctx.Logger().Error("cannot move a replica to another log directory", slog.String("topic", p.lead.TopicName), slog.String("partition", p.tp.String()),
			slog.String("to", m.to.name), slog.Any("error", cause))
		h.want(p, nil)
		h.reliefPause = reliefPause
	}
	if p.state != dropping {
		h.want(p, p.wanted)
	}
	if m.stage == checkpointing || m.stage == takingOver {
		delete(m.to.found, p.tp)
		h.change(ctx, m.to)
	}
	m.work(ctx, tidying, m.copy.Discard)
}

// stayAndOpen is stay for a log that was closed.
func (h *Host) stayAndOpen(ctx *actors.Context, cause error) {
	p := h.move.p
	p.dir.queue = append(p.dir.queue, p)
	h.stay(ctx, cause)
}

type (
	// futuresSettled says that every log which a crash met while it moved is in one directory, or which directory is in the way of that.
	futuresSettled struct {
		dir *logDir
		err error
	}
	settleAgain struct{}
)

// settleFutures decides, when all directories were scanned, about the copies that were taking over. While one cannot be read nobody knows whether it still has the log.
func (h *Host) settleFutures(ctx *actors.Context) {
	type whole struct {
		dir       *logDir
		log       *foundLog
		elsewhere bool
	}
	var all []whole
	unread := slices.ContainsFunc(h.dirs, func(d *logDir) bool { return d.err != nil })
	for _, d := range h.dirs {
		for _, f := range d.sorted() {
			another := func(o *logDir) bool { return o != d && o.found[f.tp] != nil && o.found[f.tp].whole }
			if elsewhere := h.foundDir(f.tp); f.whole && (elsewhere || !unread && !slices.ContainsFunc(h.dirs, another)) {
				all = append(all, whole{d, f, elsewhere})
			}
		}
	}
	if len(all) == 0 {
		h.settled(ctx, futuresSettled{})
		return
	}
	dirs := h.dirs
	ctx.Offload(func() any { // what was found is this job's: the host looks at it when it is done
		for _, d := range dirs {
			if err := d.fs.SyncDir("."); err != nil && !unread {
				return futuresSettled{d, err}
			}
		}
		for _, w := range all {
			if err := storage.SettleFuture(w.dir.fs, w.log.tp, w.elsewhere); err != nil {
				return futuresSettled{w.dir, err}
			}
			w.log.whole, w.log.dir = false, w.log.dir || !w.elsewhere
		}
		return futuresSettled{}
	})
}

// foundDir reports whether the scan found the directory of a partition anywhere.
func (h *Host) foundDir(tp protocol.TopicPartition) bool {
	return slices.ContainsFunc(h.dirs, func(d *logDir) bool { return d.found[tp] != nil && d.found[tp].dir })
}

// settled begins hosting. What the checkpoints of a directory say of a log that is in another one is from before it moved.
func (h *Host) settled(ctx *actors.Context, m futuresSettled) {
	if storage.Passing(m.err) {
		ctx.After(openRetry, settleAgain{})
		return
	}
	if m.err != nil {
		ctx.Logger().Error("log directory is unusable: cannot finish a replica move interrupted by a crash", slog.String("dir", m.dir.name), slog.Any("error", m.err))
		m.dir.err = m.err
		clear(m.dir.found)
		h.settleFutures(ctx)
		return
	}
	h.scanning = 0
	for _, d := range h.dirs {
		for _, f := range d.sorted() {
			if !f.dir && h.foundDir(f.tp) {
				delete(d.found, f.tp)
				h.change(ctx, d)
			}
		}
	}
	queued := h.queued
	h.queued = nil
	for _, q := range queued {
		h.hostPartitions(ctx, q)
	}
}
