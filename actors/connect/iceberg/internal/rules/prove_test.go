package rules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// wantProof expects an error with some text, or none if that is empty.
func wantProof(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// provenTable has the snapshots 1 to 3, of which 2 is tagged, and the floor 3.
func provenTable() (*format.Metadata, Checkpoint) {
	c := Checkpoint{Floor: 3, Offsets: map[int32]Position{0: {Next: 10}}}
	m := format.NewMetadata("01234567", "file:///t", format.Schema{}, map[string]string{CheckpointKey: c.Encode()}, 0)
	for id := int64(1); id <= 3; id++ {
		s := &format.Snapshot{ID: id, Sequence: id, ManifestList: ListName(m, id, "a")}
		m = m.Apply(format.Change{Snapshot: s}, "", 0)
	}
	m.Refs["tag"] = format.Ref{SnapshotID: 2}
	return m, c
}

func TestProveChange(t *testing.T) {
	type commit struct {
		format.Change
		base  *format.Metadata
		after Checkpoint
	}
	for want, spoil := range map[string]func(*commit){
		"":                 func(*commit) {},
		"is in use":        func(c *commit) { c.Schema = &format.Schema{} },
		"needs a snapshot": func(c *commit) { c.Snapshot = nil },
		"does not follow":  func(c *commit) { c.Snapshot.Parent = nil },
		"is not that of":   func(c *commit) { c.after.Snapshot = 3 },
		"floor falls":      func(c *commit) { c.after.Floor = 2 },
		"goes back":        func(c *commit) { c.after.Offsets = nil },
		"has a reference":  func(c *commit) { c.Expired = []int64{2} },
		"gc.enabled":       func(c *commit) { c.base.Properties["gc.enabled"] = "false" },
	} {
		m, before := provenTable()
		properties := map[string]string{}
		s := &format.Snapshot{ID: 4, Sequence: 4, Parent: new(int64(3)), Summary: properties}
		c := commit{format.Change{Snapshot: s, Expired: []int64{1}, Properties: properties}, m, before}
		c.after.Snapshot, c.after.Sequence = 4, 4
		spoil(&c)
		properties[CheckpointKey] = c.after.Encode()
		wantProof(t, ProveChange(m, before, c.Change), want)
	}
}

func TestProveOrphans(t *testing.T) {
	m, _ := provenTable()
	earlier, other := &format.Metadata{UUID: m.UUID}, &format.Metadata{UUID: "89abcdef"}
	current := map[string][]format.File{ManifestName(earlier, "a"): {{Path: "data/" + DataName(earlier, "a")}}}
	for file, want := range map[string]string{
		DataName(earlier, "b"):      "",
		DataName(other, "b"):        "",
		DataName(m, "b"):            "can still add",
		"spark.parquet":             "can still add",
		m.Snapshots[0].ManifestList: "snapshot 1 needs",
		ManifestName(earlier, "a"):  "current snapshot needs",
		DataName(earlier, "a"):      "current snapshot needs",
	} {
		wantProof(t, ProveOrphans(m, current, Floor{other.UUID, 1}, []string{file}), want)
	}
	m.Properties["gc.enabled"] = "false"
	wantProof(t, ProveOrphans(m, current, Floor{}, []string{DataName(earlier, "b")}), "gc.enabled")
}
