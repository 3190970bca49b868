package protoclient

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Errors of the client itself. Those of a broker wrap a protocol.Code, such as protocol.MessageTooLarge.
var (
	ErrClosed       = errors.New("the client or producer is closed")
	ErrBufferFull   = errors.New("the producer's buffer is full")
	ErrInvalid      = errors.New("invalid request")
	ErrAcknowledged = client.ErrSettled
)

// Failure is the response to a request that failed, and the last message of a subscription that failed.
type Failure struct {
	Request any // *Produce, *Transaction, Subscription, or a message that a producer does not accept
	Err     error
}

func (f *Failure) Error() string {
	switch m := f.Request.(type) {
	case *Produce:
		if m != nil {
			return fmt.Sprintf("producing to %q: %v", m.Topic, f.Err)
		}
	case Subscription:
		return fmt.Sprintf("consuming %q: %v", m.Topics, f.Err)
	}
	return f.Err.Error()
}

func (f *Failure) Unwrap() error { return f.Err }

// Await waits for the response to a RequestFuture, and returns a *Failure as the error. Future.Result cannot: it treats
// every response as a success. If the future times out, the request may still succeed.
//
// future is an *actor.Future, or an actor.Future in the versions of protoactor-go where that is an interface.
func Await[T Produced | Committed](future interface{ Result() (any, error) }) (*T, error) {
	response, err := future.Result()
	if err != nil {
		return nil, err
	}
	switch m := response.(type) {
	case *T:
		return m, nil
	case error:
		return nil, m
	}
	return nil, fmt.Errorf("unexpected response %T", response)
}

func invalid(reason string) error { return fmt.Errorf("%w: %s", ErrInvalid, reason) }

func errorOf(f protocol.Fault) error { return client.ErrorOf(f) }
