package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"sync/atomic"
	"syscall"
)

// directoryCallsMax bounds the threads that a hung file system can block. Further calls wait.
const directoryCallsMax = 64

// directory is the backend for file://. An object is a file, and several processes may share the directory. Access
// goes through os.Root, so not even a symbolic link leads out of it.
type directory struct {
	path    string
	slots   chan struct{}
	durable atomic.Bool  // the directories above path have been synced
	sweptAt atomic.Int64 // Unix seconds
}

func newDirectory(path string) *directory {
	return &directory{path: path, slots: make(chan struct{}, directoryCallsMax)}
}

func (d *directory) close() {}

// in calls f with the root that open returns, and adds the operation and key to errors.
func (d *directory) in(ctx context.Context, op, key string, open opener, f func(*os.Root) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s file://%s: %w", op, path.Join(d.path, key), err)
		}
	}()
	select {
	case d.slots <- struct{}{}:
		defer func() { <-d.slots }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	root, err := open(d.path)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return f(root)
}

type opener func(path string) (*os.Root, error)

func (d *directory) read(ctx context.Context, key string, limit int64) ([]byte, error) {
	var data []byte
	err := d.withObject(ctx, key, func(file *os.File, size int64) error {
		if size > limit {
			return fmt.Errorf("the object is larger than the limit of %d bytes", limit)
		}
		data = make([]byte, size)
		_, err := file.ReadAt(data, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

func (d *directory) readAt(ctx context.Context, key string, offset int64, into []byte) error {
	return d.withObject(ctx, key, func(file *os.File, size int64) error {
		if end := offset + int64(len(into)); size < end {
			return fmt.Errorf("the object has %d bytes, expected at least %d: %w", size, end, io.ErrUnexpectedEOF)
		}
		_, err := file.ReadAt(into, offset)
		return err
	})
}

func (d *directory) withObject(ctx context.Context, key string, f func(file *os.File, size int64) error) error {
	return d.in(ctx, "reading", key, os.OpenRoot, func(root *os.Root) error {
		file, err := root.OpenFile(key, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would block
		if absent(err) {
			return fs.ErrNotExist
		} else if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		info, err := file.Stat()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fs.ErrNotExist
		}
		return f(file, info.Size())
	})
}

// delete also removes the directories that become empty. A concurrent create notices that and creates them again.
func (d *directory) delete(ctx context.Context, keys []string) error {
	err := d.in(ctx, "deleting in", "", os.OpenRoot, func(root *os.Root) error {
		parents := map[string]bool{}
		for _, key := range keys {
			if err := context.Cause(ctx); err != nil {
				return err
			}
			info, err := root.Lstat(key)
			if err == nil && !info.IsDir() {
				err = root.Remove(key)
			}
			if err != nil && !absent(err) {
				return err
			}
			parents[path.Dir(key)] = true
		}
		for dir := range parents {
			// Root.Remove would also delete an object that has taken the directory's name.
			for dir != "." && syscall.Rmdir(path.Join(d.path, dir)) == nil {
				dir = path.Dir(dir)
			}
			if err := syncDir(root.Open(dir)); err != nil && !absent(err) {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) { // nothing was ever written
		return nil
	}
	return err
}

// absent reports whether a path does not exist, also because one of its parents is a file.
func absent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// syncDir takes the results of opening a directory.
func syncDir(dir *os.File, err error) error {
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	return dir.Sync()
}
