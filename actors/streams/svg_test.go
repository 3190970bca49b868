package streams

import (
	"encoding/xml"
	"image"
	"maps"
	"slices"
	"testing"
	"time"
)

// pictured has three parts, of which two read what the other writes, and everything that has a shape.
func pictured(t *testing.T) *Topology {
	b := NewBuilder("app")
	both := func(a, b string) string { return a + b }
	To(Updates(JoinForeign(TableFrom(b, lefts, "<x>"), VersionedTableFrom(b, rights, "y", time.Hour), "f", named, both)), results)
	Count(GroupByKey(JoinGlobal(From(b, words), GlobalTableFrom(b, Topic[string, string]{Name: "names"}), named, both)), "n")
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return topology
}

func TestThePictureHasEverythingInAPlaceOfItsOwn(t *testing.T) {
	topology := pictured(t)
	var picture struct {
		Width  int      `xml:"width,attr"`
		Height int      `xml:"height,attr"`
		Texts  []string `xml:"text"`
		Rects  []struct {
			Class  string `xml:"class,attr"`
			X      int    `xml:"x,attr"`
			Y      int    `xml:"y,attr"`
			Width  int    `xml:"width,attr"`
			Height int    `xml:"height,attr"`
		} `xml:"rect"`
		Arrows []struct {
			Head string `xml:"marker-end,attr"`
		} `xml:"path"`
	}
	svg := topology.SVG()
	if err := xml.Unmarshal([]byte(svg), &picture); err != nil {
		t.Fatal(err)
	}
	if svg != pictured(t).SVG() {
		t.Error("the same application has another picture")
	}
	want, got := map[string]int{"part": 1 + len(topology.Parts), "topic": 1, "global": 2, "arrow": 1}, map[string]int{}
	for _, p := range topology.Parts {
		want["topic"] += len(p.Sources) + len(p.Sinks)
		for _, n := range p.nodes {
			want["step"]++
			want["store"] += len(n.stores)
			if want["arrow"] += len(n.parents); n.source != "" || n.sink != "" {
				want["arrow"]++
			}
		}
	}
	for _, a := range picture.Arrows {
		if a.Head != "" {
			got["arrow"]++
		}
	}
	var boxes, labels []image.Rectangle
	for _, r := range picture.Rects[1:] { // after the background
		at := image.Rect(r.X, r.Y, r.X+r.Width, r.Y+r.Height)
		if got[r.Class]++; !at.In(image.Rect(0, 0, picture.Width, picture.Height)) || slices.ContainsFunc(labels, at.Overlaps) {
			t.Errorf("the %s at %v is cut off, or covers something", r.Class, at)
		}
		if r.Class == "part" {
			boxes = append(boxes, at)
			continue
		}
		if labels = append(labels, at); slices.ContainsFunc(boxes, at.In) == (r.Class == "topic") {
			t.Errorf("the %s at %v is on the wrong side of the boxes %v", r.Class, at, boxes)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, text := range []string{"part 2", "store <x>", "app-f-answers-repartition", "global table names"} {
		if !slices.Contains(picture.Texts, text) {
			t.Errorf("%q is not among %q", text, picture.Texts)
		}
	}
}
