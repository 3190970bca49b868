package tiering

import (
	"errors"
	"testing"
)

func TestABackupDeletesOnlyWhatWasUploadedBeforeItSawTheStart(t *testing.T) {
	h := &Head{Start: 5, End: 40, Extents: []Extent{
		{Base: 0, End: 10, Object: "a", Uploaded: 100},
		{Base: 10, End: 20, Object: "b", Uploaded: 200},
		{Base: 20, End: 30},
		{Base: 30, End: 40, Object: "c", Uploaded: 200},
	}}
	for _, c := range []struct{ start, seen, want int64 }{
		{start: 3, seen: 300, want: 5},
		{start: 15, seen: 300, want: 15},
		{start: 15, seen: 150, want: 10},
		{start: 15, seen: 0, want: 5},
		{start: 35, seen: 300, want: 35},
	} {
		if got := h.DeletedBefore(c.start, c.seen); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestARepairOfACompactedLogRevivesNoKey(t *testing.T) {
	uncompacted := Extent{Base: 0, End: 10, Object: "a", Bytes: 9, Dirty: 9}
	rolledBack := &Head{End: 30, Extents: []Extent{uncompacted, {Base: 10, End: 30}}}
	for compact, from := range map[bool]int64{true: 0, false: 10} {
		r, err := rolledBack.PlanRepair(1, 1, &Head{End: 20}, 20, compact)
		if err != nil || r.From != from || r.To != 20 || r.Whole != compact {
			t.Errorf("compact=%v: %+v, %v", compact, r, err)
		}
	}
	if r, err := rolledBack.PlanRepair(1, 1, &Head{End: 10}, 10, true); err == nil {
		t.Errorf("a backup without the lost records gives %+v", r)
	}
	compacted := &Head{End: 30, Extents: []Extent{uncompacted, {Base: 10, End: 30, Object: "b", Bytes: 9}}}
	if _, err := compacted.PlanRepair(0, 0, &Head{End: 20}, 20, true); !errors.Is(err, ErrBackupBehind) {
		t.Errorf("a backup that ends within compacted records gives %v", err)
	}
}
