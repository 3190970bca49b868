package osenv

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

// rooted is one directory of the host.
type rooted struct {
	root *os.Root
	dir  *os.File // the directory itself, for syncfs and statfs

	support func() support // probes at the first call

	syncing sync.Mutex // held during syncfs
	failed  error      // of a syncfs; guarded by syncing
}

// openFS opens dir, creating it and what is missing above it durably.
func openFS(dir string) (env.FS, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if err := mkdirAll(dir); err != nil {
		return nil, fmt.Errorf("creating directory %q: %w", dir, err)
	}
	return lookFS(dir)
}

// lookFS opens a directory that exists.
func lookFS(dir string) (env.FS, error) {
	root, err := os.OpenRoot(dir)
	if info, statErr := os.Stat(dir); err != nil && statErr == nil && !info.IsDir() {
		err = &fs.PathError{Op: "open", Path: dir, Err: syscall.ENOTDIR} // OpenRoot says so in words only
	}
	if err != nil {
		return nil, fmt.Errorf("opening directory %q: %w", dir, err)
	}
	self, err := root.Open(".")
	if err != nil {
		return nil, errors.Join(fmt.Errorf("opening directory %q: %w", dir, err), root.Close())
	}
	return &rooted{root: root, dir: self, support: sync.OnceValue(func() support { return probe(self) })}, nil
}

// mkdirAll is os.MkdirAll that makes each new entry durable.
func mkdirAll(dir string) error {
	info, err := os.Stat(dir)
	if err == nil {
		if !info.IsDir() {
			return &fs.PathError{Op: "mkdir", Path: dir, Err: syscall.ENOTDIR}
		}
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	if err := mkdirAll(parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	d, err := os.Open(parent)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// What a node keeps is its user's alone: records, keys of users, passwords of certificates.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

func (r *rooted) Open(name string, write bool) (env.File, error) {
	flag := os.O_RDONLY
	if write {
		flag = os.O_RDWR
	}
	return r.file(name, flag)
}

func (r *rooted) Create(name string) (env.File, error) {
	return r.file(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

// file opens with O_CLOEXEC, as os always does. Reads leave the access time: updating it can wait for a hung disk's
// journal, even in a read from the page cache. Only the file's owner may ask for that.
func (r *rooted) file(name string, flag int) (env.File, error) {
	f, err := r.root.OpenFile(filepath.FromSlash(name), flag|noAccessTime, fileMode)
	if errors.Is(err, syscall.EPERM) {
		f, err = r.root.OpenFile(filepath.FromSlash(name), flag, fileMode)
	}
	if err != nil {
		return nil, err
	}
	return &file{f: f, fd: int(f.Fd()), support: r.support}, nil
}

func (r *rooted) Mkdir(name string) error {
	return r.root.Mkdir(filepath.FromSlash(name), dirMode)
}

func (r *rooted) Rename(oldName, newName string) error {
	return r.root.Rename(filepath.FromSlash(oldName), filepath.FromSlash(newName))
}

func (r *rooted) Remove(name string) error { return r.root.Remove(filepath.FromSlash(name)) }

func (r *rooted) RemoveAll(name string) error { return r.root.RemoveAll(filepath.FromSlash(name)) }

func (r *rooted) ReadDir(name string) ([]env.Entry, error) {
	d, err := r.root.Open(filepath.FromSlash(name))
	if err != nil {
		return nil, err
	}
	infos, err := d.Readdir(-1) // one system call for each file; Stat needs three
	if err = errors.Join(err, d.Close()); err != nil {
		return nil, err
	}
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })
	entries := make([]env.Entry, 0, len(infos))
	for _, info := range infos {
		base := info.Name()
		if info.Mode()&fs.ModeSymlink == 0 {
			entries = append(entries, entryOf(base, info))
			continue
		}
		e, err := r.Stat(path.Join(name, base))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, r.explainLink(path.Join(name, base), err)
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// explainLink says of a name that cannot be looked at that it is a symbolic link, if it is one.
func (r *rooted) explainLink(name string, err error) error {
	to, noLink := r.root.Readlink(filepath.FromSlash(name))
	if noLink != nil {
		return err
	}
	return fmt.Errorf("%q is a symbolic link to %q, which is not followed: replace it with its target, or remove it: %w", name, to, err)
}

func (r *rooted) Stat(name string) (env.Entry, error) {
	info, err := r.root.Stat(filepath.FromSlash(name))
	if err != nil {
		return env.Entry{}, err
	}
	return entryOf(path.Base(name), info), nil
}

func (r *rooted) SetModTime(name string, at time.Time) error {
	return r.root.Chtimes(filepath.FromSlash(name), time.Time{}, at)
}

func entryOf(name string, info fs.FileInfo) env.Entry {
	return env.Entry{Name: name, Size: info.Size(), IsDir: info.IsDir(), ModTime: info.ModTime(), Links: links(info)}
}

func (r *rooted) SyncDir(name string) error {
	d, err := r.root.Open(filepath.FromSlash(name))
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// SyncAll is not tried again after an error, nor beside another one. Linux tells one syncfs of dir that a write-back has failed, of whichever file, and calls
// the pages clean: the next one would succeed, also for records that the first was not asked about. Each file still tells its own sync.
func (r *rooted) SyncAll() error {
	if !r.support().syncfs {
		return env.ErrUnsupported
	}
	r.syncing.Lock()
	defer r.syncing.Unlock()
	if r.failed != nil {
		return fmt.Errorf("%w since %s", env.ErrUnsupported, r.failed.Error())
	}
	r.failed = syncAll(r.dir)
	return r.failed
}

func (r *rooted) Space() (available, total int64, err error) { return space(r.dir) }

func (r *rooted) Close() error { return errors.Join(r.dir.Close(), r.root.Close()) }

// Lock takes flock on the file, which is created if need be and left behind: removing a lock file is a race. The holder's pid is in it
// for people, if there is room.
func (r *rooted) Lock(name string) (io.Closer, error) {
	f, err := r.root.OpenFile(filepath.FromSlash(name), os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, err
	}
	if err := flock(f); err != nil {
		if errors.Is(err, env.ErrLocked) {
			err = fmt.Errorf("%q in %q: %w%s", name, r.root.Name(), err, holder(f))
		}
		return nil, errors.Join(err, f.Close())
	}
	pid := fmt.Appendf(nil, "%d\n", os.Getpid())
	_, err = f.WriteAt(pid, 0)
	if err == nil {
		err = f.Truncate(int64(len(pid)))
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		_ = f.Truncate(0) // or it would name the holder before
	} else if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil // closing the file gives up the lock
}

func holder(f *os.File) string {
	b := make([]byte, 20)
	n, _ := f.ReadAt(b, 0)
	pid := strings.TrimSpace(string(b[:n]))
	if pid == "" {
		return ""
	}
	return " (pid " + pid + ")"
}
