package worker

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// Settings of connectors, and of workers for all of theirs.
const (
	restartDelay    = "errors.restart.delay.ms"
	restartDelayMax = "errors.restart.delay.max.ms"
	restartLimit    = "errors.restart.limit"
)

// restarts say when something that fails is started again.
type restarts struct {
	first, most time.Duration
	limit       int64 // how many times in a row; -1: always
}

func restartsOf(connector, worker connect.Config) restarts {
	get := func(name string) int64 {
		if connector[name] != "" {
			return connector.Int(name)
		}
		return worker.Int(name)
	}
	return restarts{time.Duration(get(restartDelay)) * time.Millisecond, time.Duration(get(restartDelayMax)) * time.Millisecond, get(restartLimit)}
}

// next is how long to wait after a failure, and which one in a row it was; row is the one before, 0 for none, and ran for how long it worked since. again is false when
// somebody has to look first.
func (r restarts) next(row int64, ran time.Duration) (delay time.Duration, now int64, again bool) {
	if ran >= r.most && ran > 0 {
		row = 0
	}
	delay = r.first
	for range min(row, 40) {
		delay = min(2*delay, r.most)
	}
	return min(delay, r.most), row + 1, r.limit < 0 || row < r.limit
}

// unit keeps one thing going: a task, or what a connector does beside its tasks. It blocks for as long as it likes, on a goroutine of its own, and what it panics about
// is its own failure.
type unit struct {
	restarts
	do   func(context.Context) error // until ctx ends, or it fails
	fail func(trace string, again time.Duration)
	// status is what it has published last.
	status ownStatus

	stop  context.CancelCauseFunc
	anew  chan struct{} // has one when somebody wants it started anew
	ended chan struct{} // closed when nothing of it is left
}

func (u *unit) start(ended func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	u.stop, u.anew, u.ended = cancel, make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(u.ended)
		u.run(ctx)
		ended()
	}()
}

// restart has it begin anew, also if it has failed for good.
func (u *unit) restart() { signal(u.anew) }

// signal leaves one in a channel that has room for one.
func signal(to chan<- struct{}) {
	select {
	case to <- struct{}{}:
	default:
	}
}

func (u *unit) run(ctx context.Context) {
	for row := int64(0); ctx.Err() == nil; {
		began := time.Now()
		err := u.once(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errAnew) {
			row = 0
			continue
		}
		delay, now, again := u.next(row, time.Since(began))
		row = now
		var due <-chan time.Time
		if again && !mutation.Is(mutation.FailedForGood) {
			due = time.After(delay)
		} else {
			delay = -1
		}
		u.fail(err.Error(), delay)
		select {
		case <-due:
		case <-u.anew:
			row = 0
		case <-ctx.Done():
		}
	}
}

var errAnew = errors.New("restart requested")

func (u *unit) once(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- guarded(ctx, u.do) }()
	select {
	case err := <-result:
		if err == nil {
			err = errors.New("stopped unexpectedly")
		}
		return err
	case <-u.anew:
		cancel()
		<-result
		return errAnew
	}
}

// guarded makes an error of a panic.
func guarded(ctx context.Context, do func(context.Context) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return do(ctx)
}
