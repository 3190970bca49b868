package s3client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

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
	} else {
		e = cloudhttp.Unanswered(ctx, err)
		if s3utils.CheckValidBucketName(c.config.Bucket) != nil || s3utils.CheckValidObjectNamePrefix(op.Key) != nil {
			e.Transient = false
		}
	}
	e.Text = cloudhttp.OneLine(fmt.Sprintf("%s s3://%s/%s: %s", op.Name, c.config.Bucket, op.Key, c.redact(e.Text)))
	return &e
}

func (c *Client) describeResponse(op Operation, r minio.ErrorResponse) Error {
	e := Error{Status: r.StatusCode, Code: r.Code, Transient: cloudhttp.TransientStatus(r.StatusCode)}
	message := cloudhttp.Excerpt(c.redact(r.Error()))
	hint := ""
	switch r.Code {
	case "NoSuchKey":
		if r.XMLName.Local == "" { // minio-go assumes this code for any 404, such as a proxy's
			e.Code, message = "", "the response is not an S3 error: check the endpoint"
		} else if op.Action == actionGet {
			e.Kind = fs.ErrNotExist
		}
	case "NoSuchBucket":
		message = fmt.Sprintf("bucket %q does not exist", c.config.Bucket)
	case "PreconditionFailed":
		e.Kind = fs.ErrExist
	case "ConditionalRequestConflict", "OperationAborted", "RequestTimeout", "SlowDown", "InternalError",
		"ServiceUnavailable", "IncompleteBody", "BadDigest", "XAmzContentChecksumMismatch":
		e.Transient = true
	case "ExpiredToken", "TokenRefreshRequired":
		e.Kind, e.BadCredentials, hint = fs.ErrPermission, true, "the credentials have expired"
		e.Transient = !c.credentials.Value().Expiration.IsZero() // their source issues new ones
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId", "InvalidSecurity":
		e.Kind, e.BadCredentials = fs.ErrPermission, true
		hint = "bad credentials: check the access key ID, secret access key and session token"
	case "RequestTimeTooSkewed":
		e.Kind, e.Transient, hint = fs.ErrPermission, true, "check this machine's clock"
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "InvalidRegion", "IllegalLocationConstraintException":
		hint = "check the region"
		if r.Region != "" {
			hint = "the bucket is in region " + r.Region
		}
	default:
		if r.Code == "AccessDenied" || e.Status == http.StatusForbidden || e.Status == http.StatusUnauthorized {
			e.Kind, hint = fs.ErrPermission, "the request needs the IAM action "+op.Action
			if c.credentials.Value().AccessKeyID == "" {
				e.BadCredentials, hint = true, hint+", and was anonymous because no AWS credentials were found"
			}
		} else if e.Status == http.StatusPreconditionFailed {
			e.Kind = fs.ErrExist
		}
	}
	// A response without a status was a 200 whose content reports the error, or is invalid.
	status := fmt.Sprint(cmp.Or(e.Status, http.StatusOK))
	e.Text = fmt.Sprintf("HTTP %s %s: %s", status, strings.TrimPrefix(e.Code, status), message)
	if hint != "" {
		e.Text += " (" + hint + ")"
	}
	return e
}

// redact removes secrets that a server has echoed.
func (c *Client) redact(text string) string {
	keys, configured := c.credentials.Value(), c.config.Credentials
	return cloudhttp.Redact(text, keys.SecretAccessKey, keys.SessionToken, configured.SecretAccessKey, configured.SessionToken)
}
