package columns

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

const (
	// valueColumn has a value that is no struct.
	valueColumn = "value"
	// besideValue is the field name of the JSON key "value" in a table whose valueColumn has undecoded values.
	besideValue = "value.json"
)

// Tree maps the keys of JSON documents to columns of a table. Read converts documents by it. Infer and Declare add
// columns to it, which the table must then get: a tree that has grown is good only for Shape.
//
// All that a tree knows is in the table, so every writer of the table converts a document alike.
type Tree struct {
	root     *node
	count    int  // of all fields, at any depth
	rawValue bool // valueColumn has undecoded values
	shape    *Shape
	objects  uint64 // that Read has begun
	rest     []byte // scratch
}

// node is a column, or a part of one.
type node struct {
	format.Type        // without Fields
	key, name   string // in documents, and of the Member
	parts       []*node
	index       map[string]int // of a struct's parts, by key
	fresh       bool           // the table does not have it, so its type may still change
	object      uint64         // the last one that had its key
}

// NewTree returns the tree of a table's values.
func NewTree(fields []format.Field, sources Sources) *Tree {
	t := &Tree{root: &node{Type: format.Type{Kind: format.Struct}}, rawValue: hasRawValue(fields)}
	for _, f := range fields {
		if !isReserved(f.Name) && (f.Name != valueColumn || !t.rawValue) {
			n := t.nodeOf(f, sources)
			if t.rawValue && n.key == besideValue {
				n.key = valueColumn
			}
			t.root.add(n)
		}
	}
	return t
}

// NewKeyTree returns the tree of the column DecodedKey.
func NewKeyTree(fields []format.Field, sources Sources) *Tree {
	t := &Tree{root: &node{Type: format.Type{Kind: format.Struct}}}
	if at := Index(fields, DecodedKey); at >= 0 {
		t.root.add(t.nodeOf(fields[at], sources))
	}
	return t
}

// Index returns the position of a column, or -1.
func Index(fields []format.Field, name string) int {
	return slices.IndexFunc(fields, func(f format.Field) bool { return f.Name == name })
}

// isReserved ignores case, as most engines do.
func isReserved(name string) bool {
	return len(name) >= len(ReservedPrefix) && strings.EqualFold(name[:len(ReservedPrefix)], ReservedPrefix)
}

// hasRawValue reports whether the table began with the format bytes or string. In a table that began with JSON,
// Overflow is older than all columns of values.
func hasRawValue(fields []format.Field) bool {
	at, overflow := Index(fields, valueColumn), Index(fields, Overflow)
	if at < 0 {
		return false
	}
	precedesJSON := func(f format.Field) bool { return overflow < 0 || f.ID < fields[overflow].ID }
	isOnly := !slices.ContainsFunc(fields, func(f format.Field) bool {
		return f.Name != valueColumn && !isReserved(f.Name) && precedesJSON(f)
	})
	kind := fields[at].Type.Kind
	return kind == format.Binary || kind == format.String && isOnly && precedesJSON(fields[at])
}

func (t *Tree) nodeOf(f format.Field, sources Sources) *node {
	name := fieldName(&f, sources[f.ID])
	n := &node{Type: f.Type, key: name, name: name}
	n.Fields = nil
	t.count++
	for _, part := range f.Type.Fields {
		n.add(t.nodeOf(part, sources))
	}
	return n
}

func (n *node) add(part *node) {
	if n.index == nil {
		n.index = map[string]int{}
	}
	n.index[part.key] = len(n.parts)
	n.parts = append(n.parts, part)
}

// part returns the field of a struct that has a key, or nil.
func (n *node) part(key string) *node {
	if at, ok := n.index[key]; ok {
		return n.parts[at]
	}
	return nil
}

// Shape returns the shape of what Read returns.
func (t *Tree) Shape() *Shape {
	if t.shape == nil {
		t.shape = t.root.shape()
	}
	return t.shape
}

func (n *node) shape() *Shape {
	s := &Shape{Kind: n.Kind, Precision: n.Precision, Scale: n.Scale, Inferred: true, scratch: true}
	for i, part := range n.parts {
		s.Members = append(s.Members, &Member{Name: part.name, Shape: part.shape(), Get: field(i)})
	}
	return s
}
