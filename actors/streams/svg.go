package streams

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Sizes in the picture, in pixels.
const (
	letterWidth = 8 // a little more than monospace fonts of 12 pixels take
	labelHeight = 28
	columnGap   = 48
	rowGap      = 16
	margin      = 12
	titleHeight = 28
)

// shape is what a label stands for: its class in the picture, its colour, and how round its corners are.
type shape struct {
	class, fill string
	radius      int
}

var (
	stepShape   = shape{"step", "#ffffff", 4}
	topicShape  = shape{"topic", "#cfe5ff", labelHeight / 2}
	storeShape  = shape{"store", "#ffe9b3", 0}
	globalShape = shape{"global", "#d3f0d0", 0}
)

type label struct {
	shape
	text string
}

// figure is a topic, or a step with its stores below it. One without labels keeps a way free for an arrow that passes its column.
type figure struct {
	labels      []label
	from        []*figure // in the column before
	column      int
	x, y, width int
}

// band is a box with figures in columns. The first column has the topics that are read and the last those that are written: these two are outside of the box.
type band struct {
	title   string
	columns [][]*figure
}

// SVG is the topology as a picture, the same bytes each time. Each part is a box with its steps from left to right, between the topics that it reads and writes; stores hang below
// their steps. Parts are one below the other, and a topic is drawn wherever it is used: parts may read what they write, so that arrows between them would have no direction.
func (t *Topology) SVG() string {
	var bands []*band
	if len(t.Globals) > 0 {
		bands = append(bands, globalBand(t.Globals))
	}
	for _, p := range t.Parts {
		bands = append(bands, p.band())
	}
	var body strings.Builder
	width, height := 0, margin
	for _, b := range bands {
		right, bottom := b.arrange(height + titleHeight)
		b.draw(&body, height, bottom)
		width, height = max(width, right+margin), bottom+rowGap
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-family="monospace" font-size="12">
<title>application %[3]s</title>
<defs><marker id="head" markerWidth="8" markerHeight="8" refX="8" refY="4" orient="auto"><path d="M0 0L8 4L0 8z" fill="#555"/></marker></defs>
<rect width="%[1]d" height="%[2]d" fill="#fff"/>
%[4]s</svg>
`, width, height, escaped(t.Name), body.String())
}

func globalBand(topics []string) *band {
	b := &band{title: "everywhere", columns: make([][]*figure, 3)}
	for _, name := range topics {
		b.add(1, []label{{globalShape, "global table " + name}}, b.add(0, []label{{topicShape, name}}))
	}
	return b
}

// band has each node one column after the last of its parents, which were made before it.
func (p *Part) band() *band {
	b := &band{title: fmt.Sprint("part ", p.Number), columns: make([][]*figure, 1)}
	read, of := map[string]*figure{}, map[*node]*figure{}
	for _, topic := range p.Sources {
		read[topic] = b.add(0, []label{{topicShape, topic}})
	}
	for _, n := range p.nodes {
		var from []*figure
		if n.source != "" {
			from = append(from, read[n.source])
		}
		column := 1
		for _, parent := range n.parents {
			from, column = append(from, of[parent]), max(column, of[parent].column+1)
		}
		of[n] = b.add(column, n.labels(), from...)
	}
	last := len(b.columns)
	b.columns = append(b.columns, nil)
	for _, topic := range p.Sinks {
		var from []*figure
		for _, n := range p.nodes {
			if n.sink == topic {
				from = append(from, of[n])
			}
		}
		b.add(last, []label{{topicShape, topic}}, from...)
	}
	return b
}

func (n *node) labels() []label {
	out := []label{{stepShape, n.does}}
	switch { // the topic is at the other end of the arrow
	case n.source != "":
		out[0].text = "read"
	case n.sink != "":
		out[0].text = "write"
	}
	for _, s := range n.stores {
		out = append(out, label{storeShape, "store " + s})
	}
	if n.global != "" {
		out = append(out, label{globalShape, "global table " + n.global})
	}
	return out
}

// add puts a figure into a column, at most one after the last there is, with arrows from figures of any before it.
func (b *band) add(column int, labels []label, from ...*figure) *figure {
	f := &figure{labels: labels, column: column}
	for _, before := range from {
		for before.column < column-1 {
			before = b.add(before.column+1, nil, before)
		}
		f.from = append(f.from, before)
	}
	if column == len(b.columns) {
		b.columns = append(b.columns, nil)
	}
	b.columns[column] = append(b.columns[column], f)
	return f
}

// arrange gives the figures their places from top downwards, each as near as there is room to the height of what it comes from, and returns where they end.
func (b *band) arrange(top int) (right, bottom int) {
	x := margin
	for _, column := range b.columns {
		width := 0
		for _, f := range column {
			for _, before := range f.from {
				f.y += before.y
			}
			f.y /= max(1, len(f.from))
			for _, l := range f.labels {
				width = max(width, letterWidth*utf8.RuneCountInString(l.text)+2*margin)
			}
		}
		slices.SortStableFunc(column, func(f, g *figure) int { return cmp.Compare(f.y, g.y) })
		free := top
		for _, f := range column {
			f.x, f.y, f.width = x, max(f.y, free), width
			free = f.y + max(1, len(f.labels))*labelHeight + rowGap
		}
		right, bottom = x+width, max(bottom, free)
		x = right + columnGap
	}
	return right, bottom
}

func (b *band) draw(to *strings.Builder, top, bottom int) {
	first, last := b.columns[1][0], b.columns[len(b.columns)-2][0]
	left, right := first.x-columnGap/2, last.x+last.width+columnGap/2
	fmt.Fprintf(to, `<rect class="part" x="%d" y="%d" width="%d" height="%d" rx="8" fill="#f4f4f4" stroke="#aaa"/>`+"\n", left, top, right-left, bottom-top)
	fmt.Fprintf(to, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", left+margin, top+titleHeight*2/3, b.title)
	for _, f := range slices.Concat(b.columns...) {
		f.draw(to)
	}
}

func (f *figure) draw(to *strings.Builder) {
	y, end := f.y+labelHeight/2, `" marker-end="url(#head)`
	if len(f.labels) == 0 {
		end = fmt.Sprint("h", f.width)
	}
	for _, before := range f.from {
		fmt.Fprintf(to, `<path d="M%[1]d %[2]dC%[3]d %[2]d %[3]d %[4]d %[5]d %[4]d%[6]s" fill="none" stroke="#555"/>`+"\n",
			before.x+before.width, before.y+labelHeight/2, f.x-columnGap/2, y, f.x, end)
	}
	for i, l := range f.labels {
		top := f.y + i*labelHeight
		fmt.Fprintf(to, `<rect class="%s" x="%d" y="%d" width="%d" height="%d" rx="%d" fill="%s" stroke="#555"/>`+"\n", l.class, f.x, top, f.width, labelHeight, l.radius, l.fill)
		fmt.Fprintf(to, `<text x="%d" y="%d" text-anchor="middle">%s</text>`+"\n", f.x+f.width/2, top+labelHeight*2/3, escaped(l.text))
	}
}

func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder does not fail
	return b.String()
}
