package disk

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// TestAFullDiskIsAnErrorAndCostsWholeCommitsFromTheEndOnly, whichever write is the first to find it so: of the log, a table, a merge or the manifest, or while the stores are opened.
func TestAFullDiskIsAnErrorAndCostsWholeCommitsFromTheEndOnly(t *testing.T) {
	d := open(t, t.TempDir(), topology(t, "app", "s"), "1")
	defer func() { _ = d.Close() }()
	for writes := int64(0); ; writes++ {
		var room atomic.Int64 // for so many writes
		room.Store(1 << 62)
		d.disk = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			frees := op.Kind == errorfs.OpRemove || op.Kind == errorfs.OpRemoveAll || op.Kind == errorfs.OpFileClose
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && !frees && op.Kind != errorfs.OpLock && op.Kind != errorfs.OpMkdirAll && room.Add(-1) < 0 {
				return syscall.ENOSPC
			}
			return nil
		}))
		if _, err := commitSome(t, d); err != nil {
			t.Fatal(err)
		}
		room.Store(writes)
		before, err := commitSome(t, d)
		if err == nil && room.Load() >= 0 {
			t.Logf("the disk was full at each of %d writes", writes)
			return
		}
		if err != nil && (!errors.Is(err, errUnwritable) || !errors.Is(err, syscall.ENOSPC)) {
			t.Fatalf("after %d writes a full disk is %v", writes, err)
		}
		if _, err := commitSome(t, d); !errors.Is(err, errUnwritable) {
			t.Fatalf("after %d writes, stores on a disk that is still full open with %v", writes, err)
		}
		room.Store(1 << 62)
		if found, err2 := commitSome(t, d); err2 != nil || found < someCommits || err == nil && found != before+someCommits {
			t.Fatalf("after %d writes (%v) the stores are at offset %d when there is room again: %v", writes, err, found, err2)
		}
	}
}

const someCommits = 3

// commitSome opens stores, which must have a row for each offset, and adds to them: in the log, in tables, and merged. It returns the offset that they had.
func commitSome(t *testing.T, d *Directory) (found int64, err error) {
	t.Helper()
	backend, err := d.Task("0_0")
	if err != nil {
		return 0, err
	}
	task := backend.(*Task)
	defer func() { err = errors.Join(err, task.Close()) }()
	s, _ := state.Open(state.Spec{Name: "s"}, task)
	for range s.Scan(nil, nil) {
		found++
	}
	if offset, _ := task.Offset("s"); found != max(offset, 0) {
		t.Fatalf("the store has %d rows, and says that it is at offset %d", found, offset)
	}
	for n := found + 1; n <= found+someCommits; n++ {
		s.Set(fmt.Append(nil, n), []byte("a value"), n)
		was := task.Err()
		if err := state.Commit(task, []*state.Store{s}, map[string]int64{"s": n}); err != nil {
			return found, err
		} else if was != nil {
			t.Fatalf("a commit is taken after %v", was)
		}
		if _ = task.recent.Flush(); n == found+1 {
			_ = task.db.db.Compact(t.Context(), []byte{0}, []byte{3}, false) // what is wrong the next commit says, or Close
		}
		if _, ok := s.Get(fmt.Append(nil, n)); !ok {
			t.Fatalf("row %d is gone", n)
		}
	}
	return found, nil
}
