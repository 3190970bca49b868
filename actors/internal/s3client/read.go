package s3client

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"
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
		if info.Size < 0 { // a chunked response
			data, err = io.ReadAll(io.LimitReader(body, max(limit, limit+1)))
			info.Size = int64(len(data))
		} else if info.Size <= limit {
			data = make([]byte, info.Size)
			err = fill(body, data)
		}
		if info.Size > limit {
			return permanent(nil, "the object is larger than the limit of %d bytes", limit)
		}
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
	end := offset + int64(len(into)) // exclusive
	if len(into) == 0 {              // HTTP has no empty range, so an adjacent byte is read
		offset, into = max(offset-1, 0), make([]byte, 1)
	}
	var options minio.GetObjectOptions
	options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(into))-1))
	return c.Do(ctx, Get(key), func(ctx context.Context) error {
		body, info, header, err := c.Objects.GetObject(ctx, c.config.Bucket, key, options)
		if r := minio.ToErrorResponse(err); r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
			if end == 0 {
				return nil
			}
			return permanent(io.ErrUnexpectedEOF, "HTTP 416 %s: the object is shorter than %d bytes", r.Code, end)
		} else if err != nil {
			return err
		}
		defer func() { _ = body.Close() }()
		if end == 0 {
			return nil
		}
		if err := checkRange(header.Get("Content-Range"), info.Size, offset, end); err != nil {
			return err
		}
		return fill(body, into)
	})
}

// checkRange verifies that a response of length bytes holds the range from offset to end, exclusive.
func checkRange(contentRange string, length, offset, end int64) error {
	first, last, size := int64(0), length-1, length // without Content-Range, the whole object
	if contentRange != "" {
		size = -1 // stays if the server sends "*"
		if n, _ := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size); n < 2 {
			return permanent(nil, "invalid Content-Range %q", contentRange)
		}
	}
	switch {
	case size >= 0 && size < end:
		return permanent(io.ErrUnexpectedEOF, "the object has %d bytes, expected at least %d", size, end)
	case first != offset || last != end-1:
		return permanent(nil, "the server ignored Range: requested bytes %d-%d, got Content-Range %q",
			offset, end-1, contentRange)
	}
	return nil
}

// fill reads exactly len(into) bytes.
func fill(body io.Reader, into []byte) error {
	if n, err := io.ReadFull(body, into); err != nil {
		return fmt.Errorf("the response ended after %d of %d bytes: %w", n, len(into), err)
	}
	// The connection is only reused once the end of a chunked body was read.
	_, _ = body.Read(make([]byte, 1))
	return nil
}
