package objectstore

import (
	"context"
	"fmt"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// bucket is the backend for s3://.
type bucket struct {
	client *s3client.Client
	name   string
	prefix string // empty, or ends in a slash
}

func (b *bucket) create(ctx context.Context, key string, data []byte) error {
	return b.client.Create(ctx, b.prefix+key, data)
}

func (b *bucket) replace(ctx context.Context, key string, data []byte) error {
	return b.client.Replace(ctx, b.prefix+key, data)
}

func (b *bucket) read(ctx context.Context, key string, limit int64) ([]byte, error) {
	return b.client.Read(ctx, b.prefix+key, limit)
}

func (b *bucket) readAt(ctx context.Context, key string, offset int64, into []byte) error {
	return b.client.ReadAt(ctx, b.prefix+key, offset, into)
}

// list fails if the server's order is wrong: a caller that continues after the last key would miss objects.
func (b *bucket) list(ctx context.Context, prefix, after string, limit int) ([]env.Object, error) {
	start := ""
	if after != "" && after >= prefix {
		if !strings.HasPrefix(after, prefix) {
			return nil, nil
		}
		start = b.prefix + after
	}
	var objects []env.Object
	var disorder error
	err := b.client.Walk(ctx, b.prefix+prefix, start, limit, func(info minio.ObjectInfo) bool {
		key, ok := strings.CutPrefix(info.Key, b.prefix)
		if !ok || !strings.HasPrefix(key, prefix) || key <= after || checkKeys(key) != nil {
			return true // such as the folder markers of S3 consoles
		}
		if n := len(objects); n > 0 && key <= objects[n-1].Key {
			disorder = fmt.Errorf("ListObjectsV2 s3://%s/%s: the server does not list in byte order: %q follows %q",
				b.name, b.prefix+prefix, key, objects[n-1].Key)
			return false
		}
		objects = append(objects, env.Object{Key: key, Size: info.Size, Modified: info.LastModified})
		return len(objects) < limit
	})
	if err != nil {
		return nil, err
	}
	if disorder != nil {
		return nil, disorder
	}
	return objects, nil
}

func (b *bucket) delete(ctx context.Context, keys []string) error {
	full := make([]string, len(keys))
	for i, key := range keys {
		full[i] = b.prefix + key
	}
	return b.client.Delete(ctx, full)
}

func (b *bucket) close() { b.client.Close() }
