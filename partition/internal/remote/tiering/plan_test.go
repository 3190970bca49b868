package tiering

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestRetentionBytesCountsBothTiersOnce(t *testing.T) {
	w := confirmed(t)
	w.upload(0, 10, 20, 30) // 100 bytes each
	for _, c := range []struct{ limit, notUploaded, start int64 }{
		{-1, 1000, 0}, {300, 0, 0}, {201, 0, 0}, {200, 0, 10}, {300, 99, 0}, {300, 100, 10}, {300, 200, 20}, {0, 0, 30},
	} {
		config := &protocol.LogConfig{Delete: true, RetentionTime: -1, RetentionBytes: c.limit}
		equal(t, fmt.Sprint(c), w.head().Expired(config, 0, c.notUploaded), c.start)
	}
	config := &protocol.LogConfig{Delete: true, RetentionTime: -1, RetentionBytes: 300}
	equal(t, "before an upload", w.head().Expired(config, 0, 200), 20)
	w.upload(30, 40)
	equal(t, "after it", w.head().Expired(config, 0, 100), 20)
	config.Delete = false
	equal(t, "without the delete policy", w.head().Expired(config, 0, 100), 0)
}

func TestRetentionTime(t *testing.T) {
	w := confirmed(t)
	a := w.appendOf(0, 10, 20, 30)
	a.Extents[1].MaxTimestamp, a.Extents[1].Uploaded = -1, 50
	w.do(a)
	config := &protocol.LogConfig{Delete: true, RetentionTime: 100 * time.Millisecond, RetentionBytes: -1}
	for now, start := range map[int64]int64{110: 0, 111: 10, 150: 10, 151: 30} {
		equal(t, fmt.Sprint("at ", now), w.head().Expired(config, now, 0), start)
	}
}

// maintain does the work that is due. It edits the head directly, since a catalog would check all of it at each step.
func (w *world) maintain(h *Head, config *protocol.LogConfig) {
	for range 20 {
		work := DefaultLimits.NextWork(h, config, 0)
		r := Replace{Old: work.Extents}
		switch work.Kind {
		case NoWork:
			return
		case Expand:
			r.New = Before(w.pages[r.Old[0].Object], r.Old[0].End)
		case Merge:
			r.New = []Extent{w.chunk(r.Old[0].Base, r.Old[len(r.Old)-1].End)}
		case Seal:
			r.New, r.Keeps = []Extent{w.page(append([]Extent(nil), r.Old...))}, true
		}
		if !r.apply(h, w.by, 1) {
			w.t.Fatalf("refused: %+v", work)
		}
	}
	w.t.Fatalf("the work does not end at offsets [%d, %d)", h.Start, h.End)
}

func TestMillionChunksKeepTheRootSmall(t *testing.T) {
	const chunks, perUpload, rootMax = 1_000_000, 250, 512
	w := confirmed(t)
	h, config := *w.head(), &protocol.LogConfig{Delete: true, RetentionTime: time.Hour}
	do := func(c Change) {
		equal(t, "applied", c.apply(&h, w.by, 1), true)
		w.maintain(&h, config)
		if len(h.Extents) > rootMax {
			t.Fatalf("%d extents in the root at offsets [%d, %d)", len(h.Extents), h.Start, h.End)
		}
		equal(t, "retention finds a page first", len(h.Extents) > 0 && h.Extents[0].IsPage(), false)
	}
	a := w.appendOf(make([]int64, perUpload+1)...) // all uploads use its names, which saves time
	for h.End < chunks {
		for i := range a.Extents {
			e := &a.Extents[i]
			e.Base, e.End, e.Bytes = h.End+int64(i), h.End+int64(i)+1, 1
		}
		do(a)
	}
	must(t, h.Check())
	equal(t, "levels of pages", Summarize(h.Extents).Level-1, 2)
	equal(t, "bytes", h.Bytes(), chunks)
	next := int64(0)
	w.walk(h.Extents, func(e Extent) {
		if !e.IsPage() && e.Base == next {
			next = e.End
		}
	})
	equal(t, "chunks in order", next, chunks)
	for h.Start < h.End {
		do(Expire{Start: min(h.Start+997, h.End)})
		equal(t, "bytes after retention", h.Bytes(), h.End-h.Start)
	}
}

func TestSharedChunksAreMergedAndNeverSealed(t *testing.T) {
	w := confirmed(t)
	h, config := *w.head(), &protocol.LogConfig{Remote: protocol.RemoteConfig{LocalTime: -1}}
	for i := range int64(200) {
		a := w.appendOf(i, i+1)
		a.Extents[0].Shared = true
		equal(t, "applied", a.apply(&h, w.by, 1), true)
	}
	w.maintain(&h, config)
	equal(t, "extents", len(h.Extents), 200/32+200%32)
	late := (32 * time.Minute).Milliseconds()
	equal(t, "the rest, once it is old", DefaultLimits.NextWork(&h, config, late), Work{Merge, h.Extents[6:]})
}
