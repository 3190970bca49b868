// Cases from Kafka's LeaderEpochFileCacheTest.

package format

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func epochsOf(pairs ...int64) Epochs {
	var e Epochs
	for i := 0; i < len(pairs); i += 2 {
		e, _ = e.Assign(int32(pairs[i]), pairs[i+1])
	}
	return e
}

func TestEpochEnd(t *testing.T) {
	for _, c := range []struct {
		name      string
		epochs    Epochs
		asked     int32
		epoch     int32
		endOffset int64
	}{
		{"nothing known", Epochs{}, 0, NoEpoch, NoOffset},
		{"undefined asked", epochsOf(2, 5), NoEpoch, NoEpoch, NoOffset},
		{"the latest ends at the log end", epochsOf(2, 5, 3, 8), 3, 3, 100},
		{"an earlier one ends where the next begins", epochsOf(1, 11, 2, 12, 3, 13), 2, 2, 13},
		{"a gap in epochs: the one before", epochsOf(1, 11, 2, 12, 4, 13), 3, 2, 13},
		{"before the first: where it begins", epochsOf(5, 11, 6, 12, 7, 13), 4, 4, 11},
		{"beyond the latest", epochsOf(5, 11, 6, 12), 7, NoEpoch, NoOffset},
		{"bumped without data", epochsOf(0, 0, 1, 3, 2, 3), 0, 0, 3},
	} {
		if epoch, end := c.epochs.End(c.asked, 100); epoch != c.epoch || end != c.endOffset {
			t.Errorf("%s: %d, %d, want %d, %d", c.name, epoch, end, c.epoch, c.endOffset)
		}
	}
}

func TestEpochAssign(t *testing.T) {
	for _, c := range []struct {
		name     string
		got      Epochs
		expected []Epoch
	}{
		{"the same epoch again changes nothing", epochsOf(2, 6, 2, 7), []Epoch{{2, 6}}},
		{"the same epoch earlier moves it", epochsOf(2, 6, 2, 5), []Epoch{{2, 5}}},
		{"an epoch at the same offset replaces the empty one", epochsOf(2, 6, 3, 6), []Epoch{{3, 6}}},
		{"an epoch at a lower offset replaces what lies beyond", epochsOf(2, 6, 3, 8, 4, 7), []Epoch{{2, 6}, {4, 7}}},
		{"an older epoch replaces newer ones", epochsOf(2, 6, 5, 8, 3, 9), []Epoch{{2, 6}, {3, 9}}},
		{"negative ones are nothing", epochsOf(-1, 3, 2, -1), nil},
	} {
		if !slices.Equal(c.got.All(), c.expected) {
			t.Errorf("%s: %v, want %v", c.name, c.got.All(), c.expected)
		}
	}
}

func TestEpochTruncation(t *testing.T) {
	e := epochsOf(2, 6, 3, 8, 4, 11)
	for _, c := range []struct {
		name     string
		got      Epochs
		expected []Epoch
	}{
		{"end within", e.Before(9), []Epoch{{2, 6}, {3, 8}}},
		{"end on a boundary", e.Before(8), []Epoch{{2, 6}}},
		{"end before all", e.Before(6), nil},
		{"end after all", e.Before(12), e.All()},
		{"start within the first", e.From(7), []Epoch{{2, 7}, {3, 8}, {4, 11}}},
		{"start on a boundary", e.From(8), []Epoch{{3, 8}, {4, 11}}},
		{"start within the second", e.From(9), []Epoch{{3, 9}, {4, 11}}},
		{"start before all", e.From(1), e.All()},
		{"start after all", e.From(1000), []Epoch{{4, 1000}}},
		{"start of nothing", Epochs{}.From(5), nil},
	} {
		if !slices.Equal(c.got.All(), c.expected) {
			t.Errorf("%s: %v, want %v", c.name, c.got.All(), c.expected)
		}
	}
	if !slices.Equal(e.All(), []Epoch{{2, 6}, {3, 8}, {4, 11}}) {
		t.Fatalf("changed: %v", e)
	}
}

func TestEpochsAreImmutable(t *testing.T) {
	e := epochsOf(1, 0, 2, 10)
	short := e.Before(10)
	a, _ := short.Assign(5, 20)
	b, _ := short.Assign(6, 30)
	if !slices.Equal(e.All(), []Epoch{{1, 0}, {2, 10}}) || a.Last() != 5 || b.Last() != 6 {
		t.Fatalf("%v %v %v", e, a, b)
	}
}

func TestEpochCheckpointFormat(t *testing.T) {
	e := epochsOf(0, 0, 3, 17, 4, 1<<40)
	if text := string(e.Encode()); text != "0\n3\n0 0\n3 17\n4 1099511627776\n" {
		t.Fatalf("%q", text)
	}
	if got, err := ParseEpochs(e.Encode()); err != nil || !slices.Equal(got.All(), e.All()) {
		t.Fatalf("%v, %v", got, err)
	}
	for _, bad := range []string{"", "0", "1\n0\n", "0\n1\n", "0\n1\n0\n", "0\n1\na 1\n", "0\n1\n1 b\n", "0\n1\n-1 0\n", "0\n2\n1 5\n1 6\n", "0\n2\n1 5\n2 5\n", "0\n0\n1 1\n"} {
		if got, err := ParseEpochs([]byte(bad)); err == nil {
			t.Errorf("%q: %v", bad, got)
		}
	}
}

func FuzzEpochCheckpoint(f *testing.F) {
	f.Add([]byte("0\n3\n0 0\n3 17\n4 1099511627776\n"))
	f.Add([]byte("0\n0\n"))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		e, err := ParseEpochs(b)
		if err != nil {
			return
		}
		again, err := ParseEpochs(e.Encode())
		if err != nil || !slices.Equal(again.All(), e.All()) {
			t.Fatalf("%v became %v, %v", e, again, err)
		}
		for i, entry := range e.All() {
			if i > 0 && (entry.Epoch <= e.list[i-1].Epoch || entry.StartOffset <= e.list[i-1].StartOffset) {
				t.Fatalf("not increasing: %v", e)
			}
		}
	})
}
