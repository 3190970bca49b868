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

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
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
			e.Check = []string{connection.Endpoint}
		} else if op.Action == actionGet {
			e.Kind = fs.ErrNotExist
		}
	case "NoSuchBucket":
		message = fmt.Sprintf("bucket %q does not exist", c.config.Bucket)
		e.Check = []string{connection.URL, connection.Endpoint}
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
		e.Check = []string{connection.Region}
		if r.Region != "" {
			hint = "the bucket is in region " + r.Region
		}
	case "InvalidObjectState":
		e.Kind = env.ErrArchived
		hint = "the object is archived: restore it with RestoreObject, and exclude the prefix from archiving rules"
	case "InvalidStorageClass":
		e.Check = []string{connection.StorageClass}
	default:
		hint = c.classifyOther(&e, op, r.Message)
	}
	// A response without a status was a 200 whose content reports the error, or is invalid.
	status := fmt.Sprint(cmp.Or(e.Status, http.StatusOK))
	e.Text = fmt.Sprintf("HTTP %s %s: %s", status, strings.TrimPrefix(e.Code, status), message)
	if hint != "" {
		e.Text += " (" + hint + ")"
	}
	return e
}

// classifyOther completes an error whose code is not specific, and returns a hint.
func (c *Client) classifyOther(e *Error, op Operation, message string) (hint string) {
	denied := e.Code == "AccessDenied" || e.Status == http.StatusForbidden || e.Status == http.StatusUnauthorized
	encryption := []string{connection.SSE, connection.KMSKey}
	switch {
	case e.Status == http.StatusPreconditionFailed:
		e.Kind = fs.ErrExist
	case e.Status == http.StatusNotImplemented:
		e.Kind = errors.ErrUnsupported
		if op.Action == actionPut {
			hint = "the server may lack conditional writes (If-None-Match) or the requested encryption"
		}
		if c.config.Encryption != "" {
			e.Check = encryption
		}
	case e.Transient, e.Code == "KMS.ThrottlingException", e.Code == "ThrottlingException":
		e.Transient = true
	case strings.HasPrefix(e.Code, "KMS.") || denied && strings.Contains(message, "kms:"):
		e.Kind, e.Check = fs.ErrPermission, encryption
		hint = "the KMS key must be enabled, be in the bucket's region, and allow kms:GenerateDataKey and kms:Decrypt"
	case denied:
		e.Kind, hint = fs.ErrPermission, "the request needs the IAM action "+op.Action
		switch {
		case c.credentials.Value().AccessKeyID == "":
			e.BadCredentials = true
			hint += ", and was anonymous because no AWS credentials were found"
		case op.Action == actionPut:
			e.Check = encryption
			hint += ", kms:GenerateDataKey with a KMS key, and any encryption header that the bucket policy requires"
		case op.Action == actionGet:
			hint += ", and kms:Decrypt with a KMS key"
		}
	}
	return hint
}

// redact removes secrets that a server has echoed.
func (c *Client) redact(text string) string {
	keys, configured := c.credentials.Value(), c.config.Credentials
	return cloudhttp.Redact(text, keys.SecretAccessKey, keys.SessionToken,
		configured.SecretAccessKey, configured.SessionToken)
}
