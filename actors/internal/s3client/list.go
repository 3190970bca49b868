package s3client

import (
	"context"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/env"
)

// PageMax is the number of keys in one request, for listing and for deleting. Source: the limits of Amazon S3.
const PageMax = 1000

// pageMin avoids MinIO's shortcut for max-keys=1: if the prefix is itself a key, such as a folder marker, the listing
// has only that key and claims to be complete.
const pageMin = 2

// Walk calls visit for the objects whose keys begin with prefix and follow after, in the server's order, until it
// returns false. It requests page keys at a time, and resumes at the last key after a transient failure.
func (c *Client) Walk(ctx context.Context, prefix, after string, page int, visit func(minio.ObjectInfo) bool) error {
	op := Operation{Name: "ListObjectsV2", Action: "s3:ListBucket", Key: prefix}
	page = max(pageMin, min(page, PageMax))
	options := minio.ListObjectsOptions{
		Prefix: prefix, StartAfter: after, Recursive: true, MaxKeys: page, FetchOwner: new(false),
	}
	for {
		began := options.StartAfter
		err := c.Do(ctx, op, func(ctx context.Context) error {
			for info := range c.API.ListObjectsIter(ctx, c.config.Bucket, options) {
				if info.Err != nil || !visit(info) {
					return info.Err
				}
				options.StartAfter = info.Key
			}
			return ctx.Err() // the iterator ends silently when it is cancelled
		})
		// A long listing gets new attempts for as long as it advances.
		if !IsTransient(err) || ctx.Err() != nil || options.StartAfter <= began {
			return err
		}
	}
}

// Offline reports whether objects of a storage class must be restored before they can be read.
func Offline(class string) bool { return class == "GLACIER" || class == "DEEP_ARCHIVE" }

// List is Walk in the terms of env.ObjectStore.
func (c *Client) List(ctx context.Context, prefix, after string, page int, visit func(env.Object) bool) error {
	return c.Walk(ctx, prefix, after, page, func(o minio.ObjectInfo) bool {
		return visit(env.Object{Key: o.Key, Size: o.Size, Modified: o.LastModified, Archived: Offline(o.StorageClass)})
	})
}
