package rules

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// tableWith returns a table with one snapshot.
func tableWith(properties, summary map[string]string) *format.Metadata {
	fields := []format.Field{{ID: 1, Name: "a", Type: format.Type{Kind: format.Int}}}
	m := format.NewMetadata("0123456789", "file:///t", format.Schema{Type: format.Struct, Fields: fields}, nil, 1)
	s := &format.Snapshot{ID: 7, Sequence: 1, Summary: summary}
	return m.Apply(format.Change{Snapshot: s, Properties: properties}, "1.json", 2)
}

var sampleCheckpoint = Checkpoint{
	Sequence: 1, Snapshot: 7, Offsets: map[int32]Position{0: {Next: 5, Last: &Fingerprint{4, 1, 2}}},
	Warnings: []string{"w"}, Delivered: []string{"c"},
	DeadLetters: &DeadLetters{ID: "d", To: "u", Files: []DeadLetterFile{{"p", 1, 2}}},
	Copy:        &Copy{Database: true, Sources: map[string]Source{"s": {Opened: 1}}, Faults: []Fault{{Reason: "r"}}},
}

// FuzzCheckpoint has the checkpoint in the table's properties, and that in the summary of its snapshot.
func FuzzCheckpoint(f *testing.F) {
	f.Add(sampleCheckpoint.Encode(), InManifestList)
	f.Add(Checkpoint{}.Encode(), sampleCheckpoint.Encode())
	fuzztest.Run(f, func(t *testing.T, property, summary string) {
		m := tableWith(map[string]string{CheckpointKey: property}, map[string]string{CheckpointKey: summary})
		c, err := CheckpointOf(m, func(string) (string, error) { return property, nil })
		if err != nil {
			return
		}
		c.DeadLetters.PendingFor("u", c.Deliver(sampleCheckpoint.DeadLetters))
		c.Published(m, m.Current())
		c.Copy.Request()
		span := Span{From: c.Offsets[0].Next, To: Position{Next: 9}}
		batch := Batch{Spans: map[int32]Span{0: span}, Warnings: []string{"x"}, Copy: c.Copy.Clone()}
		batch.Copy.Add(Fault{Reason: ReasonGap})
		next, err := c.Admit(batch, 3)
		if err != nil {
			t.Fatal(err)
		}
		text := next.Encode()
		again := LastCheckpoint(tableWith(map[string]string{CheckpointKey: text}, nil))
		if again.Encode() != text {
			t.Errorf("%s is read again as %s", text, again.Encode())
		}
	})
}

// FuzzRebuild continues and publishes the draft of a stored rebuild.
func FuzzRebuild(f *testing.F) {
	base := tableWith(nil, nil)
	draft := NewDraft(base, base.Schema().Fields, map[string]string{CheckpointKey: sampleCheckpoint.Encode()})
	seed, err := json.Marshal(Rebuild{ID: 1, Rows: draft, Letters: draft, Starts: map[int32]int64{0: 1}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(seed))
	fuzztest.Run(f, func(t *testing.T, text string) {
		m := tableWith(map[string]string{RebuildKey: text}, nil)
		r := RebuildOf(m)
		r.Copy()
		if r.Letters != nil {
			r.Letters.Fits(m)
		}
		if r.Rows == nil {
			return
		}
		d := r.Rows.After(format.Change{Snapshot: &format.Snapshot{ID: 8, Sequence: 1}}, 3)
		encoded, err := m.Apply(d.Replacement(m), "2.json", 4).Encode()
		if err == nil {
			_, err = format.ParseMetadata(encoded)
		}
		if err != nil {
			t.Errorf("the table after the rebuild: %v", err)
		}
	})
}
