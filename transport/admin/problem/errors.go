package problem

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// NoGroups says in plain words that a broker serves no consumer groups.
func NoGroups(err error) error {
	if err == nil || !IsUnsupported(err) {
		return err
	}
	return &Error{What: "this broker does not support consumer groups", Next: "consume without -g, and choose the start with -o", Cause: err}
}

// IsUnsupported reports whether the broker does not know the request at all.
func IsUnsupported(err error) bool {
	return strings.Contains(err.Error(), "broker is too old") // the client library has no value for it
}

// ErrNotKafka is in the error of a conversation with something that is not a Kafka broker.
var ErrNotKafka = errors.New("the response is not in the Kafka protocol")

// What else may answer at a port, each with its own way on.
var (
	ErrWeb = fmt.Errorf("%w: it is an HTTP server", ErrNotKafka)
	ErrTLS = fmt.Errorf("%w: it uses TLS", ErrNotKafka)
)

// ShardError is the reason why a request to several brokers failed, without the layer that counts them.
func ShardError(err error) error {
	var s *kadm.ShardErrors
	if errors.As(err, &s) && len(s.Errs) > 0 {
		return s.Errs[0].Err
	}
	return err
}

// ErrUnresponsive is in the error of a request that was not sent, because the broker has stopped responding.
var ErrUnresponsive = errors.New("the broker does not respond")

// ErrNoTLS is in the error of a TLS handshake that the other side ended without a word.
var ErrNoTLS = errors.New("the server closed the connection during the TLS handshake")

// BrokerError is a Kafka error with the broker's own words about this case.
type BrokerError struct {
	Code    error
	Message string
}

func (d *BrokerError) Error() string {
	if ke := new(kerr.Error); errors.As(d.Code, &ke) {
		return ke.Message + ": " + d.Message
	}
	return d.Message
}
func (d *BrokerError) Unwrap() error { return d.Code }

// ForCode is kerr.ErrorForCode, with Reworded applied.
func ForCode(code int16) error { return Reworded(kerr.ErrorForCode(code)) }

// Reworded replaces Kafka's text for KAFKA_STORAGE_ERROR, which blames a disk also if tiered storage is at fault.
func Reworded(err error) error {
	if ke, ok := err.(*kerr.Error); ok && ke == kerr.KafkaStorageError {
		return &BrokerError{Code: ke, Message: "a log directory or the object store of tiered storage is failing"}
	}
	return err
}
