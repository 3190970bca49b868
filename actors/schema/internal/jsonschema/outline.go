package jsonschema

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Outline is a schema or subschema with $ref resolved, for mapping it to another type system. It may have cycles.
type Outline struct {
	Keywords   map[string]any // as written, including unknown ones; nil for the schemas true and false
	Properties map[string]*Outline
	Additional *Outline   // additionalProperties, if that is an object
	Items      *Outline   // nil for a tuple
	Choices    []*Outline // oneOf, or else anyOf
	Parts      []*Outline // the target of $ref, and allOf

	node *node
}

// Decode parses a document into the values that Accepts takes. Numbers are json.Number.
func Decode(document []byte) (any, error) { return decode(document) }

// Accepts reports whether value is valid. size is the length of its document, which bounds the work.
func (o *Outline) Accepts(value any, size int) bool {
	b := budget{steps: validationSteps + validationStepsPerByte*size}
	return b.charge(o.node, value, 0) && o.node.Validate(value) == nil
}

// Outline returns the structure of s. refs are those that it was parsed with.
func (s *Schema) Outline(refs []struct{ Name, Text string }) (*Outline, error) {
	if s.isDynamic() {
		return nil, errDynamic
	}
	// The keywords must come from the documents that the compiler saw, which may have been repaired.
	compiled, used, err := compile(s.canonical, refs)
	if err != nil {
		return nil, err
	}
	l := &loader{
		refs: refs, loads: make([]int, len(refs)), anchors: map[string]bool{},
		repairs: used.repairs, segments: used.segments,
	}
	root, err := l.read(s.canonical)
	o := outliner{loader: l, documents: map[string]any{rootURL: root}, done: map[*node]*Outline{}}
	outline := o.outline(compiled)
	return outline, errors.Join(err, o.err)
}

type outliner struct {
	loader    *loader
	documents map[string]any // by URL
	done      map[*node]*Outline
	err       error
}

func (o *outliner) outline(n *node) *Outline {
	if n == nil || o.done[n] != nil {
		return o.done[n]
	}
	if strings.HasPrefix(n.Title, unloadedTitle) { // a URL without a reference counts as any value
		return &Outline{node: n}
	}
	out := &Outline{Keywords: o.keywords(n.Location), Properties: map[string]*Outline{}, node: n}
	o.done[n] = out
	out.Parts = o.outlines(conjuncts(n))
	out.Choices = o.outlines(n.OneOf)
	if out.Choices == nil {
		out.Choices = o.outlines(n.AnyOf)
	}
	for name, property := range n.Properties {
		out.Properties[name] = o.outline(property)
	}
	if others, ok := n.AdditionalProperties.(*node); ok {
		out.Additional = o.outline(others)
	}
	if prefix, rest := items(n); len(prefix) == 0 {
		out.Items = o.outline(rest)
	}
	return out
}

func (o *outliner) outlines(nodes []*node) (all []*Outline) {
	for _, n := range nodes {
		all = append(all, o.outline(n))
	}
	return all
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// keywords finds the source of a compiled schema, whose location is the URL of a document and a JSON pointer.
func (o *outliner) keywords(location string) map[string]any {
	address, pointer, _ := strings.Cut(location, "#")
	value, ok := o.documents[address]
	if !ok {
		value, _ = o.loader.Load(address) // fails for a built-in metaschema, which then counts as any value
		o.documents[address] = value
	}
	for _, step := range slices.Delete(strings.Split(pointer, "/"), 0, 1) {
		step, err := url.PathUnescape(step)
		o.err = errors.Join(o.err, err)
		switch parent := value.(type) {
		case map[string]any:
			value = parent[pointerEscapes.Replace(step)]
		case []any:
			if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(parent) {
				value = parent[i]
			}
		}
	}
	keywords, _ := value.(map[string]any)
	return keywords
}
