package protoclient

import (
	"bytes"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/streams"
)

// A handler wraps these in the cause of a failure to change how it counts.
var (
	// ErrPermanent dead-letters a record without retries. Without a dead-letter topic it is retried like any other.
	ErrPermanent = errors.New("permanent failure")
	// ErrUnavailable says that the record is not at fault, so that the failure does not count towards MaxDeliveries.
	ErrUnavailable = errors.New("a dependency is unavailable")
)

// ErrAckTimeout is the cause of a delivery that had no outcome in time.
var ErrAckTimeout = client.ErrAckTimeout

// blameless wraps ErrUnavailable without its text.
type blameless struct{ error }

func (b blameless) Unwrap() []error { return []error{b.error, ErrUnavailable} }

func outcomeOf(cause error) client.Outcome {
	outcome := client.Outcome{Blame: client.BlameFailed, Cause: cause}
	switch {
	case errors.Is(cause, ErrUnavailable) || errors.Is(cause, streams.ErrUnavailable):
		outcome.Blame = client.BlameUnavailable
	case errors.Is(cause, ErrPermanent):
		outcome.Blame = client.BlameRejected
	}
	return outcome
}

// handlerPanic is a panic as an error.
type handlerPanic struct {
	reason any
	stack  []byte // nil if it was reported on another goroutine
}

func panicError(reason any) error {
	if p, ok := reason.(*handlerPanic); ok {
		return p
	}
	p := &handlerPanic{reason: reason}
	stack := debug.Stack()
	if i := bytes.LastIndex(stack, []byte("\npanic(")); i >= 0 {
		p.stack = stack[i+1:]
	}
	return p
}

func (p *handlerPanic) Error() string { return fmt.Sprint("panic: ", p.reason) }

func (p *handlerPanic) Unwrap() error {
	err, _ := p.reason.(error)
	return err
}

// withCause appends an error, and the stack of a panic, to the arguments of a log line.
func withCause(err error, args ...any) []any {
	args = append(args, "error", err)
	if p, ok := errors.AsType[*handlerPanic](err); ok && p.stack != nil {
		args = append(args, "stack", string(p.stack))
	}
	return args
}
