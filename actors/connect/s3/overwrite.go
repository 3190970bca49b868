package s3

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strconv"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// firstTimestampKey is the user metadata that holds the timestamp of an object's first record. It distinguishes a
// redelivered record from the record at the same offset of a recreated topic. Unlike a topic ID, it survives a restore.
const firstTimestampKey = "Troupe-First-Timestamp"

// putOptions returns the options that create the object.
func (o *object) putOptions() minio.PutObjectOptions {
	options := o.store.creates
	options.UserMetadata = map[string]string{firstTimestampKey: strconv.FormatInt(o.firstTimestamp, 10)}
	maps.Copy(options.UserMetadata, o.store.creates.UserMetadata)
	return options
}

// checkOverwrite fails if the bucket has an object of this name that begins with a different record.
func (o *object) checkOverwrite(ctx context.Context) error {
	stored := ""
	err := o.store.do(ctx, s3client.Get(o.key), func(ctx context.Context) error {
		info, err := o.store.client.API.StatObject(ctx, o.store.bucket, o.key, minio.StatObjectOptions{})
		stored = info.UserMetadata[firstTimestampKey]
		return err
	})
	if s3client.IsTransient(err) || errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	// Without s3:ListBucket, S3 also responds with 403 if the object is absent.
	if errors.Is(err, fs.ErrPermission) {
		connect.Warn(o.store.log, "the check for existing objects was denied, so a recreated topic may overwrite "+
			"them: grant s3:GetObject and s3:ListBucket")
	}
	if stored == "" || stored == strconv.FormatInt(o.firstTimestamp, 10) {
		return nil
	}
	return fmt.Errorf("refusing to overwrite %s, whose first record has timestamp %s instead of %d: the topic was "+
		"recreated or truncated. Choose another topics.dir, or move the old objects", o.key, stored, o.firstTimestamp)
}
