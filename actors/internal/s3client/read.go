package s3client

import (
	"context"
	"net/http"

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
