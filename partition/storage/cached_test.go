package storage

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func (f *memFile) ReadCached(p []byte, off int64) bool {
	_, err := f.ReadAt(p, off)
	return err == nil
}

func TestCopyCachedReturnsWhatCopyDoesOrNothing(t *testing.T) {
	r, hits := rand.New(rand.NewPCG(1, 2)), 0
	for range 40 {
		x := randomLog(t, r, 1+r.IntN(10))
		v := x.l.View()
		for offset := range v.EndOffset() + 2 {
			limit := r.IntN(3000)
			got, in := v.CopyCached(offset, limit)
			if got == nil {
				continue
			}
			hits++
			span, err := v.Locate(offset, v.EndOffset(), limit)
			if err != nil || span.FirstOffset != offset || span.NextOffset != v.EndOffset() {
				t.Fatalf("offset %d of %d: %+v, %v", offset, v.EndOffset(), span, err)
			}
			want, err := v.Copy(span, make([]byte, span.Len))
			span.Release()
			if err != nil || !bytes.Equal(got, want) || len(got) > limit {
				t.Fatalf("offset %d: %d bytes, want %d and at most %d; %v", offset, len(got), len(want), limit, err)
			}
			in.Release()
		}
	}
	if hits == 0 {
		t.Error("nothing was read from the cache")
	}
}

func TestCopyCachedRefusesCorruptAndTruncatedBatches(t *testing.T) {
	for name, spoil := range map[string]func(x *fixture){
		"corrupt": func(x *fixture) { x.flip(x.model[0], len(x.model[0])-1) },
		"truncated": func(x *fixture) {
			if err := x.l.TruncateTo(x.model[1].BaseOffset()); err != nil {
				t.Fatal(err)
			}
			x.mustAppend(50)
		},
	} {
		x := newFixture(t)
		x.mustAppend(50, 50)
		v := x.l.View()
		if got, _ := v.CopyCached(0, 1000); got == nil {
			t.Fatal("intact batches were not read")
		}
		spoil(x)
		if got, _ := v.CopyCached(0, 1000); got != nil {
			t.Errorf("%s: %d bytes were returned", name, len(got))
		}
	}
}
