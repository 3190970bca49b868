package s3client

import (
	"context"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

const actionGet = "s3:GetObject"

// Get describes a download of key.
func Get(key string) Operation { return Operation{Name: "GetObject", Action: actionGet, Key: key} }

// Read returns a whole object of at most limit bytes, with one GET.
func (c *Client) Read(ctx context.Context, key string, limit int64) ([]byte, error) {
	var data []byte
	err := c.Do(ctx, Get(key), func(ctx context.Context) error {
		body, info, _, err := c.Objects.GetObject(ctx, c.config.Bucket, key, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		data, err = cloudhttp.ReadAll(body, info.Size, limit)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// ReadAt fills into from an offset of an object, with one GET. The error wraps io.ErrUnexpectedEOF if the object is
// too short.
func (c *Client) ReadAt(ctx context.Context, key string, offset int64, into []byte) error {
	part := cloudhttp.NewRange(offset, into)
	var options minio.GetObjectOptions
	options.Set("Range", part.Header())
	return c.Do(ctx, Get(key), func(ctx context.Context) error {
		body, info, header, err := c.Objects.GetObject(ctx, c.config.Bucket, key, options)
		if r := minio.ToErrorResponse(err); r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return part.Unsatisfiable(r.Code)
		} else if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		return part.Receive(header, info.Size, body)
	})
}

// optionalModified supplies a missing Last-Modified, which no caller uses. Without it minio-go turns a successful
// HEAD into an InternalError, which would be retried forever.
type optionalModified struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t optionalModified) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if err == nil && r.Method == http.MethodHead && response.Header.Get("Last-Modified") == "" {
		response.Header.Set("Last-Modified", time.Unix(0, 0).UTC().Format(http.TimeFormat))
	}
	return response, err
}
