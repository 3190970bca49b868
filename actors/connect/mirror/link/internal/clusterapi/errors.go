package clusterapi

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

// BrokerError is an error code with the broker's message, which replaces the generic description.
type BrokerError struct {
	Code    *kerr.Error
	Message string
}

func (e BrokerError) Error() string { return e.Code.Message + ": " + e.Message }

func (e BrokerError) Unwrap() error { return e.Code }

func ResponseError(code int16, message *string) error {
	if code != 0 && Text(message) != "" {
		return BrokerError{kerr.TypedErrorForCode(code), *message}
	}
	return kerr.ErrorForCode(code)
}

// Transient reports whether new metadata or a new connection may resolve an error.
func Transient(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage) || errors.Is(err, kerr.FencedLeaderEpoch) ||
		kgo.IsRetryableBrokerErr(err) || errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) || brokerLeft(err)
}

// brokerLeft reports whether a request went to a broker that is no longer in the metadata. franz-go does not export
// that error.
func brokerLeft(err error) bool {
	return err != nil && (err.Error() == "unknown broker" || brokerLeft(errors.Unwrap(err)))
}

// Retry repeats a request for up to RequestTimeout while its error is transient.
func Retry(ctx context.Context, request func() error) error {
	deadline := time.Now().Add(RequestTimeout)
	for backoff := 10 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		if err := request(); err == nil || !Transient(err) || time.Now().After(deadline) || !sleep.For(ctx, backoff) {
			return err
		}
	}
}
