package s3client

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

const actionDelete = "s3:DeleteObject"

// Delete removes objects, PageMax per request. A missing object is no error. An error names a key that failed.
func (c *Client) Delete(ctx context.Context, keys []string) error {
	for batch := range slices.Chunk(keys, PageMax) {
		if !c.singleDeletes.Load() {
			err := c.deleteBatch(ctx, batch)
			if err == nil {
				continue
			} else if !unsupported(Details(err)) {
				return err
			}
		}
		if err := cloudhttp.DeleteEach(ctx, batch, c.deleteOne); err != nil {
			return err
		}
		c.singleDeletes.Store(true)
	}
	return nil
}

// unsupported reports whether a server has refused multi-object delete as such.
func unsupported(e *Error) bool {
	return e.Status == http.StatusNotImplemented || e.Status == http.StatusMethodNotAllowed ||
		e.Status == http.StatusBadRequest && !e.Transient && !e.BadCredentials
}

// deleteBatch retries only the keys that failed.
func (c *Client) deleteBatch(ctx context.Context, keys []string) error {
	return c.Do(ctx, Operation{Name: "DeleteObjects", Action: actionDelete}, func(ctx context.Context) error {
		objects := make(chan minio.ObjectInfo, len(keys))
		for _, key := range keys {
			objects <- minio.ObjectInfo{Key: key}
		}
		close(objects)
		var first error
		var failed []string
		for result := range c.API.RemoveObjects(ctx, c.config.Bucket, objects, minio.RemoveObjectsOptions{}) {
			response := minio.ToErrorResponse(result.Err)
			if response.Code == minio.NoSuchKey && response.StatusCode == 0 {
				continue
			}
			failed = append(failed, result.ObjectName)
			if first == nil {
				first = keyError{result.ObjectName, result.Err}
			}
		}
		if first != nil && !slices.Contains(failed, "") { // no name: the response was unreadable
			keys = failed
		}
		return cmp.Or(first, ctx.Err())
	})
}

func (c *Client) deleteOne(ctx context.Context, key string) error {
	op := Operation{Name: "DeleteObject", Action: actionDelete, Key: key}
	err := c.Do(ctx, op, func(ctx context.Context) error {
		return c.API.RemoveObject(ctx, c.config.Bucket, key, minio.RemoveObjectOptions{})
	})
	if Details(err).Code == minio.NoSuchKey {
		return nil
	}
	return err
}
