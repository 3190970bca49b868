package state

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// TestOnlyWhatWasCommittedRemains: a store says at any time what a map would, and one that is opened again what the map was at the last commit.
func TestOnlyWhatWasCommittedRemains(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { drive(t, NewMemory()) })
}

// flushing is a buffer that is flushed now and then.
type flushing struct {
	*Buffer
	t *rapid.T
}

func (f flushing) Apply(all []Committed) error {
	if err := f.Buffer.Apply(all); err != nil || rapid.IntRange(0, 2).Draw(f.t, "flush") > 0 {
		return err
	}
	return f.Flush()
}

func TestABufferChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { drive(t, flushing{NewBuffer(NewMemory()), t}) })
}

// TestWhatIsBehindABufferIsOfOneCommit: the rows of all stores and their offsets, whenever the process ends.
func TestWhatIsBehindABufferIsOfOneCommit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		behind, specs := NewMemory(), []Spec{{Name: "a"}, {Name: "b"}}
		buffer := flushing{NewBuffer(behind), t}
		var stores []*Store
		for _, spec := range specs {
			s, _ := Open(spec, buffer)
			stores = append(stores, s)
		}
		for n := range int64(10) {
			for _, s := range stores {
				s.Set([]byte("k"), nil, n)
			}
			if err := Commit(buffer, stores, map[string]int64{"a": n, "b": n}); err != nil {
				t.Fatal(err)
			}
			flushed, any := behind.Offset("a")
			if now, _ := buffer.Offset("b"); now != n || (buffer.Size() == 0) != (any && flushed == n) {
				t.Fatalf("after commit %d the offset is %d, behind the buffer %d, and %d bytes wait", n, now, flushed, buffer.Size())
			}
			for _, spec := range specs {
				s, _ := Open(spec, behind)
				if row, ok := s.Get([]byte("k")); ok != any || ok && (row.Timestamp != flushed || s.Latest() != flushed) {
					t.Fatalf("store %s has the row of commit %d (%v), and the offset is that of %d (%v)", spec.Name, row.Timestamp, ok, flushed, any)
				}
			}
		}
	})
}

func drive(t *rapid.T, backend Backend) {
	spec := Spec{Name: "s"}
	open := func() *Store {
		s, err := Open(spec, backend)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s, now, committed := open(), map[string]string{}, map[string]string{}
	key := rapid.StringMatching("[ab]{0,3}")
	t.Repeat(map[string]func(*rapid.T){
		"set": func(t *rapid.T) {
			k, v := key.Draw(t, "key"), rapid.StringN(0, 3, 3).Draw(t, "value")
			s.Set([]byte(k), []byte(v), 1)
			now[k] = v
		},
		"delete": func(t *rapid.T) {
			k := key.Draw(t, "key")
			s.Delete([]byte(k), 1)
			delete(now, k)
		},
		"commit": func(t *rapid.T) {
			if err := Commit(backend, []*Store{s}, map[string]int64{"s": 7}); err != nil {
				t.Fatal(err)
			}
			committed = maps.Clone(now)
		},
		"abort": func(*rapid.T) { s, now = open(), maps.Clone(committed) },
		"": func(t *rapid.T) {
			from, to := key.Draw(t, "from"), key.Draw(t, "to")
			var got, want []string
			for k, r := range s.Scan([]byte(from), []byte(to)) {
				got = append(got, fmt.Sprintf("%s=%s", k, r.Value))
			}
			for _, k := range slices.Sorted(maps.Keys(now)) {
				if row, ok := s.Get([]byte(k)); !ok || string(row.Value) != now[k] {
					t.Fatalf("%s is %q, %v, not %q", k, row.Value, ok, now[k])
				}
				if k >= from && k < to {
					want = append(want, k+"="+now[k])
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("from %q to %q there is %q, not %q", from, to, got, want)
			}
		},
	})
}

func TestWindowsLeaveWithTheirRetention(t *testing.T) {
	backend := NewMemory()
	s, err := Open(Spec{Name: "s", Kind: Window, Retention: 200_000}, backend)
	if err != nil {
		t.Fatal(err)
	}
	for at := int64(0); at <= 1_000_000; at += 50_000 {
		s.SetAt([]byte("k"), At{Time: at}, []byte("v"), at)
		s.SetAt([]byte("kk"), At{Time: at}, []byte("v"), at)
		if err := Commit(backend, []*Store{s}, nil); err != nil {
			t.Fatal(err)
		}
	}
	var seen []int64
	for at := range s.Between([]byte("k"), 0, 2_000_000) {
		seen = append(seen, at.Time)
	}
	if want := []int64{850_000, 900_000, 950_000, 1_000_000}; !slices.Equal(seen, want) {
		t.Errorf("%v are there, not %v", seen, want)
	}
	if n := len(backend.stores["s"].byKey); n > 14 {
		t.Errorf("%d rows are still kept", n)
	}
}

// FuzzRestore gives each kind of store two records of a changelog: one that it takes it would log under the same key, and can commit.
func FuzzRestore(f *testing.F) {
	f.Add([]byte("key, and sixteen more"), []byte("v"), int64(5), int64(3))
	f.Add([]byte{}, []byte{}, int64(-1), int64(math.MaxInt64))
	f.Add(bytes.Repeat([]byte{0xff}, 16), []byte{}, int64(math.MaxInt64), int64(math.MinInt64))
	fuzztest.Run(f, func(t *testing.T, key, value []byte, first, second int64) {
		for _, kind := range []Kind{KeyValue, Window, Session, Versioned} {
			b := NewMemory()
			s, _ := Open(Spec{Name: "s", Kind: kind, Retention: 150_000}, b)
			if s.Restore(key, nil, first) != nil || s.Restore(key, value, second) != nil {
				continue
			}
			for c := range s.Changes() {
				if !bytes.Equal(c.Key, key) || !bytes.Equal(c.Value, value) {
					t.Errorf("kind %d makes %q: %q of it", kind, c.Key, c.Value)
				}
			}
			if err := Commit(b, []*Store{s}, nil); err != nil {
				t.Error(err)
			}
		}
	})
}
