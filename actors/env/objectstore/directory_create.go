package objectstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"syscall"
	"time"
)

const (
	temporaryDir = ".tmp"
	// temporaryAgeMax is the age at which a temporary file counts as left by a crash, and the time between sweeps.
	temporaryAgeMax = time.Hour
	// linkAttemptsMax bounds how often a create loses its directory to concurrent deletes before it fails.
	linkAttemptsMax = 1000
)

// create writes and syncs a temporary file and links it to the key. Unlike rename, link fails if the name is taken,
// also by another process.
func (d *directory) create(ctx context.Context, key string, data []byte) error {
	taken := false
	err := d.in(ctx, "creating", key, d.openOrCreate, func(root *os.Root) (err error) {
		d.sweep(root)
		temporary := path.Join(temporaryDir, rand.Text())
		defer func() { _ = root.Remove(temporary) }() // or a later sweep does
		if err := writeSynced(root, temporary, data); err != nil {
			return err
		}
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if taken, err = link(root, temporary, key); err != nil {
			return err
		}
		// Every parent is synced, also if the key is taken: whichever call created them may not have synced them yet.
		for dir := key; dir != "."; {
			dir = path.Dir(dir)
			if err := syncDir(root.Open(dir)); err != nil && !absent(err) { // absent: the object is deleted already
				return err
			}
		}
		if taken {
			return fs.ErrExist
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) && !taken {
		return errors.New(err.Error()) // about some other path than the object's
	}
	return err
}

func (d *directory) replace(ctx context.Context, key string, data []byte) error {
	return d.in(ctx, "replacing", key, d.openOrCreate, func(root *os.Root) error {
		temporary := path.Join(temporaryDir, rand.Text())
		defer func() { _ = root.Remove(temporary) }() // or a later sweep does
		if err := cmp.Or(writeSynced(root, temporary, data), root.MkdirAll(path.Dir(key), 0o755)); err != nil {
			return err
		}
		return root.Rename(temporary, key)
	})
}

// openOrCreate opens the root, and creates it durably if necessary.
func (d *directory) openOrCreate(dir string) (*os.Root, error) {
	if _, err := os.Stat(path.Join(dir, temporaryDir)); err != nil || !d.durable.Load() {
		d.durable.Store(false)
		if err := os.MkdirAll(path.Join(dir, temporaryDir), 0o755); err != nil {
			return nil, err
		}
		if err := syncParents(dir); err != nil {
			return nil, err
		}
		d.durable.Store(true)
	}
	return os.OpenRoot(dir)
}

// syncParents syncs the directories above dir in which a broker may have created an entry.
func syncParents(dir string) error {
	for dir != "/" {
		dir = path.Dir(dir)
		err := syncDir(os.Open(dir))
		if err != nil && !errors.Is(err, fs.ErrPermission) && !cannotSync(err) {
			return err
		}
	}
	return nil
}

// cannotSync recognizes read-only file systems, on which the root's own one may be mounted.
func cannotSync(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EROFS)
}

func writeSynced(root *os.Root, name string, data []byte) error {
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	if _, err = file.Write(data); err == nil {
		err = file.Sync()
	}
	return cmp.Or(err, file.Close())
}

// link gives a file the name key, or reports that an object has that name. It starts over if a concurrent delete
// removes the empty directory or the object between two steps.
func link(root *os.Root, temporary, key string) (taken bool, err error) {
	for range linkAttemptsMax {
		err = root.Link(temporary, key)
		if errors.Is(err, fs.ErrExist) {
			var info fs.FileInfo
			if info, err = root.Lstat(key); err == nil && !info.Mode().IsRegular() {
				return false, errors.New("a directory or special file has this name")
			} else if err == nil {
				return true, nil
			}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		if err := root.MkdirAll(path.Dir(key), 0o755); err != nil && !absent(err) && !errors.Is(err, fs.ErrExist) {
			return false, err
		}
	}
	return false, fmt.Errorf("after %d attempts: %w", linkAttemptsMax, err)
}

// sweep removes stale temporary files, at most once per temporaryAgeMax. What it fails to remove only takes space
// until the next sweep.
func (d *directory) sweep(root *os.Root) {
	now, last := time.Now(), d.sweptAt.Load()
	if now.Sub(time.Unix(last, 0)) < temporaryAgeMax || !d.sweptAt.CompareAndSwap(last, now.Unix()) {
		return
	}
	entries, _ := fs.ReadDir(root.FS(), temporaryDir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && now.Sub(info.ModTime()) > temporaryAgeMax {
			_ = root.Remove(path.Join(temporaryDir, entry.Name()))
		}
	}
}
