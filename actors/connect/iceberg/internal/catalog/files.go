// Package catalog finds and atomically replaces the metadata of Iceberg tables, in an object store or through a REST
// catalog, and gives access to their files.
package catalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
)

// Files accesses files by the URLs that Iceberg stores, which are not percent-encoded. It is safe for concurrent use.
// Errors of the store are retriable. So is fs.ErrNotExist, since another writer may just have expired the file.
type Files struct {
	access objectstore.Config

	mu     sync.Mutex
	stores map[string]*objectstore.Store // by root, which ends in a slash
	grants map[string]*grant             // likewise, for the tables of a REST catalog
}

// NewFiles uses the endpoint and the credentials of access.
func NewFiles(access objectstore.Config) *Files {
	return &Files{access: access, stores: map[string]*objectstore.Store{}, grants: map[string]*grant{}}
}

// Close cancels the calls in flight.
func (f *Files) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.stores {
		s.Close()
	}
	for _, g := range f.grants {
		g.close()
	}
}

// Normalize returns one spelling for the URLs of a file that engines use.
func Normalize(file string) string {
	scheme, rest, found := strings.Cut(file, ":")
	switch {
	case strings.HasPrefix(file, "/"):
		return "file://" + file
	case found && scheme == "file":
		return "file:///" + strings.TrimLeft(rest, "/")
	case found && (scheme == "s3a" || scheme == "s3n"):
		return "s3:" + rest
	}
	return file
}

// Root declares a directory for the files below it. The store keeps its temporary files there.
func (f *Files) Root(directory string) error {
	directory = strings.TrimSuffix(directory, "/") + "/"
	if g, _ := f.grantOf(directory); g != nil && g.isManaged() { // the writer's own settings may not reach it
		return nil
	}
	_, _, err := f.locate(directory)
	return err
}

// grant takes what a catalog offers for the files below a table's location.
func (f *Files) grant(location string, o offer) {
	root := strings.TrimSuffix(location, "/") + "/"
	f.mu.Lock()
	g := f.grants[root]
	if g == nil {
		g = &grant{files: f, root: root}
		f.grants[root] = g
	}
	f.mu.Unlock()
	g.take(o, time.Now())
}

// grantOf returns the grant with the longest root that has the file, or nil, and the rest of the file's URL.
func (f *Files) grantOf(file string) (_ *grant, key string) {
	file = Normalize(file)
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := strings.LastIndex(file, "/"); i >= 0; i = strings.LastIndex(file[:i], "/") {
		if g := f.grants[file[:i+1]]; g != nil {
			return g, file[i+1:]
		}
	}
	return nil, ""
}

// locate returns the store with the shortest root that has the file. Without one, its directory becomes a root.
func (f *Files) locate(file string) (*objectstore.Store, string, error) {
	file = Normalize(file)
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range file {
		if s := f.stores[file[:i+1]]; s != nil {
			return s, file[i+1:], nil
		}
	}
	root := file[:strings.LastIndex(file, "/")+1]
	s, err := objectstore.OpenLocation(f.access, root)
	if err != nil {
		return nil, "", fmt.Errorf("cannot access %s: %w", root, err)
	}
	f.stores[root] = s
	return s, file[len(root):], nil
}

// withOwn applies an operation with the writer's own settings.
func (f *Files) withOwn(file string, op operation) error {
	s, key, err := f.locate(file)
	if err != nil {
		return err
	}
	return op(s, key)
}

// call waits for an operation, which it may start more than once. If ctx ends first, the operation continues until
// Close.
func call[T any](ctx context.Context, f *Files, file string, start func(*objectstore.Store, string, func(T, error)),
) (value T, err error) {
	type result struct {
		value T
		err   error
	}
	op := func(s *objectstore.Store, key string) error {
		done := make(chan result, 1)
		start(s, key, func(value T, err error) { done <- result{value, err} })
		select {
		case r := <-done:
			if r.err != nil {
				return connect.Retriable(r.err)
			}
			value = r.value
			return nil
		case <-ctx.Done():
			return connect.Retriable(ctx.Err())
		}
	}
	if g, key := f.grantOf(file); g != nil {
		g.note(key)
		err = g.run(ctx, Normalize(file), op)
	} else {
		err = f.withOwn(file, op)
	}
	return value, err
}

func (f *Files) do(ctx context.Context, file string, start func(*objectstore.Store, string, func(error))) error {
	_, err := call(ctx, f, file, func(s *objectstore.Store, key string, done func(struct{}, error)) {
		start(s, key, func(err error) { done(struct{}{}, err) })
	})
	return err
}

// create fails with fs.ErrExist if the name is taken, which may be by its own retry.
func (f *Files) create(ctx context.Context, file string, data []byte) error {
	return f.do(ctx, file, func(s *objectstore.Store, key string, done func(error)) { s.Create(key, data, done) })
}

// Write stores a file with a random name. It may be repeated.
func (f *Files) Write(ctx context.Context, file string, data []byte) error {
	if err := f.create(ctx, file, data); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (f *Files) replace(ctx context.Context, file string, data []byte) error {
	return f.do(ctx, file, func(s *objectstore.Store, key string, done func(error)) { s.Replace(key, data, done) })
}

// readMax bounds a file that is read whole, in bytes.
const readMax = 2 << 30

// Read returns a whole file.
func (f *Files) Read(ctx context.Context, file string) ([]byte, error) {
	return call(ctx, f, file, func(s *objectstore.Store, key string, done func([]byte, error)) {
		s.Read(key, readMax, done)
	})
}

// Ranges reads parts of a file of a known size. Err keeps a failure of the store, which Parquet readers obscure.
type Ranges struct {
	Context context.Context
	Files   *Files
	Path    string
	Size    int64
	Err     error
}

// ReadAt implements io.ReaderAt.
func (r *Ranges) ReadAt(p []byte, offset int64) (int, error) {
	n := max(0, min(int64(len(p)), r.Size-offset))
	if n > 0 && r.Err == nil {
		part := make([]byte, n) // the store may still write to it after the context has ended
		r.Err = r.Files.do(r.Context, r.Path, func(s *objectstore.Store, key string, done func(error)) {
			s.ReadAt(key, offset, part, done)
		})
		if r.Err == nil {
			copy(p, part)
		}
	}
	if r.Err != nil {
		return 0, r.Err
	} else if n < int64(len(p)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

// List returns the names in a directory that sort after a name, which may be empty. If the storage of a REST catalog's
// table cannot be listed, they are those of its inventory.
func (f *Files) List(ctx context.Context, directory, after string) (names []string, err error) {
	const limit = 1000
	for from, more := after, true; more && err == nil; {
		var page []string
		page, err = f.listPage(ctx, directory, from, limit)
		names = append(names, page...)
		if more = len(page) == limit; more {
			from = page[limit-1]
		}
	}
	if g, prefix := f.grantOf(directory + "/"); g != nil {
		return g.listed(prefix, after, names, err)
	}
	return names, err
}

func (f *Files) listPage(ctx context.Context, directory, after string, limit int) ([]string, error) {
	return call(ctx, f, directory+"/", func(s *objectstore.Store, prefix string, done func([]string, error)) {
		from := ""
		if after != "" {
			from = prefix + after
		}
		s.List(prefix, from, limit, func(objects []env.Object, err error) {
			names := make([]string, len(objects))
			for i, o := range objects {
				names[i] = o.Key[len(prefix):]
			}
			done(names, err)
		})
	})
}

// Delete removes files of a directory. A missing one is no error.
func (f *Files) Delete(ctx context.Context, directory string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	err := f.do(ctx, directory+"/", func(s *objectstore.Store, prefix string, done func(error)) {
		keys := make([]string, len(names))
		for i, name := range names {
			keys[i] = prefix + name
		}
		s.Delete(keys, done)
	})
	if g, prefix := f.grantOf(directory + "/"); g != nil {
		return g.deleted(prefix, names, g.isManaged(), err)
	}
	return err
}
