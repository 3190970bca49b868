package points

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// wantProof expects an error with some text, or none if that is empty.
func wantProof(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

var provenPartition = protocol.TopicPartition{Topic: protocol.TopicID{1}}

// ticketed returns a chunk of ten offsets.
func ticketed(base, ticket int64) tiering.Extent {
	name := tiering.Ticket{Writer: "1", Number: ticket}.ChunkName(base, 0)
	return tiering.Extent{Base: base, End: base + 10, Object: name}
}

// provenPoint is a restore point with the floor 5, and a log of one own and one shared chunk.
func provenPoint(sequence int64) (*Catalog, *Log) {
	l := &Log{Partition: provenPartition, End: 20, Extents: []tiering.Extent{ticketed(0, 1), ticketed(10, 2)}}
	l.Extents[1].Shared = true
	h := Header{
		Sequence: sequence, Snapshot: 4, Floor: 5, Latest: Ref{Point: sequence}, Oldest: Ref{Point: 3},
		Settings: Sealed{Object: MetadataKey(2, 0)},
	}
	return &Catalog{Header: h, Point: &Point{}, logs: map[protocol.TopicPartition]*Log{l.Partition: l}}, l
}

func TestProveEntry(t *testing.T) {
	for want, spoil := range map[string]func(*Catalog, *Log){
		"":                func(_ *Catalog, l *Log) { l.Extents[1] = ticketed(10, 5) },
		"below the floor": func(_ *Catalog, l *Log) { l.Extents[1] = ticketed(10, 4) },
		"does not follow": func(c *Catalog, _ *Log) { c.Sequence++ },
		"7 instead of 6":  func(c *Catalog, _ *Log) { c.Point = nil },
		"from 3 to 2":     func(c *Catalog, _ *Log) { c.Oldest.Point = 2 },
		"from 3 to 8":     func(c *Catalog, _ *Log) { c.Oldest.Point = 8 },
		"floor falls":     func(c *Catalog, _ *Log) { c.Floor-- },
		"0 logs":          func(c *Catalog, _ *Log) { clear(c.logs) },
		"read back":       func(c *Catalog, l *Log) { c.logs[l.Partition] = l.From(10) },
	} {
		base, _ := provenPoint(6)
		next, l := provenPoint(7)
		spoil(next, l)
		wantProof(t, ProveEntry(nil, base, next, []*Log{l}), want)
	}
}

func TestProveGarbage(t *testing.T) {
	first, l := provenPoint(6)
	expired, live := Pin{Point: 2, Restore: "r", Expires: 99}, Pin{Point: 2, Restore: "r", Expires: 100}
	evidence := Evidence{
		First: first, Oldest: first.Latest, Pins: []Pin{expired}, Now: 100,
		Walked: map[protocol.TopicPartition][]tiering.Extent{l.Partition: l.Extents},
	}
	garbage := []string{
		expired.Key(), tiering.EntryKey(3), MetadataKey(1, 0), ticketed(0, 4).Key(l.Partition),
		tiering.SharedPrefix + ticketed(10, 4).Object,
	}
	wantProof(t, ProveGarbage(evidence, garbage), "")
	for want, key := range map[string]string{
		"not expired":      live.Key(),
		"no snapshot":      tiering.EntryKey(4),
		"not an object":    "notes.txt",
		"has the metadata": first.Settings.Object,
		"a later entry":    ticketed(0, 5).Key(l.Partition),
		"[0, 10)":          l.Extents[0].Key(l.Partition),
		"[10, 20)":         l.Extents[1].Key(l.Partition),
	} {
		wantProof(t, ProveGarbage(evidence, []string{key}), want)
	}
	for want, spoil := range map[string]func(*Evidence){
		"6 is retained": func(e *Evidence) { e.First = nil },
		"5 is retained": func(e *Evidence) { e.Oldest.Point = 5 },
		"2 is pinned":   func(e *Evidence) { e.Pins = []Pin{live} },
		"is not known":  func(e *Evidence) { e.Walked = nil },
	} {
		e := evidence
		spoil(&e)
		wantProof(t, ProveGarbage(e, garbage), want)
	}
}

func TestProveReleased(t *testing.T) {
	pin := Pin{Point: 2, Restore: "r", Expires: 100}
	keys := []string{pin.Key()}
	wantProof(t, ProveReleased(keys, "r", nil), "")
	wantProof(t, ProveReleased(keys, "r", &Pin{Expires: 101}), "")
	wantProof(t, ProveReleased(keys, "r", &pin), "no later pin")
	wantProof(t, ProveReleased(keys, "other", nil), "not a pin of this restore")
}
