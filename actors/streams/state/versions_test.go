package state

import (
	"fmt"
	"slices"
	"testing"
)

func versioned(t *testing.T, b Backend) *Store {
	t.Helper()
	s, err := Open(Spec{Name: "s", Kind: Versioned, Retention: 1000}, b)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestTheChangelogOfAKeyEndsWithItsNewestVersion, which is what compaction leaves of it.
func TestTheChangelogOfAKeyEndsWithItsNewestVersion(t *testing.T) {
	s := versioned(t, NewMemory())
	s.PutVersion([]byte("k"), []byte("b"), 20)
	s.PutVersion([]byte("k"), []byte("a"), 10)
	s.PutVersion([]byte("k"), nil, 40)
	s.PutVersion([]byte("k"), []byte("c"), 30)
	var got []string
	for c := range s.Changes() {
		if c.Value == nil {
			c.Value = []byte("-")
		}
		got = append(got, fmt.Sprintf("%s=%s@%d", c.Key, c.Value, c.Timestamp))
	}
	if want := []string{"k=b@20", "k=a@10", "k=b@20", "k=-@40", "k=c@30", "k=-@40"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHistoryGoesAndTheNewestVersionStays(t *testing.T) {
	b := NewMemory()
	s := versioned(t, b)
	for _, key := range []string{"stays", "goes"} {
		s.PutVersion([]byte(key), []byte("a"), 10)
		s.PutVersion([]byte(key), []byte("b"), 20)
	}
	s.PutVersion([]byte("goes"), nil, 30)
	s.PutVersion([]byte("later"), []byte("c"), 10*segmentMin)
	if err := Commit(b, []*Store{s}, nil); err != nil {
		t.Fatal(err)
	}
	var got []string
	for local, row := range s.Scan(nil, nil) {
		key, _ := KeyOf(local)
		got = append(got, fmt.Sprintf("%s=%s", key, row.Value))
	}
	if want := []string{"later=c", "stays=b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if left := slices.Collect(s.Changes()); len(left) > 0 {
		t.Errorf("%v would be written again", left)
	}
}
