package objectstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
)

// client is that of a cloud. Its keys include the store's prefix.
type client interface {
	Create(ctx context.Context, key string, data []byte) error
	Replace(ctx context.Context, key string, data []byte) error
	Read(ctx context.Context, key string, limit int64) ([]byte, error)
	ReadAt(ctx context.Context, key string, offset int64, into []byte) error
	List(ctx context.Context, prefix, after string, wanted int, visit func(env.Object) bool) error
	Delete(ctx context.Context, keys []string) error
	Close()
}

// bucket is the backend for s3://, azblob:// and gs://.
type bucket struct {
	client   client
	settings settings
	name     string // with its scheme
	prefix   string // empty, or ends in a slash
}

func (b *bucket) create(ctx context.Context, key string, data []byte) error {
	return b.settings.advise(b.client.Create(ctx, b.prefix+key, data))
}

func (b *bucket) replace(ctx context.Context, key string, data []byte) error {
	return b.settings.advise(b.client.Replace(ctx, b.prefix+key, data))
}

func (b *bucket) read(ctx context.Context, key string, limit int64) ([]byte, error) {
	data, err := b.client.Read(ctx, b.prefix+key, limit)
	return data, b.settings.advise(err)
}

func (b *bucket) readAt(ctx context.Context, key string, offset int64, into []byte) error {
	return b.settings.advise(b.client.ReadAt(ctx, b.prefix+key, offset, into))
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
	if start != "" && strings.HasSuffix(b.name, "--x-s3") {
		return nil, fmt.Errorf("%s: directory buckets (S3 Express One Zone) do not list keys in order: use a general "+
			"purpose bucket (%w)", b.name, errors.ErrUnsupported)
	}
	var objects []env.Object
	var disorder error
	err := b.client.List(ctx, b.prefix+prefix, start, limit, func(info env.Object) bool {
		key, ok := strings.CutPrefix(info.Key, b.prefix)
		if !ok || !strings.HasPrefix(key, prefix) || key <= after || checkKeys(key) != nil {
			return true // such as the folder markers of S3 consoles
		}
		if n := len(objects); n > 0 && key <= objects[n-1].Key {
			disorder = fmt.Errorf("list %s/%s: the server does not list in byte order: %q follows %q (%w)",
				b.name, b.prefix+prefix, key, objects[n-1].Key, errors.ErrUnsupported)
			return false
		}
		info.Key = key
		objects = append(objects, info)
		return len(objects) < limit
	})
	if err != nil {
		return nil, b.settings.advise(err)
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
	return b.settings.advise(b.client.Delete(ctx, full))
}

func (b *bucket) close() { b.client.Close() }
