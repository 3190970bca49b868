package tiering

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// wantProof expects an error with some text, or none if that is empty.
func wantProof(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// ticketed returns a chunk of ten offsets.
func ticketed(base, ticket int64) Extent {
	return Extent{Base: base, End: base + 10, Object: Ticket{"w", ticket}.ChunkName(base, 0)}
}

// provenCatalog has a page, a shared chunk and a set-aside chunk. Ticket 5 is the last settled one.
func provenCatalog() (*Catalog, Pages) {
	page := Extent{End: 10, Level: 1, Object: Ticket{"w", 2}.PageName(0, 0)}
	shared := ticketed(10, 3)
	shared.Shared = true
	h := &Head{
		Partition: testPartition, Version: 1, Leadership: Leadership{LeaderEpoch: 2}, End: 20,
		Extents: []Extent{page, shared}, SetAside: []SetAside{{20, []Extent{ticketed(20, 4)}}},
	}
	return &Catalog{
		Header: Header{Sequence: 9, ID: "id", Tickets: map[string]int64{"w": 5}},
		heads:  map[protocol.TopicPartition]*Head{testPartition: h},
	}, Pages{page: {ticketed(0, 1)}}
}

func TestProveEntry(t *testing.T) {
	for want, spoil := range map[string]func(*Entry, *Edit){
		"":                  func(*Entry, *Edit) {},
		"does not follow":   func(e *Entry, _ *Edit) { e.Sequence++ },
		"without a claim":   func(e *Entry, _ *Edit) { e.Cluster = "other" },
		"no longer settled": func(e *Entry, _ *Edit) { e.Tickets["w"] = 4 },
		"w-5":               func(e *Entry, _ *Edit) { e.Heads[0].Extents[2] = ticketed(20, 5) },
		"w-7":               func(e *Entry, _ *Edit) { e.Heads[0].Extents[2] = ticketed(20, 7) },
		"become [1, 30)":    func(e *Entry, _ *Edit) { e.Heads[0].Start = 1 },
		"become [0, 19)":    func(e *Entry, _ *Edit) { e.Heads[0].End = 19 },
		"without a discard": func(e *Entry, _ *Edit) { e.Heads[0].SetAside = nil },
		"snapshot lacks":    func(e *Entry, _ *Edit) { e.Heads = nil },
		"is removed":        func(e *Entry, _ *Edit) { e.Removed = []string{testPartition.String()} },
		"without an edit":   func(_ *Entry, edit *Edit) { edit.By.LeaderEpoch = 1 },
		"is taken from": func(e *Entry, edit *Edit) {
			edit.Change = Confirm{}
			edit.By.LeaderEpoch = 1
			e.Heads[0].LeaderEpoch = 1
		},
	} {
		c, _ := provenCatalog()
		edits := []Edit{{testPartition, Leadership{LeaderEpoch: 2}, Append{Extents: []Extent{ticketed(20, 6)}}}}
		commits := []Commit{{Ticket: Ticket{"w", 6}, Edits: edits}}
		e := c.Next(Header{Sequence: 10}, commits, true).Entry
		spoil(e, &edits[0])
		wantProof(t, ProveEntry(c, e, commits), want)
	}
}

func TestProveGarbage(t *testing.T) {
	c, pages := provenCatalog()
	root := c.Head(testPartition).Extents
	orphan := ticketed(0, 5).Key(testPartition)
	for _, test := range [][2]string{
		{orphan, ""},
		{EntryKey(7), ""},
		{SharedPrefix + ticketed(10, 5).Object, ""},
		{EntryKey(8), "no snapshot"},
		{"topics/notes.txt", "not an object"},
		{ticketed(0, 6).Key(testPartition), "can still be committed"},
		{ticketed(0, 1).Key(testPartition), "[0, 10)"},
		{root[0].Key(testPartition), "[0, 10)"},
		{root[1].Key(testPartition), "[10, 20)"},
		{ticketed(20, 4).Key(testPartition), "[20, 30)"},
	} {
		wantProof(t, ProveGarbage(c, []string{test[0]}, pages, 4), test[1])
	}
	wantProof(t, ProveGarbage(c, []string{orphan}, nil, 4), "was not read")
}

func TestProveUploaded(t *testing.T) {
	h := &Head{End: 20}
	for d, want := range map[LocalDeletion]string{
		{Before: 20, Head: h, Owned: true}: "",
		{Before: 20, LeaderStart: 20}:      "",
		{Before: 21, Head: h, Owned: true}: "end at offset 20",
		{Before: 20, Head: h}:              "no remote log",
		{Before: 20, Owned: true}:          "no remote log",

		{Before: 20, Head: h, Owned: true, Leadership: Leadership{LeaderEpoch: 1}}: "was confirmed by",
	} {
		wantProof(t, ProveUploaded(d), want)
	}
}
