package osenv

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
)

// Linux tells of a failed write-back by one syncfs, whichever file it was of. The next one finds nothing to write, and would call that durable.
func TestNoSyncAllSucceedsAfterOneHasFailed(t *testing.T) {
	f, dir := open(t)
	broken, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	broken.Close()
	r := f.(*rooted)
	r.dir, broken = broken, r.dir
	if err := f.SyncAll(); err == nil || errors.Is(err, env.ErrUnsupported) {
		t.Errorf("the one that fails: %v", err)
	}
	r.dir = broken
	if err := f.SyncAll(); !errors.Is(err, env.ErrUnsupported) {
		t.Errorf("the next one: %v", err)
	}
}

// A JVM locks by fcntl, of which flock knows nothing on Linux.
func TestLockHeedsThatOfAJVM(t *testing.T) {
	f, dir := open(t)
	write(t, f, ".lock", "")
	kafka, err := os.OpenFile(filepath.Join(dir, ".lock"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.FcntlFlock(kafka.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Lock(".lock"); !errors.Is(err, env.ErrLocked) {
		t.Errorf("lock beside a JVM's: %v", err)
	}
	if err := kafka.Close(); err != nil {
		t.Fatal(err)
	}
	held, err := f.Lock(".lock")
	if err != nil {
		t.Fatalf("lock after the JVM's: %v", err)
	}
	held.Close()
}
