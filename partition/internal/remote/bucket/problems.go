package bucket

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// Kind classifies a problem. The values are part of JSON output and of metrics.
type Kind = status.TieringProblemKind

// The kinds of problems.
const (
	Unconfigured Kind = "unconfigured" // a tiered topic is on a broker without a store
	Unavailable  Kind = "unavailable"  // requests fail
	Denied       Kind = "denied"       // the credentials or permissions do not suffice
	Unsupported  Kind = "unsupported"  // the store lacks conditional writes or consistent reads
	Foreign      Kind = "foreign"      // another cluster, or another copy of this one, owns the catalog
	Mismatch     Kind = "mismatch"     // the catalog is missing, incomplete or not the one that the cluster has used
	Corrupt      Kind = "corrupt"      // an object has the wrong content
	Missing      Kind = "missing"      // an object that the catalog names does not exist
	Lost         Kind = "lost"         // some offsets are in neither tier
	SetAside     Kind = "set_aside"    // a leader has reused uploaded offsets, whose records were kept
	Unowned      Kind = "unowned"      // the catalog has data of a topic that is unknown or not tiered
	Behind       Kind = "behind"       // uploads lag
	Stopped      Kind = "stopped"      // an actor has failed
	Exposed      Kind = "exposed"      // the store has records of a secret topic in clear
	Secret       Kind = "secret"       // a topic is tiered, but is not uploaded because it is secret
	MoveBlocked  Kind = "move_blocked" // the store cannot move until the operator changes something
)

// Kinds lists them all.
var Kinds = []Kind{
	Unconfigured, Unavailable, Denied, Unsupported, Foreign, Mismatch, Corrupt, Missing, Lost, SetAside, Unowned,
	Behind, Stopped, Exposed, Secret, MoveBlocked,
}

// Problem is something that an operator must know.
type Problem = status.TieringProblem

// Error is an error that has a kind.
type Error struct {
	Kind   Kind
	Reason string
}

func (e *Error) Error() string { return e.Reason }

// KindOf classifies an error of a request or of its content.
func KindOf(err error) Kind {
	var known *Error
	switch {
	case errors.As(err, &known):
		return known.Kind
	case errors.Is(err, tiering.ErrCorrupt), errors.Is(err, io.ErrUnexpectedEOF):
		return Corrupt
	case errors.Is(err, fs.ErrNotExist):
		return Missing
	case errors.Is(err, fs.ErrPermission), errors.Is(err, env.ErrArchived):
		return Denied
	case errors.Is(err, errors.ErrUnsupported):
		return Unsupported
	}
	return Unavailable
}

// problemsMax bounds those of one actor. Further ones are not recorded until there is room.
const problemsMax = 1000

// Problems are the open problems of one actor, which alone changes them. Any goroutine may list them.
type Problems struct{ open atomic.Pointer[[]Problem] }

// List returns them, oldest first. The caller must not change the slice.
func (p *Problems) List() []Problem {
	if open := p.open.Load(); open != nil {
		return *open
	}
	return nil
}

// Report opens or updates the problem of a task for the whole store, or closes it if err is nil.
func (p *Problems) Report(ctx *actors.Context, task string, err error) {
	p.ReportPartition(ctx, task, protocol.TopicPartition{}, "", err)
}

// ReportPartition is Report for one partition. It logs when a problem begins and when it ends.
func (p *Problems) ReportPartition(
	ctx *actors.Context, task string, tp protocol.TopicPartition, topic string, err error,
) {
	open := p.List()
	i := slices.IndexFunc(open, func(o Problem) bool { return o.Task == task && o.Partition == tp })
	if i < 0 && (err == nil || len(open) >= problemsMax) {
		return
	}
	logger := ctx.Logger().With(slog.String("task", task))
	if topic != "" {
		logger = logger.With(slog.String("topic", topic), slog.Int("partition", int(tp.Partition)))
	}
	open = slices.Clone(open)
	if err == nil {
		logger.Info("tiered storage: a problem has ended", slog.String("kind", string(open[i].Kind)))
		p.open.Store(new(slices.Delete(open, i, i+1)))
		return
	}
	if i < 0 {
		i, open = len(open), append(open, Problem{Task: task, Partition: tp, Topic: topic, Since: ctx.Now()})
	}
	if kind := KindOf(err); open[i].Kind != kind {
		open[i].Kind = kind
		logger.Error("tiered storage has a problem", slog.String("kind", string(kind)), slog.Any("error", err))
	}
	open[i].Reason = err.Error()
	p.open.Store(&open)
}

// Forget closes the problems that no longer apply.
func (p *Problems) Forget(obsolete func(Problem) bool) {
	if open := p.List(); slices.ContainsFunc(open, obsolete) {
		p.open.Store(new(slices.DeleteFunc(slices.Clone(open), obsolete)))
	}
}

// Failed reports a panic. An actor that embeds Problems is an actors.FailureHandler by it.
func (p *Problems) Failed(ctx *actors.Context, cause error) {
	p.Report(ctx, ctx.Self().ID(), &Error{Stopped, "stopped until the broker restarts: " + cause.Error()})
}
