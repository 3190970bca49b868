package storage

import (
	"bytes"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSetAsideSurvivesTruncationAndPowerLoss(t *testing.T) {
	x := newFixture(t)
	x.mustAppend(slices.Repeat([]int{400}, 12)...)
	noError(t, x.l.SetAside(5))
	noError(t, x.l.TruncateTo(5))
	disk := x.fs.powerLoss(keepNone, 512)
	copies, err := SetAsideCopies(disk)
	noError(t, err)
	entries, err := disk.ReadDir(copies[0].Dir)
	noError(t, err)
	var kept []byte
	for _, e := range entries {
		b, err := ReadFile(disk, copies[0].Dir+"/"+e.Name)
		noError(t, err)
		kept = append(kept, b...)
	}
	if want := slices.Concat(x.model[2:]...); !bytes.Equal(kept, want) {
		t.Fatalf("%d bytes were set aside, want %d", len(kept), len(want))
	}
}

func TestPruneKeepsTheNewestAndTheNeededCopies(t *testing.T) {
	x := newFixture(t)
	x.mustAppend(400)
	for range 3 {
		noError(t, x.l.SetAside(0))
	}
	for i, policy := range []SetAsidePolicy{
		{Needed: map[protocol.TopicPartition]bool{x.l.tp: true}},
		{MaxBytes: 2 * x.l.Size()},
		{},
		{MaxBytes: 1 << 20, Deleted: map[protocol.TopicID]bool{x.l.tp.Topic: true}},
	} {
		_, err := policy.Prune(x.fs)
		left, _ := SetAsideCopies(x.fs)
		if err != nil || len(left) != 3-i || len(left) > 0 && left[0].sequence != i+1 {
			t.Fatalf("policy %d leaves %v: %v", i, left, err)
		}
	}
}

func TestHeldCopyOutlivesPruningAndIsReadInChunks(t *testing.T) {
	x := newFixture(t)
	x.mustAppend(slices.Repeat([]int{400}, 12)...)
	from := x.model[2].BaseOffset()
	noError(t, x.l.SetAsideAs(from, HoldMissing))
	noError(t, x.l.SetAside(0))
	noError(t, x.l.SetAside(0))
	_, err := SetAsidePolicy{MaxBytes: 1}.Prune(x.fs)
	noError(t, err)
	copies, err := SetAsideCopies(x.fs)
	noError(t, err)
	if len(copies) != 2 || copies[0].Hold != HoldMissing || copies[0].From != from {
		t.Fatalf("left: %+v", copies)
	}
	c, read := copies[0], []byte(nil)
	for at := new(Cursor); at != nil; {
		chunk, err := c.Read(x.fs, from, *at, 500)
		noError(t, err)
		read, at = append(read, chunk.Batches...), chunk.Next
	}
	if want := slices.Concat(x.model[2:]...); !bytes.Equal(read, want) {
		t.Errorf("read %d bytes, want %d", len(read), len(want))
	}
	for i := 3; i < len(x.model); i++ {
		last, next, err := c.Split(x.fs, func(b BatchID) bool { return b.Offset < x.model[i].BaseOffset() })
		noError(t, err)
		if last != IDOf(x.model[i-1]) || next != IDOf(x.model[i]) {
			t.Errorf("split before batch %d: %+v and %+v", i, last, next)
		}
	}
}
