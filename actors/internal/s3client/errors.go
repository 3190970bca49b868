package s3client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const messageMax = 400 // bytes of a server's text

// Error is a failed call. Its text is one line without secrets.
//
// It wraps only fs.ErrNotExist (a missing object), fs.ErrExist, fs.ErrPermission, io.ErrUnexpectedEOF (an object that
// is too short) or the cause of a cancellation. Wrapping the original error would make a missing token file look like
// a missing object, and a broken connection like a short one.
type Error struct {
	Status         int    // of HTTP; 0 without a response
	Code           string // of S3
	Transient      bool   // the call may succeed later without the operator's help
	BadCredentials bool   // credentials are missing or were rejected, as opposed to a denial by policy

	text string
	kind error
}

// Error implements error.
func (e *Error) Error() string { return e.text }

// Unwrap returns the sentinel error, if there is one.
func (e *Error) Unwrap() error { return e.kind }

// permanent returns an error that Do does not retry. kind may be nil.
func permanent(kind error, format string, args ...any) *Error {
	return &Error{kind: kind, text: fmt.Sprintf(format, args...)}
}

// keyError is the failure of one key in a request for many.
type keyError struct {
	key string
	error
}

// describe classifies the error of one attempt.
func (c *Client) describe(ctx context.Context, op Operation, err error) *Error {
	if one, ok := err.(keyError); ok {
		op.Key, err = one.key, one.error
	}
	var e Error
	if known, ok := errors.AsType[*Error](err); ok {
		e = *known
	} else if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		e = c.describeResponse(op, response)
	} else if cause := context.Cause(ctx); cause != nil {
		e = Error{Transient: true, kind: cause, text: cause.Error()}
	} else {
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err // without the URL, which repeats the key
		}
		misnamed := s3utils.CheckValidBucketName(c.config.Bucket) != nil ||
			s3utils.CheckValidObjectNamePrefix(op.Key) != nil
		e = Error{Transient: !untrusted && !misnamed && !errors.Is(err, http.ErrSchemeMismatch), text: err.Error()}
	}
	e.text = oneLine(fmt.Sprintf("%s s3://%s/%s: %s", op.Name, c.config.Bucket, op.Key, c.redact(e.text)))
	return &e
}

func (c *Client) describeResponse(op Operation, r minio.ErrorResponse) Error {
	e := Error{Status: r.StatusCode, Code: r.Code, Transient: transientStatus(r.StatusCode)}
	message := c.redact(r.Error()) // before it is truncated, which could split a secret
	message = strings.ToValidUTF8(message[:min(len(message), messageMax)], "")
	hint := ""
	switch r.Code {
	case "NoSuchKey":
		if r.XMLName.Local == "" { // minio-go assumes this code for any 404, such as a proxy's
			e.Code, message = "", "the response is not an S3 error: check the endpoint"
		} else if op.Action == actionGet {
			e.kind = fs.ErrNotExist
		}
	case "NoSuchBucket":
		message = fmt.Sprintf("bucket %q does not exist", c.config.Bucket)
	case "PreconditionFailed":
		e.kind = fs.ErrExist
	case "ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "SlowDown", "InternalError",
		"ServiceUnavailable", "IncompleteBody", "BadDigest", "XAmzContentChecksumMismatch":
		e.Transient = true
	case "ExpiredToken", "TokenRefreshRequired":
		e.kind, e.BadCredentials, hint = fs.ErrPermission, true, "the credentials have expired"
		e.Transient = !c.credentials.value().Expiration.IsZero() // their source issues new ones
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId", "InvalidSecurity":
		e.kind, e.BadCredentials = fs.ErrPermission, true
		hint = "bad credentials: check the access key ID, secret access key and session token"
	case "RequestTimeTooSkewed":
		e.kind, e.Transient, hint = fs.ErrPermission, true, "check this machine's clock"
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException":
		hint = "check the region"
		if r.Region != "" {
			hint = "the bucket is in region " + r.Region
		}
	default:
		if r.Code == "AccessDenied" || e.Status == http.StatusForbidden || e.Status == http.StatusUnauthorized {
			e.kind, hint = fs.ErrPermission, "the request needs the IAM action "+op.Action
			if c.credentials.value().AccessKeyID == "" {
				e.BadCredentials, hint = true, hint+", and was anonymous because no AWS credentials were found"
			}
		} else if e.Status == http.StatusPreconditionFailed {
			e.kind = fs.ErrExist
		}
	}
	// A response without a status was a 200 whose content reports the error, or is invalid.
	status := fmt.Sprint(cmp.Or(e.Status, http.StatusOK))
	e.text = fmt.Sprintf("HTTP %s %s: %s", status, strings.TrimPrefix(e.Code, status), message)
	if hint != "" {
		e.text += " (" + hint + ")"
	}
	return e
}

// transientStatus includes 307, which AWS sends while the DNS name of a new bucket propagates.
func transientStatus(status int) bool {
	return status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
		status == http.StatusTemporaryRedirect
}

// redact removes secrets that a server has echoed.
func (c *Client) redact(text string) string {
	keys, configured := c.credentials.value(), c.config.Credentials
	return redact(text, keys.SecretAccessKey, keys.SessionToken, configured.SecretAccessKey, configured.SessionToken)
}

func redact(text string, secrets ...string) string {
	for _, secret := range secrets {
		if len(secret) >= 8 { // shorter ones would match ordinary words
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}

func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || unicode.IsControl(r) }), " ")
}
