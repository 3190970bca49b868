package objectstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openDirectory(t *testing.T, dir string) storetest.Blocking {
	store, err := Open(Config{URL: "file://" + dir})
	must(t, err)
	t.Cleanup(store.Close)
	return storetest.Blocking{Store: store}
}

func TestDirectoryConforms(t *testing.T) {
	storetest.Run(t, storetest.Deviations{}, func(t *testing.T) env.ObjectStore {
		return openDirectory(t, filepath.Join(t.TempDir(), "new", "root")).Store
	})
}

func TestKeysStayInsideTheRoot(t *testing.T) {
	outside, dir := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(outside, "file"), nil, 0o600))
	must(t, os.Symlink(outside, filepath.Join(dir, "link")))
	s := openDirectory(t, dir)
	relative := "../" + filepath.Base(outside)
	for _, prefix := range []string{relative, outside, "a/../" + relative, "link", "a/", ".", temporaryDir} {
		_, read := s.Read(prefix+"/file", 1)
		keys, _ := s.Keys(prefix+"/", "", 10)
		if s.Create(prefix+"/new", nil) == nil || s.Delete(prefix+"/file") == nil || read == nil || keys != nil {
			t.Errorf("a key below %q was accepted", prefix)
		}
	}
	if entries, err := os.ReadDir(outside); err != nil || len(entries) != 1 {
		t.Errorf("outside the root: %v, %v", entries, err)
	}
}

func TestTemporaryFilesAreHiddenAndStaleOnesRemoved(t *testing.T) {
	dir := t.TempDir()
	temporary := filepath.Join(dir, temporaryDir)
	must(t, os.Mkdir(temporary, 0o700))
	for name, age := range map[string]time.Duration{"fresh": 0, "stale": 2 * temporaryAgeMax} {
		must(t, os.WriteFile(filepath.Join(temporary, name), nil, 0o600))
		must(t, os.Chtimes(filepath.Join(temporary, name), time.Time{}, time.Now().Add(-age)))
	}
	s := openDirectory(t, dir)
	must(t, s.Create("key", nil))
	if keys, err := s.Keys("", "", 10); err != nil || !slices.Equal(keys, []string{"key"}) {
		t.Errorf("listed %q, %v", keys, err)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) != 1 || left[0].Name() != "fresh" {
		t.Errorf("temporary files: %v, %v", left, err)
	}
}

func TestRemovingEmptyDirectoriesDoesNotBreakCreates(t *testing.T) {
	dir := t.TempDir()
	var writers sync.WaitGroup
	for i := range 4 {
		s, key := openDirectory(t, dir), fmt.Sprint("a/b/c/", i) // separate stores share nothing, like processes
		writers.Go(func() {
			for range 50 {
				err := s.Create(key, nil)
				keys, listed := s.Keys("", "", 10)
				if err = errors.Join(err, listed, s.Delete(key)); err != nil || !slices.Contains(keys, key) {
					t.Errorf("%s: listed %q, %v", key, keys, err)
				}
			}
		})
	}
	writers.Wait()
	if _, err := os.Stat(filepath.Join(dir, "a")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("empty directories remain: %v", err)
	}
}

func TestADirectoryIsNotAnObject(t *testing.T) {
	s := openDirectory(t, t.TempDir())
	must(t, s.Create("a/b", nil))
	for _, key := range []string{"a", "a/b/c"} {
		if err := s.Create(key, nil); err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("creating %s: %v", key, err)
		}
		if _, err := s.Read(key, 1<<20); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("reading %s: %v", key, err)
		}
		must(t, s.Delete(key))
	}
	_, err := s.Read("a/b", 0)
	must(t, err)
}
