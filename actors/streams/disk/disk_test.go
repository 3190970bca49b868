package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

func topology(t *testing.T, name, store string) *streams.Topology {
	t.Helper()
	b := streams.NewBuilder(name)
	streams.TableFrom(b, streams.Topic[string, string]{Name: "in"}, store)
	top, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return top
}

func open(t *testing.T, path string, top *streams.Topology, era string) *Directory {
	t.Helper()
	d, err := Open(path, top, era)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestADirectoryIsMemoryThatLasts: whatever is done to a store, also closing and opening its directory, it says what one in memory does.
func TestADirectoryIsMemoryThatLasts(t *testing.T) {
	path, top := t.TempDir(), topology(t, "app", "s")
	directory, n := open(t, path, top, "1"), 0
	defer func() { _ = directory.Close() }()
	stored, err := directory.Task("0_0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stored.Close() }()
	rapid.Check(t, func(t *rapid.T) {
		n++ // each check has stores of its own, and all the same database
		name := fmt.Sprint("s", n)
		specs, memory := []state.Spec{{Name: name}, {Name: name + "w", Kind: state.Window, Retention: 150_000}}, state.NewMemory()
		var both [2][]*state.Store
		begin := func() {
			for i, b := range []state.Backend{stored, memory} {
				both[i] = nil
				for _, spec := range specs {
					s, err := state.Open(spec, b)
					if err != nil {
						t.Fatal(err)
					}
					both[i] = append(both[i], s)
				}
			}
		}
		begin()
		key := rapid.StringMatching("[ab]{0,2}")
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				k, v, at := []byte(key.Draw(t, "key")), []byte(key.Draw(t, "value")), rapid.Int64Range(0, 500_000).Draw(t, "time")
				for _, s := range both {
					s[0].Set(k, v, at)
					s[1].SetAt(k, state.At{Time: at}, v, at)
				}
			},
			"delete": func(t *rapid.T) {
				k := []byte(key.Draw(t, "key"))
				for _, s := range both {
					s[0].Delete(k, 0)
				}
			},
			"commit": func(t *rapid.T) {
				for i, b := range []state.Backend{stored, memory} {
					if err := state.Commit(b, both[i], map[string]int64{name: 5}); err != nil {
						t.Fatal(err)
					}
				}
			},
			"reopen": func(t *rapid.T) {
				if rapid.IntRange(0, 5).Draw(t, "now") > 0 {
					return // it takes long
				}
				if err := stored.Close(); err != nil {
					t.Fatal(err)
				}
				if stored, err = directory.Task("0_0"); err != nil {
					t.Fatal(err)
				}
				begin()
			},
			"": func(t *rapid.T) {
				if a, b := contents(both[0]), contents(both[1]); !slices.Equal(a, b) {
					t.Fatalf("the disk has  %q\nthe memory has %q", a, b)
				}
				a, okA := stored.Offset(name)
				b, okB := memory.Offset(name)
				if a != b && okB || okA != okB {
					t.Fatalf("the offset is %d (%v) on the disk, %d (%v) in memory", a, okA, b, okB)
				}
			},
		})
	})
}

func contents(stores []*state.Store) (out []string) {
	for k, r := range stores[0].Scan(nil, nil) {
		out = append(out, fmt.Sprintf("%s=%s@%d", k, r.Value, r.Timestamp))
	}
	for _, key := range []string{"", "a", "ab"} {
		for at, r := range stores[1].Between([]byte(key), 0, 1_000_000) {
			out = append(out, fmt.Sprintf("%s[%d]=%s", key, at.Time, r.Value))
		}
	}
	return append(out, fmt.Sprint(stores[0].Latest(), stores[1].Latest()))
}

func TestADirectoryKnowsWhoseItIs(t *testing.T) {
	path := t.TempDir()
	d := open(t, path, topology(t, "app", "s"), "1")
	if _, err := Open(path, topology(t, "app", "s"), "1"); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("a directory in use is %v", err)
	}
	unwritable := t.TempDir()
	if err := os.Mkdir(filepath.Join(unwritable, "LOCK"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(unwritable, topology(t, "app", "s"), "1"); !errors.Is(err, errUnwritable) {
		t.Errorf("a directory in which no lock can be made is %v", err)
	}
	task, err := d.Task("0_0")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Task("0_0"); err == nil {
		t.Error("stores that are open are opened again")
	}
	s, _ := state.Open(state.Spec{Name: "s"}, task)
	s.Set([]byte("k"), []byte("v"), 1)
	if err := state.Commit(task, []*state.Store{s}, nil); err != nil {
		t.Fatal(err)
	}
	end := func() {
		if err := task.Close(); err != nil {
			t.Error(err)
		}
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}
	end()
	if _, err := Open(path, topology(t, "other", "s"), "1"); err == nil || !strings.Contains(err.Error(), `belongs to application "app"`) {
		t.Errorf("a directory of another application is %v", err)
	}
	for _, c := range []struct {
		store, era string
		has        bool
	}{{"s", "1", true}, {"s", "2", false}, {"changed", "2", false}} {
		d = open(t, path, topology(t, "app", c.store), c.era)
		if task, err = d.Task("0_0"); err != nil {
			t.Fatal(err)
		}
		if _, has := task.Offset("s"); has != c.has {
			t.Errorf("with store %s in era %s the directory has what was there: %v", c.store, c.era, has)
		}
		s, _ = state.Open(state.Spec{Name: "s"}, task)
		if err := state.Commit(task, []*state.Store{s}, nil); err != nil {
			t.Fatal(err)
		}
		end()
	}
}

// TestACutFileCostsWholeCommitsFromTheEndOnly: whichever file of a directory is cut or gone, the stores open, and have exactly the rows that their offset stands for.
func TestACutFileCostsWholeCommitsFromTheEndOnly(t *testing.T) {
	whole, top, spec, n := t.TempDir(), topology(t, "app", "s"), state.Spec{Name: "s"}, int64(0)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	use := func(path string, do func(*Task, *state.Store)) {
		t.Helper()
		d := open(t, path, top, "1")
		task, err := d.Task("0_0")
		must(err)
		s, err := state.Open(spec, task)
		must(err)
		do(task.(*Task), s)
		must(errors.Join(task.Close(), d.Close()))
	}
	use(whole, func(task *Task, s *state.Store) {
		for n < 35 {
			n++
			s.Set(fmt.Append(nil, n), []byte("a value"), n)
			must(state.Commit(task, []*state.Store{s}, map[string]int64{"s": n}))
			if must(task.recent.Flush()); n%10 == 0 {
				must(task.db.db.Flush())
			}
		}
	})
	files, err := filepath.Glob(filepath.Join(whole, "task-0_0", "*"))
	must(err)
	for _, file := range append(files, filepath.Join(whole, markFile)) {
		info, err := os.Stat(file)
		must(err)
		for _, size := range slices.Compact([]int64{-1, 0, info.Size() / 2, info.Size() * 3 / 4, max(0, info.Size()-1)}) {
			path := t.TempDir()
			must(os.CopyFS(path, os.DirFS(whole)))
			if cut := path + strings.TrimPrefix(file, whole); size < 0 {
				must(os.Remove(cut))
			} else {
				must(os.Truncate(cut, size))
			}
			t.Logf("%s has %d of %d bytes", filepath.Base(file), size, info.Size())
			use(path, func(task *Task, s *state.Store) {
				offset, _ := task.Offset("s")
				rows := int64(0)
				for range s.Scan(nil, nil) {
					rows++
				}
				if rows != max(offset, 0) {
					t.Errorf("the store has %d rows, and says that it is at offset %d", rows, offset)
				}
			})
		}
	}
}

// TestCommitsWaitInMemoryUpToABound, of bytes and of time.
func TestCommitsWaitInMemoryUpToABound(t *testing.T) {
	d := open(t, t.TempDir(), topology(t, "app", "s"), "1")
	defer func() { _ = d.Close() }()
	backend, err := d.Task("0_0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = backend.Close() }()
	task := backend.(*Task)
	s, _ := state.Open(state.Spec{Name: "s"}, task)
	for _, c := range []struct {
		size  int
		after time.Duration
		waits bool
	}{{1, 0, true}, {waitingMax, 0, false}, {1, 0, true}, {1, waitMax, false}} {
		s.Set([]byte("k"), make([]byte, c.size), 1)
		task.flushed = time.Now().Add(-c.after)
		if err := state.Commit(task, []*state.Store{s}, nil); err != nil {
			t.Fatal(err)
		}
		if row, _ := s.Get([]byte("k")); len(row.Value) != c.size || task.recent.Size() > 0 != c.waits {
			t.Errorf("of %d bytes after %v %d are there, and %d wait", c.size, c.after, len(row.Value), task.recent.Size())
		}
	}
}

// TestStoresThatMayHaveMissedDeletionsBeginAnew: those that were not in use for long, or by a clock that was far ahead.
func TestStoresThatMayHaveMissedDeletionsBeginAnew(t *testing.T) {
	d := open(t, t.TempDir(), topology(t, "app", "s"), "1")
	defer func() { _ = d.Close() }()
	for ago, want := range map[time.Duration]int64{time.Hour: someCommits, -time.Hour: someCommits, restMax + time.Hour: 0, -restMax - time.Hour: 0} {
		d.path = t.TempDir()
		if _, err := commitSome(t, d); err != nil {
			t.Fatal(err)
		}
		task, err := d.Task("0_0")
		if err != nil {
			t.Fatal(err)
		}
		used := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(-ago).Unix()))
		if err := errors.Join(task.(*Task).db.db.Set(lastUse, used, nil), task.Close()); err != nil {
			t.Fatal(err)
		}
		if found, err := commitSome(t, d); found != want || err != nil {
			t.Errorf("stores that were in use %v ago have %d rows, not %d (%v)", ago, found, want, err)
		}
	}
}

// TestADirectoryIsOfOneProcess: this test runs again in another one.
func TestADirectoryIsOfOneProcess(t *testing.T) {
	const taken = "DISK_TEST_TAKEN"
	if path := os.Getenv(taken); path != "" {
		_, err := Open(path, topology(t, "app", "s"), "1")
		fmt.Println(err)
		return
	}
	d := open(t, t.TempDir(), topology(t, "app", "s"), "1")
	defer func() { _ = d.Close() }()
	other := exec.Command(os.Args[0], "-test.run", t.Name())
	other.Env = append(os.Environ(), taken+"="+d.path)
	if out, err := other.CombinedOutput(); err != nil || !strings.Contains(string(out), "is in use by another process") {
		t.Errorf("the other process says %s (%v)", out, err)
	}
}

// commitOne commits a row of a window to task 0_0, and gives the directory up.
func commitOne(t *testing.T, d *Directory, spec state.Spec, at state.At) {
	t.Helper()
	task, err := d.Task("0_0")
	if err != nil {
		t.Fatal(err)
	}
	s, _ := state.Open(spec, task)
	s.SetAt([]byte("k"), at, []byte("v"), at.Time)
	if err := errors.Join(state.Commit(task, []*state.Store{s}, nil), task.Close(), d.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestStoresOfAnotherEraGoWhateverTheirDirectoryIsCalled(t *testing.T) {
	path, top := filepath.Join(t.TempDir(), "state[1]"), topology(t, "app", "s")
	commitOne(t, open(t, path, top, "1"), state.Spec{Name: "s"}, state.At{})
	d := open(t, path, top, "2")
	defer d.Close()
	if names, err := d.Tasks(); len(names) > 0 || err != nil {
		t.Errorf("it has %v (%v)", names, err)
	}
}

// TestAnotherGraceLosesNoWindow: the retention decides in which segment a row is looked for.
func TestAnotherGraceLosesNoWindow(t *testing.T) {
	with := func(grace time.Duration) (*streams.Topology, state.Spec) {
		b := streams.NewBuilder("app")
		streams.Count(streams.In(streams.GroupByKey(streams.From(b, streams.Topic[string, string]{Name: "in"})), streams.Tumbling(time.Hour).Grace(grace)), "s")
		top, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		return top, top.Parts[0].Stores[0]
	}
	path, at := t.TempDir(), state.At{Time: 1000 * time.Hour.Milliseconds()}
	top, spec := with(time.Hour)
	commitOne(t, open(t, path, top, "1"), spec, at)
	top, spec = with(48 * time.Hour)
	d := open(t, path, top, "1")
	defer d.Close()
	task, err := d.Task("0_0")
	if err != nil {
		t.Fatal(err)
	}
	defer task.Close()
	s, _ := state.Open(spec, task)
	_, has := s.GetAt([]byte("k"), at)
	if _, restored := task.Offset("s"); restored && !has {
		t.Error("the store says that it has its changelog, and does not find the row")
	}
}
