// Package disk keeps the stores of tasks in a directory, so that an instance that starts again goes on within seconds, and reads of the changelogs what is new.
//
// A Directory belongs to one application and one topology, which stand in its file "application", and to one process at a time. Whoever comes with another
// topology, or after the changelogs were made anew (another era), finds it empty: the changelogs have everything.
//
// Each task has a database of its own (pebble), in which a commit is one batch: rows, and the offset of the changelog that they stand for. So a crash, of the
// machine too, loses whole commits at most, and never the connection between rows and offset.
//
// Keys:
//
//	row                   0x01, name of the store, 0x00, key      timestamp (8 bytes), value
//	position of a store   0x00, name of the store                 latest timestamp (8 bytes), offset (8 bytes)
//	last use              0x00                                    seconds since 1970 (8 bytes)
//	link of a commit      0x02, its number (8 bytes)              nothing
//
// A database that has lost a file, or a part of one, begins anew, unless that has only taken its last commits. A disk that is full or fails ends the process, by a panic of pebble.
//
// A database that was not in use for longer than changelogs remember what was deleted begins anew.
package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

const (
	// cacheSize is the memory that all databases of a directory share for what they read, in bytes.
	cacheSize = 64 << 20
	// tableSize is how much of a database is in memory before it is written to a file, in bytes.
	tableSize = 8 << 20
	// restMax is for how long a database may not be in use: deletions are in a compacted topic for a day (delete.retention.ms).
	restMax = 20 * time.Hour
	// markFile says whose a directory is.
	markFile = "application"
)

// Directory has the stores of an application.
type Directory struct {
	path  string
	lock  *pebble.Lock
	cache *pebble.Cache
}

// Open takes a directory for an application, and makes it if it is not there. It fails if another process has it, or another application.
func Open(path string, t *streams.Topology, era string) (d *Directory, err error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	lock, err := pebble.LockDirectory(path, vfs.Default)
	if err != nil {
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
	return &Directory{path: path, lock: lock, cache: pebble.NewCache(cacheSize)}, nil
}

// claim makes sure that what is in a directory is of this topology and era.
func claim(path string, t *streams.Topology, era string) error {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(t.String()))
	mark := fmt.Sprintf("%s\n%016x %s\n", t.Name, sum.Sum64(), era)
	file := filepath.Join(path, markFile)
	has, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || string(has) == mark {
		return err
	}
	if name, _, _ := strings.Cut(string(has), "\n"); name != t.Name && !strings.HasPrefix(mark, string(has)) { // else it is ours, or cut, or gone
		return fmt.Errorf("state directory %s belongs to application %q, not to %q: give each its own", path, name, t.Name)
	}
	tasks, err := filepath.Glob(filepath.Join(path, "task-*"))
	for _, task := range tasks {
		err = errors.Join(err, os.RemoveAll(task))
	}
	if err != nil {
		return fmt.Errorf("removing the stores of another topology: %w", err)
	}
	return os.WriteFile(file, []byte(mark), 0o600)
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
func (d *Directory) Tasks() (names []string, err error) {
	all, err := os.ReadDir(d.path)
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
	t, err := d.open(path)
	if err != nil && damaged(path, err) {
		slog.Warn("the stores of a task are damaged, and are restored from the changelogs", "directory", path, "err", err)
		if err = os.RemoveAll(path); err == nil {
			t, err = d.open(path)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("opening the stores of task %s in %s: %w", name, path, err)
	}
	if used := t.number(lastUse, 0); used != state.None && time.Since(time.Unix(used, 0)) > restMax {
		if err := errors.Join(t.db.Close(), os.RemoveAll(path)); err != nil {
			return nil, err
		}
		return d.open(path)
	}
	return t, nil
}

func (d *Directory) open(path string) (*Task, error) {
	db, err := pebble.Open(path, &pebble.Options{Cache: d.cache, MemTableSize: tableSize, Logger: quiet{}})
	if err != nil {
		return nil, err
	}
	t := &Task{db: db}
	if err := t.follow(); err != nil {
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
	db      *pebble.DB
	commits uint64 // so far
}

var lastUse = []byte{0}

func positionKey(store string) []byte { return append([]byte{0}, store...) }
func rowKey(store string) []byte      { return append(append([]byte{1}, store...), 0) }

// number reads the nth number under a key, state.None if there is none.
func (t *Task) number(key []byte, n int) int64 {
	v, ok := t.get(key)
	if !ok {
		return state.None
	}
	return int64(binary.BigEndian.Uint64(v[8*n:]))
}

func (t *Task) get(key []byte) ([]byte, bool) {
	v, closer, err := t.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false
	}
	if err != nil {
		panic(fmt.Errorf("reading a store: %w", err))
	}
	out := append([]byte{}, v...)
	_ = closer.Close()
	return out, true
}

// Open implements state.Backend.
func (t *Task) Open(s state.Spec) (state.Base, int64, error) {
	return &rows{t, rowKey(s.Name)}, t.number(positionKey(s.Name), 0), nil
}

// Offset implements state.Backend.
func (t *Task) Offset(store string) (int64, bool) {
	o := t.number(positionKey(store), 1)
	return o, o != state.None
}

// Apply implements state.Backend. It does not wait for the disk: what a crash of the machine takes is in the changelog.
func (t *Task) Apply(all []state.Committed) error {
	b := t.db.NewBatch()
	number := binary.BigEndian.AppendUint64
	err := b.Set(lastUse, number(nil, uint64(time.Now().Unix())), nil)
	err = errors.Join(err, t.link(b))
	for _, c := range all {
		prefix := rowKey(c.Name)
		if c.Expired != nil {
			err = errors.Join(err, b.DeleteRange(prefix, append(prefix[:len(prefix):len(prefix)], c.Expired...), nil))
		}
		err = errors.Join(err, b.Set(positionKey(c.Name), number(number(nil, uint64(c.Latest)), uint64(c.Offset)), nil))
		for key, r := range c.Changes() {
			k := append(prefix[:len(prefix):len(prefix)], key...)
			if r.Value == nil {
				err = errors.Join(err, b.Delete(k, nil))
			} else {
				err = errors.Join(err, b.Set(k, append(number(make([]byte, 0, 8+len(r.Value)), uint64(r.Timestamp)), r.Value...), nil))
			}
		}
	}
	return errors.Join(err, b.Commit(pebble.NoSync))
}

// Bytes is how much of the disk the stores take. Any goroutine may ask.
func (t *Task) Bytes() int64 { return int64(t.db.Metrics().DiskSpaceUsage()) }

// Close implements state.Backend.
func (t *Task) Close() error { return t.db.Close() }

// rows are those of a store.
type rows struct {
	*Task
	prefix []byte
}

func row(v []byte) state.Row {
	return state.Row{Timestamp: int64(binary.BigEndian.Uint64(v)), Value: v[8:]}
}

// Get implements state.Base.
func (r *rows) Get(key []byte) (state.Row, bool) {
	v, ok := r.get(append(r.prefix[:len(r.prefix):len(r.prefix)], key...))
	if !ok {
		return state.Row{}, false
	}
	return row(v), true
}

// Scan implements state.Base.
func (r *rows) Scan(from, to []byte, show func([]byte, state.Row) bool) bool {
	n := len(r.prefix)
	end := append(r.prefix[:n-1:n-1], 1) // what follows all keys of the store
	if to != nil {
		end = append(r.prefix[:n:n], to...)
	}
	it, err := r.db.NewIter(&pebble.IterOptions{LowerBound: append(r.prefix[:n:n], from...), UpperBound: end})
	if err != nil {
		panic(fmt.Errorf("reading a store: %w", err))
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		if !show(it.Key()[n:], row(it.Value())) {
			return false
		}
	}
	if err := it.Error(); err != nil {
		panic(fmt.Errorf("reading a store: %w", err))
	}
	return true
}
