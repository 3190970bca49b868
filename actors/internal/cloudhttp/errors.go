// Package cloudhttp is what the clients of S3, Azure Blob Storage and Google Cloud Storage share: connections, stall
// detection, retries, errors, checks of downloads and the refresh of credentials. Calls block.
package cloudhttp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

const messageMax = 400 // bytes of a server's text

// Error is a failed call. Its text is one line without secrets.
//
// It wraps only fs.ErrNotExist (a missing object), fs.ErrExist, fs.ErrPermission, io.ErrUnexpectedEOF (an object that
// is too short), env.ErrArchived, errors.ErrUnsupported or the cause of a cancellation. Wrapping the original error
// would make a missing token file look like a missing object, and a broken connection like a short one.
type Error struct {
	Status         int    // of HTTP; 0 without a response
	Code           string // of the service
	Transient      bool   // the call may succeed later without the operator's help
	BadCredentials bool   // credentials are missing or were rejected, as opposed to a denial by policy

	// Check names the settings of package connection that may be wrong.
	Check []string

	Text string
	Kind error
}

// Error implements error.
func (e *Error) Error() string { return e.Text }

// Unwrap returns the sentinel error, if there is one.
func (e *Error) Unwrap() error { return e.Kind }

// Permanent returns an error that is not retried. kind may be nil.
func Permanent(kind error, format string, args ...any) *Error {
	return &Error{Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// TransientStatus includes 307, which AWS sends while the DNS name of a new bucket propagates.
func TransientStatus(status int) bool {
	if status == http.StatusNotImplemented || status == http.StatusHTTPVersionNotSupported {
		return false
	}
	return status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status == http.StatusTemporaryRedirect
}

// Redact removes secrets that a server has echoed.
func Redact(text string, secrets ...string) string {
	for _, secret := range secrets {
		if len(secret) >= 8 { // shorter ones would match ordinary words
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

// OneLine replaces control characters and runs of spaces.
func OneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
}

// Excerpt bounds a server's text. Redact it first, because this could split a secret.
func Excerpt(text string) string { return strings.ToValidUTF8(text[:min(len(text), messageMax)], "") }

// Unanswered classifies the error of a request that got no complete response.
func Unanswered(ctx context.Context, err error) Error {
	if cause := context.Cause(ctx); cause != nil {
		return Error{Transient: true, Kind: cause, Text: cause.Error()}
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err // without the URL, which repeats the key and may have a signature
	}
	if untrusted {
		return Error{Text: err.Error(), Check: []string{connection.CAFile, connection.Endpoint}}
	}
	return Error{
		Transient: !errors.Is(err, http.ErrSchemeMismatch), Text: err.Error(),
		Check: []string{connection.Endpoint, connection.AzureAccount},
	}
}

// Details returns the *Error in err, or an empty one.
func Details(err error) *Error {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure
	}
	return &Error{}
}
