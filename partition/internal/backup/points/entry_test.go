package points

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// storedEntry is entry 14 in format 1, which every later release must read.
//
//go:embed testdata/entry.json
var storedEntry string

func load(text string) (*Entry, *Catalog, error) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	e, err := DecodeEntry(14, zipped.Bytes())
	if err != nil {
		return nil, nil, err
	}
	c, err := Apply(nil, e)
	return e, c, err
}

func TestStoredEntryIsRestored(t *testing.T) {
	e, c, err := load(storedEntry)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := DecodeEntry(14, e.Encode()); err != nil || !reflect.DeepEqual(again, e) {
		t.Errorf("encoded again: %+v, %v", again, err)
	}
	m := c.Import(c.Logs()[0], "id", protocol.TopicID{1}, "copy", c.Latest.Time+5)
	if h := m.Head; h.Start != 100 || h.End != 104 || h.Topic != "copy" || h.Restored.Paused != 5 || h.Check() != nil {
		t.Errorf("%+v", h)
	}
	var commits []int64
	for _, b := range m.Markers.Each {
		if commit, _, _ := b.Marker(); commit && b.ProducerID() == 7 {
			commits = append(commits, b.BaseOffset())
		}
	}
	if !reflect.DeepEqual(commits, []int64{104}) || len(c.Deleted) != 1 {
		t.Errorf("commit markers at %v; deleted %v", commits, c.Deleted)
	}
}

func TestEntryThatContradictsItselfIsRefused(t *testing.T) {
	for _, c := range []struct {
		old, changed string
		want         error
	}{
		{`"format": 1`, `"format": 2`, tiering.ErrLaterFormat},
		{`"sequence": 14`, `"sequence": 13`, tiering.ErrCorrupt},
		{`"snapshot": 14`, `"snapshot": 13`, tiering.ErrBrokenChain},
		{`"start": 100`, `"start": 99`, tiering.ErrCorrupt},
		{`"end": 105`, `"end": 104`, tiering.ErrCorrupt},
		{`"end": 104`, `"end": 106`, tiering.ErrCorrupt},
		{`"next": 105`, `"next": 106`, tiering.ErrCorrupt},
		{`"began": 3`, `"began": 3, "kind": "other"`, tiering.ErrCorrupt},
		{`"began": 3`, `"began": 3, "keep": 1`, tiering.ErrCorrupt},
	} {
		if _, _, err := load(strings.Replace(storedEntry, c.old, c.changed, 1)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", c.changed, err)
		}
	}
}

func FuzzEntry(f *testing.F) {
	f.Add(storedEntry)
	fuzztest.Budget{Fixed: 8 << 20, PerByte: 16 << 10}.Run(f, func(t *testing.T, text string) {
		_, c, err := load(text)
		if err != nil || c.Point == nil {
			return
		}
		for _, l := range c.Logs() {
			if m := c.Import(l, "id", protocol.TopicID{1}, "copy", 0); m.Head.Check() != nil {
				t.Errorf("%+v: %v", m.Head, m.Head.Check())
			}
		}
	})
}
