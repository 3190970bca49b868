// Package disk keeps the stores of tasks in a directory, so that an instance that starts again goes on within seconds, and reads of the changelogs what is new.
//
// A Directory belongs to one application, which is named in its file "application", and to one process at a time. The
// stores of a task are kept for as long as its part has the same stores and these have the same changelog topics.
// Otherwise they are removed: the changelogs have everything.
//
// Each task has a database of its own (pebble), to which the commits of some seconds are written as one batch: rows, and the offset of the changelog that they stand for. So a
// crash, of the machine too, loses whole commits at most, which are read from the changelog again, and never the connection between rows and offset.
//
// Keys:
//
//	row                   0x01, name of the store, 0x00, key      timestamp (8 bytes), value
//	position of a store   0x00, name of the store                 latest timestamp (8 bytes), offset (8 bytes)
//	last use              0x00                                    seconds since 1970 (8 bytes)
//	link of a commit      0x02, its number (8 bytes)              nothing
//
// A database that has lost a file, or a part of one, begins anew, unless that has only taken its last commits. Bytes that have changed inside a table end the task that reads them, or
// the process, by a panic of pebble, if a merge finds them first: remove the directory of that task.
//
// A disk that is full, or cannot be written for another reason, is an error of Task.Apply, and of Directory.Task for as long as it lasts. What is on it then is as after a crash: see guard.
//
// A database that was not in use for longer than changelogs remember what was deleted begins anew.
package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

const (
	// cacheSize is the memory that all databases of a directory share for what they read, in bytes.
	cacheSize = 64 << 20
	// tableSize is how much of a database is in memory before it is written to a file, in bytes.
	tableSize = 4 << 20
	// waitMax and waitingMax are for how long, and up to how many bytes, commits stay in memory before the next one takes them along to the database.
	waitMax, waitingMax = 10 * time.Second, 4 << 20
	// filterBits is what a key takes in the filter of a file, by which a key that is not there is not looked for.
	filterBits = 10
	// layersMax is how many layers of new files lie on the old ones before all are merged. Keys come in no order, so that a merge writes most of a database again; with
	// pebble's 2 every other start was beside one.
	layersMax = 5
	// restMax is for how long a database may be unused at most. By default a compacted topic keeps deletions for a day.
	// restMin is how long one may be unused in any case, if this process has written it.
	restMin = time.Minute
	restMax = 20 * time.Hour
)

// Directory has the stores of an application.
type Directory struct {
	path  string
	disk  vfs.FS
	lock  *pebble.Lock
	cache *pebble.Cache
	rest  time.Duration // for how long a database may not be in use
	began time.Time
}

// Open takes a directory for an application, and makes it if it is not there. It fails if another process has it, or another application.
func Open(path string, t *streams.Topology, era string) (d *Directory, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	lock, err := pebble.LockDirectory(path, vfs.Default)
	if _, refused := errors.AsType[*fs.PathError](err); refused {
		return nil, fmt.Errorf("%w: %w", errUnwritable, err)
	} else if err != nil {
		return nil, fmt.Errorf("state directory %s is in use by another process: give each instance its own: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, lock.Close())
		}
	}()
	if err := claim(path, t, era); err != nil {
		return nil, err
	}
	d = &Directory{path: path, disk: vfs.Default, lock: lock, cache: pebble.NewCache(cacheSize), rest: restMax}
	if d.began = time.Now(); t.TombstoneRetention > 0 {
		d.rest = min(restMax, t.TombstoneRetention/6*5)
	}
	return d, nil
}

// In is where an instance keeps its stores: for instance.Config. Each instance has a directory of its own.
func In(path string) func(*streams.Topology, string) (instance.Stores, error) {
	return func(t *streams.Topology, era string) (instance.Stores, error) { return Open(path, t, era) }
}

// Close gives the directory up. Its tasks must be closed.
func (d *Directory) Close() error {
	d.cache.Unref()
	return d.lock.Close()
}

// Tasks implements instance.Stores.
func (d *Directory) Tasks() ([]string, error) { return tasksIn(d.path) }

func tasksIn(path string) (names []string, err error) {
	all, err := os.ReadDir(path)
	for _, e := range all {
		if name, ok := strings.CutPrefix(e.Name(), "task-"); ok {
			names = append(names, name)
		}
	}
	return names, err
}

// Task opens the stores of a task, as they were committed last.
func (d *Directory) Task(name string) (state.Backend, error) {
	path := filepath.Join(d.path, "task-"+name)
	db, err := d.open(path)
	if err != nil && damaged(path, err) {
		slog.Warn("task stores are corrupt; restoring from the changelogs", "directory", path, "error", err)
		if err = os.RemoveAll(path); err == nil {
			db, err = d.open(path)
		}
	}
	if err == nil && db.outdated(d.rest, d.began) {
		if err = errors.Join(db.Close(), os.RemoveAll(path)); err == nil {
			db, err = d.open(path)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("opening the stores of task %s in %s: %w", name, path, err)
	}
	return &Task{db: db, recent: state.NewBuffer(db), flushed: time.Now()}, nil
}

func (d *Directory) open(path string) (*database, error) {
	g := &guard{FS: d.disk, spill: vfs.NewMem()}
	o := &pebble.Options{FS: g, Cache: d.cache, MemTableSize: tableSize, L0CompactionThreshold: 2 * layersMax, Logger: quiet{}}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(filterBits) // and so of all levels
	db, err := pebble.Open(path, o)
	if err != nil {
		return nil, cmp.Or(g.err(), err)
	}
	t := &database{db: db, disk: g}
	if err := cmp.Or(g.err(), t.follow()); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return t, nil
}

// quiet has pebble say nothing but what ends the process.
type quiet struct{}

func (quiet) Infof(string, ...any)         {}
func (quiet) Errorf(string, ...any)        {}
func (quiet) Fatalf(text string, a ...any) { panic(fmt.Sprintf(text, a...)) }

// Task is the state.Backend of a task.
type Task struct {
	db      *database
	recent  *state.Buffer // before the database
	flushed time.Time
}

// Open implements state.Backend.
func (t *Task) Open(s state.Spec) (state.Base, int64, error) { return t.recent.Open(s) }

// Offset implements state.Backend.
func (t *Task) Offset(store string) (int64, bool) { return t.recent.Offset(store) }

// Apply implements state.Backend. It does not wait for the disk: what a crash takes is in the changelog. So an error may be that of an earlier commit.
func (t *Task) Apply(all []state.Committed) error {
	if err := cmp.Or(t.Err(), t.recent.Apply(all)); err != nil || t.recent.Size() < waitingMax && time.Since(t.flushed) < waitMax {
		return err
	}
	t.flushed = time.Now()
	return t.recent.Flush()
}

// Err says why the stores take no commit any more. Closed and opened again they have some earlier one.
func (t *Task) Err() error { return t.db.disk.err() }

// Bytes is how much of the disk the stores take. Any goroutine may ask.
func (t *Task) Bytes() int64 { return int64(t.db.db.Metrics().DiskSpaceUsage()) }

// Close implements state.Backend.
func (t *Task) Close() error { return t.recent.Close() }
