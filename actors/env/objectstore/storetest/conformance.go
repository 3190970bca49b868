// Package storetest is the conformance test of env.ObjectStore, and a blocking wrapper for other tests.
package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
)

// Deviations describes a server that cannot pass all of Run.
type Deviations struct {
	// ListsDirectories skips the listings in which a slash must be treated like any other byte.
	ListsDirectories bool
	// SlowRaces has only three writers race once, for a server that makes each loser wait for seconds.
	SlowRaces bool
}

// Run tests a store against the documentation of env.ObjectStore. open returns an empty store for each subtest.
func Run(t *testing.T, known Deviations, open func(t *testing.T) env.ObjectStore) {
	rounds, writers := 10, 8
	if known.SlowRaces {
		rounds, writers = 1, 3
	}
	for _, test := range []struct {
		name string
		run  func(*testing.T, Blocking)
	}{
		{"CreateNeverOverwrites", createNeverOverwrites},
		{"RacingCreatesHaveOneWinner", func(t *testing.T, s Blocking) { raceCreates(t, s, rounds, writers) }},
		{"ReadsAreExact", readsAreExact},
		{"ListFiltersInKeyOrder", listFiltersInKeyOrder},
		{"ListTreatsSlashesAsBytes", func(t *testing.T, s Blocking) {
			if !known.ListsDirectories {
				listTreatsSlashesAsBytes(t, s)
			} else {
				t.Skip("this server lists directory by directory")
			}
		}},
		{"ListAndDeleteSpanPages", listAndDeleteSpanPages},
		{"DeleteFreesKeys", deleteFreesKeys},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, Blocking{open(t)}) })
	}
}

func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

func expectObject(t *testing.T, s Blocking, key string, want []byte) {
	t.Helper()
	if data, err := s.Read(key, int64(len(want))); err != nil || !bytes.Equal(data, want) {
		t.Fatalf("%s has other content: %d bytes, want %d; error %v", key, len(data), len(want), err)
	}
}

func expectKeys(t *testing.T, s Blocking, prefix, after string, limit int, want ...string) {
	t.Helper()
	if keys, err := s.Keys(prefix, after, limit); err != nil || !slices.Equal(keys, want) {
		t.Errorf("List(%q, %q, %d) = %q, %v; want %q", prefix, after, limit, keys, err, want)
	}
}

func createNeverOverwrites(t *testing.T, s Blocking) {
	var keys []string
	for i, size := range []int{0, 1, 10 << 20} {
		key, data := fmt.Sprintf("a/%d +%%41=ü&?", i), bytes.Repeat([]byte{'x'}, size)
		expect(t, s.Create(key, data), nil)
		expect(t, s.Create(key, bytes.Repeat([]byte{'y'}, size+1)), fs.ErrExist)
		expectObject(t, s, key, data)
		keys = append(keys, key)
	}
	expectKeys(t, s, "", "", 10, keys...)
}

func raceCreates(t *testing.T, s Blocking, rounds, racers int) {
	for round := range rounds {
		key, errs := fmt.Sprintf("race/%d/key", round), make([]error, racers)
		content := func(writer int) []byte { return bytes.Repeat([]byte{byte(writer)}, 1+round*10_000) }
		var writers sync.WaitGroup
		for i := range errs {
			writers.Go(func() { errs[i] = s.Create(key, content(i)) })
		}
		writers.Wait()
		winner := slices.Index(errs, nil)
		for i, err := range errs {
			if i != winner {
				expect(t, err, fs.ErrExist)
			}
		}
		expectObject(t, s, key, content(winner))
	}
}

func readsAreExact(t *testing.T, s Blocking) {
	_, err := s.Read("dir/digits", 10)
	expect(t, err, fs.ErrNotExist)
	for key, content := range map[string]string{"dir/digits": "0123456789", "dir/empty": ""} {
		expect(t, s.Create(key, []byte(content)), nil)
		for _, offset := range []int{0, 3, 9, 10, 11} {
			for _, length := range []int{0, 1, 7, 10, 11} {
				into := make([]byte, length)
				err := s.ReadAt(key, int64(offset), into)
				if short := offset+length > len(content); short && !errors.Is(err, io.ErrUnexpectedEOF) ||
					!short && (err != nil || string(into) != content[offset:offset+length]) {
					t.Errorf("%d bytes at %d of %s: %q, %v", length, offset, key, into, err)
				}
			}
		}
	}
	if data, err := s.Read("dir/digits", 9); err == nil || data != nil {
		t.Errorf("a read above the limit returned %q, %v", data, err)
	}
	for _, key := range []string{"missing", "dir/missing", "dir/digits/below"} {
		_, err = s.Read(key, 10)
		expect(t, err, fs.ErrNotExist)
		expect(t, s.ReadAt(key, 0, make([]byte, 1)), fs.ErrNotExist)
	}
}

func listFiltersInKeyOrder(t *testing.T, s Blocking) {
	expectKeys(t, s, "", "", 10)
	checkListings(t, s, []string{"B", "a/1", "a/2/x", "a/2/y", "a/3", "ab/1", "b", "c/d/e/f"},
		[]string{"", "a/", "a/2/", "b", "b/", "c/d/", "z"}, []string{"", "a/", "a/2/xx", "z"})
	objects, err := s.List("a/2/x", "", 1)
	if err != nil || len(objects) != 1 || objects[0].Size != 5 || objects[0].Modified.IsZero() {
		t.Errorf("listed %v, %v", objects, err)
	}
}

// listTreatsSlashesAsBytes uses a directory's name as prefix, as after, and followed by bytes around the slash.
func listTreatsSlashesAsBytes(t *testing.T, s Blocking) {
	checkListings(t, s, []string{"a-1/x", "a.b", "a/2/x", "a/x", "a0", "ab/1"},
		[]string{"", "a", "a/2"}, []string{"", "a", "a/2"})
}

// checkListings creates keys, which are sorted, and compares listings with a filter of them.
func checkListings(t *testing.T, s Blocking, keys, prefixes, afters []string) {
	for _, key := range slices.Backward(keys) {
		expect(t, s.Create(key, []byte(key)), nil)
	}
	for _, prefix := range prefixes {
		for _, after := range slices.Concat(afters, keys) {
			want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
				return !strings.HasPrefix(key, prefix) || key <= after
			})
			for _, limit := range []int{0, 2, 100} {
				expectKeys(t, s, prefix, after, limit, want[:min(limit, len(want))]...)
			}
		}
	}
}

func listAndDeleteSpanPages(t *testing.T, s Blocking) {
	keys := make([]string, 1010)
	for i := range keys {
		keys[i] = fmt.Sprintf("many/%04d", i)
	}
	var writers sync.WaitGroup
	for share := range slices.Chunk(keys, 64) {
		writers.Go(func() {
			for _, key := range share {
				if err := s.Create(key, nil); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	expectKeys(t, s, "many/", "", 2000, keys...)
	expectKeys(t, s, "many/", keys[2], 1003, keys[3:1006]...)
	expect(t, s.Delete(keys[1:]...), nil)
	expectKeys(t, s, "", "", 10, keys[0])
}

func deleteFreesKeys(t *testing.T, s Blocking) {
	expect(t, s.Delete(), nil)
	expect(t, s.Delete("never/written"), nil)
	for _, key := range []string{"a/b/1", "a/b/2", "c/d/<&>"} {
		expect(t, s.Create(key, []byte("old")), nil)
	}
	expect(t, s.Delete("a/b/1", "missing", "c/d/<&>"), nil)
	expectKeys(t, s, "", "", 10, "a/b/2")
	_, err := s.Read("a/b/1", 10)
	expect(t, err, fs.ErrNotExist)
	expect(t, s.Create("c/d/<&>", []byte("new")), nil)
	expectObject(t, s, "c/d/<&>", []byte("new"))
}
