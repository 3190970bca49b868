package tiering

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// world is a bucket, and the leader of the partition that is being edited.
type world struct {
	t       failer
	catalog *Catalog
	entries []*Entry
	pages   map[string][]Extent
	objects uint64
	tp      protocol.TopicPartition
	by      Leadership
}

// confirmed returns a world with an empty head, led in epoch 1.
func confirmed(t failer) *world {
	w := &world{t: t, catalog: NewCatalog("0123456789"), pages: map[string][]Extent{}, tp: testPartition}
	w.by.LeaderEpoch = 1
	w.commit()
	w.do(Confirm{Topic: "t"})
	return w
}

func (w *world) head() *Head { return w.catalog.Head(w.tp) }

func (w *world) next(commits []Commit, snapshot bool) Outcome {
	header := w.catalog.Header
	header.Sequence++
	header.ID = fmt.Sprint("id", header.Sequence)
	return w.catalog.Next(header, commits, snapshot)
}

// commit stores an entry and applies it. The result must equal that of a snapshot with the same commits.
func (w *world) commit(commits ...Commit) Outcome {
	before := dump(w.t, w.catalog)
	out := w.next(commits, len(w.entries)%8 == 0)
	text, err := json.Marshal(out.Entry) // without gzip, which would take most of the time
	must(w.t, err)
	stored := &Entry{}
	must(w.t, json.Unmarshal(text, stored))
	replayed, err := Apply(w.catalog, stored)
	must(w.t, err)
	snapshot, err := Apply(nil, w.next(commits, true).Entry)
	must(w.t, err)
	equal(w.t, "replayed catalog", dump(w.t, replayed), dump(w.t, snapshot))
	equal(w.t, "previous catalog", dump(w.t, w.catalog), before)
	w.catalog, w.entries = replayed, append(w.entries, stored)
	return out
}

func dump(t failer, c *Catalog) string {
	all := []any{c.Header}
	for _, h := range c.Heads() {
		all = append(all, h.Partition.String(), h)
	}
	text, err := json.Marshal(all)
	must(t, err)
	return string(text)
}

func (w *world) edits(by Leadership, changes ...Change) (c Commit) {
	for _, change := range changes {
		c.Edits = append(c.Edits, Edit{w.tp, by, change})
	}
	return c
}

// do commits changes that must take effect.
func (w *world) do(changes ...Change) {
	w.t.Helper()
	if !w.commit(w.edits(w.by, changes...)).Applied[0] {
		w.t.Fatalf("refused: %+v", changes)
	}
}

// refuse commits a change that must have no effect.
func (w *world) refuse(by Leadership, c Change) {
	w.t.Helper()
	before := w.head()
	if out := w.commit(w.edits(by, c)); out.Applied[0] || out.Changes || w.head() != before {
		w.t.Fatalf("%T%+v by %+v changed %+v", c, c, by, before)
	}
}

// chunk has ten bytes for each offset, and its end as the timestamp.
func (w *world) chunk(base, end int64) Extent {
	w.objects++
	return Extent{Base: base, End: end, Object: Ticket{"w", 1}.ChunkName(base, w.objects), Bytes: 10 * (end - base),
		MaxTimestamp: end}
}

func (w *world) page(extents []Extent) Extent {
	w.objects++
	e := Summarize(extents)
	e.Object = Ticket{"w", 1}.PageName(e.Base, w.objects)
	w.pages[e.Object] = extents
	return e
}

// appendOf returns the upload of the chunks between some offsets.
func (w *world) appendOf(bounds ...int64) Append {
	a := Append{Epochs: epochs(int64(w.by.LeaderEpoch), 0), Last: LastBatch{int32(w.by.LeaderEpoch), 7}}
	for i, end := range bounds[1:] {
		a.Extents = append(a.Extents, w.chunk(bounds[i], end))
	}
	return a
}

func (w *world) upload(bounds ...int64) { w.do(w.appendOf(bounds...)) }

// epochs takes pairs of an epoch and its first offset.
func epochs(pairs ...int64) (all format.Epochs) {
	for pair := range slices.Chunk(pairs, 2) {
		all, _ = all.Assign(int32(pair[0]), pair[1])
	}
	return all
}

// walk visits the extents of a tree in order.
func (w *world) walk(extents []Extent, visit func(Extent)) {
	for _, e := range extents {
		visit(e)
		if e.IsPage() {
			w.walk(Before(w.pages[e.Object], e.End), visit)
		}
	}
}

// reached returns the base offsets of the partition's own objects that its head reaches.
func (w *world) reached() map[string]int64 {
	all := map[string]int64{}
	if h := w.head(); h != nil {
		for _, tree := range append([]SetAside{{Extents: h.Extents}}, h.SetAside...) {
			w.walk(tree.Extents, func(e Extent) {
				if !e.Shared && !e.IsLost() {
					all[e.Object] = e.Base
				}
			})
		}
	}
	return all
}

// checkHead checks that the chunks cover the head's offsets, and that the epochs lie within them.
func (w *world) checkHead(h *Head) {
	next := h.Start
	w.walk(h.Extents, func(e Extent) {
		if e.IsPage() || e.End <= h.Start {
			return
		}
		equal(w.t, "start of the next chunk", max(e.Base, h.Start), next)
		next = e.End
	})
	equal(w.t, "end of the last chunk", next, h.End)
	for _, e := range h.Epochs {
		equal(w.t, "epoch within the head", h.Start <= e.Offset && e.Offset < h.End, true)
	}
}

// randomChange returns one that must take effect.
func (w *world) randomChange(t *rapid.T, h *Head) Change {
	between := func(low, high int64) int64 { return rapid.Int64Range(low, high).Draw(t, "number") }
	if h == nil || h.Deleted {
		w.by.Generation++
		return Confirm{Topic: "t", LocalStart: between(0, 5)}
	}
	n := int64(len(h.Extents))
	switch kind := rapid.SampledFrom([]string{
		"append", "replace", "append", "elect", "expire", "expand", "sweep", "discard", "drop",
	}).Draw(t, "kind"); {
	case kind == "elect":
		w.by.LeaderEpoch++
		common := between(max(0, h.End-8), h.End+8)
		start := between(0, common)
		return Confirm{Topic: "t", Version: h.Version, Common: common, LocalStart: start, Deleted: between(0, start)}
	case kind == "expire":
		return Expire{Start: between(h.Start+1, h.End+3)}
	case kind == "replace" && n > 0:
		from := between(0, n-1)
		old := h.Extents[from:between(from+1, n)]
		if slices.ContainsFunc(old, func(e Extent) bool { return e.Shared }) || between(0, 3) == 3 {
			return Replace{Old: old, New: []Extent{w.chunk(old[0].Base, old[len(old)-1].End)}}
		}
		return Replace{Old: old, New: []Extent{w.page(old)}, Keeps: true}
	case kind == "expand" && n > 0 && h.Extents[0].IsPage():
		return Replace{Old: h.Extents[:1], New: Before(w.pages[h.Extents[0].Object], h.Extents[0].End)}
	case kind == "sweep":
		return Swept{h.Garbage}
	case kind == "discard" && len(h.SetAside) > 0:
		return Discard{}
	case kind == "drop":
		return Drop{h.Generation}
	}
	a := w.appendOf(h.End, h.End+between(1, 4), h.End+between(5, 8))
	a.Extents[1].Shared = between(0, 3) == 3
	return a
}

// step makes one random change, and checks the invariants.
func (w *world) step(t *rapid.T) {
	w.tp.Partition = rapid.Int32Range(0, 1).Draw(t, "partition")
	old, reached := w.head(), w.reached()
	if old != nil {
		w.by = old.Leadership
	}
	if old != nil && old.Deleted && rapid.Bool().Draw(t, "sweep") {
		w.do(Swept{old.Garbage})
		equal(t, "deleted head after the sweep", w.head(), nil)
		return
	}
	deposed := w.by
	w.do(w.randomChange(t, old))
	h, still := w.head(), w.reached()
	w.checkHead(h)
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		if _, ok := still[name]; !ok && (reached[name] < h.Garbage.From || reached[name] >= h.Garbage.To) {
			t.Fatalf("%s was released outside %+v", name, h.Garbage)
		}
	}
	if deposed != w.by {
		w.refuse(deposed, w.appendOf(h.End, h.End+1))
	}
}

func TestRandomEditsKeepInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := confirmed(t)
		for range rapid.IntRange(10, 40).Draw(t, "steps") {
			w.step(t)
		}
		for from := 0; from < len(w.entries); from += 8 {
			c, err := Apply(nil, w.entries[from:]...)
			must(t, err)
			equal(t, "replayed from a snapshot", dump(t, c), dump(t, w.catalog))
		}
	})
}

func TestEntriesMustFollowEachOther(t *testing.T) {
	w := confirmed(t)
	w.upload(0, 10)
	e := w.entries
	otherHistory, otherStore := *e[1], *e[1]
	otherHistory.Previous, otherStore.Store = "other", "other"
	for i, list := range [][]*Entry{{e[1]}, {e[0], e[2]}, {e[0], &otherHistory}, {e[0], &otherStore}} {
		if _, err := Apply(nil, list...); !errors.Is(err, ErrBrokenChain) {
			t.Errorf("%d: got %v", i, err)
		}
	}
	equal(t, "salvaged before a gap", Salvage([]*Entry{e[0], nil, e[2]}).Sequence, 0)
	equal(t, "salvaged after a gap", Salvage([]*Entry{e[0], nil, w.next(nil, true).Entry}).Sequence, 3)
}

func TestDeposedLeaderChangesNothing(t *testing.T) {
	for _, successor := range []Leadership{{LeaderEpoch: 2}, {Claim: 1, LeaderEpoch: 2}} {
		w := confirmed(t)
		w.upload(0, 10)
		deposed, version := w.by, w.head().Version
		changes := []Change{
			w.appendOf(10, 20), Expire{Start: 5}, Replace{Old: w.head().Extents, New: []Extent{w.chunk(0, 10)}},
		}
		w.by, w.catalog.Claim = successor, successor.Claim
		w.do(Confirm{Topic: "t", Version: version, Common: 10})
		for _, c := range append(changes, Confirm{}, Confirm{Version: version}, Confirm{Version: w.head().Version}) {
			w.refuse(deposed, c)
		}
		w.do(changes...) // only the leader was wrong
	}
}

func TestEditsForAnotherHeadAreRefused(t *testing.T) {
	w := confirmed(t)
	w.upload(0, 10)
	w.do(Expire{Start: 2})
	for _, c := range []Change{
		w.appendOf(0, 10), w.appendOf(5, 15), w.appendOf(11, 15), Expire{Start: 2}, Drop{Generation: 1}, Discard{},
		Replace{Old: []Extent{w.chunk(0, 10)}, New: []Extent{w.chunk(0, 10)}}, Swept{Garbage{0, 10, 1}},
		Confirm{Version: w.head().Version - 1, Common: 10},
	} {
		w.refuse(w.by, c)
	}
}

func TestUsedTicketIsRefused(t *testing.T) {
	w := confirmed(t)
	with := func(writer string, number, base int64) Commit {
		c := w.edits(w.by, w.appendOf(base, base+10))
		c.Ticket = Ticket{writer, number}
		return c
	}
	equal(t, "settled before", w.catalog.Settled(Ticket{"a", 2}), false)
	equal(t, "twice in one entry", w.commit(with("a", 2, 0), with("a", 2, 10)).Applied, []bool{true, false})
	out := w.commit(with("a", 2, 10), with("a", 1, 10))
	equal(t, "used and skipped", append(out.Applied, out.Changes), []bool{false, false, false})
	out = w.commit(with("a", 3, 99), with("a", 3, 10))
	equal(t, "used by a refused edit", append(out.Applied, out.Changes), []bool{false, false, true})
	equal(t, "end", w.head().End, 10)
	for ticket, want := range map[Ticket]bool{{"a", 1}: true, {"a", 3}: true, {"a", 4}: false, {"b", 1}: false} {
		equal(t, fmt.Sprint("settled ", ticket), w.catalog.Settled(ticket), want)
	}
	equal(t, "unused", w.commit(with("b", 1, 10), with("a", 4, 20)).Applied, []bool{true, true})
}

func TestDeleteRecordsWithinAChunk(t *testing.T) {
	w := confirmed(t)
	w.upload(0, 10, 20)
	second := w.head().Extents[1]
	w.do(Expire{Start: 15})
	h := w.head()
	equal(t, "head", []any{h.Start, h.End, h.Extents, h.Epochs, h.Garbage},
		[]any{int64(15), int64(20), []Extent{second}, []Epoch{{1, 15}}, Garbage{0, 10, h.Version}})
	w.upload(20, 30)
	equal(t, "offsets", []int64{w.head().Start, w.head().End}, []int64{15, 30})
	w.checkHead(w.head())
}

func TestDeleteRecordsBeyondTheEnd(t *testing.T) {
	// The upload starts at the new end, or was in flight and starts below it.
	for _, bounds := range [][]int64{{25, 30}, {10, 30}, {10, 20, 30}} {
		w := confirmed(t)
		w.upload(0, 10)
		w.do(Expire{Start: 25, Epoch: 1})
		h := w.head()
		equal(t, "empty head", []int64{h.Start, h.End, h.Bytes()}, []int64{25, 25, 0})
		equal(t, "last batch", h.Last, LastBatch{Epoch: 1})
		w.refuse(w.by, w.appendOf(10, 25))
		w.refuse(w.by, w.appendOf(26, 30))
		a := w.appendOf(bounds...)
		w.do(a)
		h = w.head()
		equal(t, "head", []any{h.Start, h.End, h.Extents, h.Epochs},
			[]any{int64(25), int64(30), a.Extents[len(a.Extents)-1:], []Epoch{{1, 25}}})
		equal(t, "released up to", h.Garbage.To, 10*int64(len(a.Extents)))
	}
}
