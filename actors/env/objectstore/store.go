// Package objectstore implements env.ObjectStore for s3://, azblob://, gs:// and file:// URLs.
//
// All accept the same keys: slash-separated UTF-8 without control characters and without empty, "." or ".." elements.
// ".tmp" at the top is reserved for temporary files, and "probe/" for the checksum probe of S3. In a directory, and
// on some S3 servers, the keys "a" and "a/b" cannot both exist.
//
// SeaweedFS 4.18 lists directory by directory, and silently omits keys unless: prefix is empty or ends in a slash,
// after is not the name of a directory, and no name continues a sibling directory's name with a byte below the slash,
// such as "-" or ".".
//
// Each call runs in its own goroutine, so the caller bounds the number of calls in flight.
package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/troupe-broker/troupe/actors/env"
)

// callTimeout bounds a call that keeps making progress, retries included. It allows 10 MiB at 18 KiB/s.
const callTimeout = 10 * time.Minute

// closeTimeout bounds the wait for cancelled calls.
const closeTimeout = 5 * time.Second

// ErrClosed is wrapped by the errors of calls that Close has cancelled or that follow it.
var ErrClosed = errors.New("the object store is closed")

// backend is the blocking form of env.ObjectStore. Its arguments are valid.
type backend interface {
	create(ctx context.Context, key string, data []byte) error
	replace(ctx context.Context, key string, data []byte) error
	read(ctx context.Context, key string, limit int64) ([]byte, error)
	readAt(ctx context.Context, key string, offset int64, into []byte) error
	list(ctx context.Context, prefix, after string, limit int) ([]env.Object, error)
	delete(ctx context.Context, keys []string) error
	close()
}

// Store is an env.ObjectStore. It is safe for concurrent use.
type Store struct {
	backend backend
	url     string
	life    context.Context
	cancel  context.CancelCauseFunc
	calls   atomic.Int64 // in the backend

	inFlight *inFlight
}

var _ env.ObjectStore = (*Store)(nil)

// String returns the URL, which has no secrets.
func (s *Store) String() string { return s.url }

// Close cancels the requests in flight. It waits briefly for them, so that a directory no longer changes afterwards
// unless its file system hangs. Later calls fail through done.
func (s *Store) Close() {
	s.cancel(ErrClosed)
	s.backend.close()
	for end := time.Now().Add(closeTimeout); s.calls.Load() > 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// Create implements env.ObjectStore.
func (s *Store) Create(key string, data []byte, done func(error)) {
	s.start(checkKeys(key), len(data), done, func(ctx context.Context) error {
		return s.backend.create(ctx, key, data)
	})
}

// Replace stores an object whether or not its key is taken. A reader sees the old or the new data. After a power loss,
// a directory may have the old data.
func (s *Store) Replace(key string, data []byte, done func(error)) {
	s.start(checkKeys(key), len(data), done, func(ctx context.Context) error {
		return s.backend.replace(ctx, key, data)
	})
}

// Read implements env.ObjectStore.
func (s *Store) Read(key string, limit int64, done func([]byte, error)) {
	var data []byte
	s.start(checkKeys(key), 0, func(err error) { done(data, err) }, func(ctx context.Context) (err error) {
		data, err = s.backend.read(ctx, key, limit)
		return err
	})
}

// ReadAt implements env.ObjectStore.
func (s *Store) ReadAt(key string, offset int64, into []byte, done func(error)) {
	invalid := checkKeys(key)
	if offset < 0 || offset+int64(len(into)) < 0 {
		invalid = fmt.Errorf("reading object %q at offset %d: %w", key, offset, fs.ErrInvalid)
	}
	s.start(invalid, len(into), done, func(ctx context.Context) error {
		return s.backend.readAt(ctx, key, offset, into)
	})
}

// List implements env.ObjectStore.
func (s *Store) List(prefix, after string, limit int, done func([]env.Object, error)) {
	var objects []env.Object
	s.start(nil, 0, func(err error) { done(objects, err) }, func(ctx context.Context) (err error) {
		if limit > 0 && checkKeys(prefix+"x") == nil { // otherwise no key has this prefix
			objects, err = s.backend.list(ctx, prefix, after, limit)
		}
		return err
	})
}

// Delete implements env.ObjectStore.
func (s *Store) Delete(keys []string, done func(error)) {
	keys = slices.Clone(keys)
	s.start(checkKeys(keys...), 0, done, func(ctx context.Context) error { return s.backend.delete(ctx, keys) })
}

// start runs call in a new goroutine, unless its arguments are invalid or the store is closed.
func (s *Store) start(invalid error, bytes int, done func(error), call func(context.Context) error) {
	go func() {
		s.calls.Add(1)
		err := invalid
		if err == nil {
			err = context.Cause(s.life)
		}
		if err == nil {
			ctx, cancel := context.WithTimeout(s.life, callTimeout)
			end := s.inFlight.begin(time.Now(), bytes)
			err = call(ctx)
			end()
			cancel()
		}
		s.calls.Add(-1)
		done(err)
	}()
}

func checkKeys(keys ...string) error {
	for _, key := range keys {
		if top, _, _ := strings.Cut(key, "/"); !validPath(key) || top == temporaryDir {
			return fmt.Errorf("object key %q: %w", key, fs.ErrInvalid)
		}
	}
	return nil
}

func validPath(path string) bool {
	return path != "." && fs.ValidPath(path) && !strings.ContainsFunc(path, unicode.IsControl)
}
