package avro

import (
	"slices"
	"strconv"
	"unicode/utf8"

	library "github.com/twmb/avro"
)

// detail says how much of a schema the library gets. None of it changes how a payload is encoded.
type detail int

const (
	everything detail = iota
	withoutDefaults
	typesOnly // also without aliases and the properties of fields
)

var logicalAttributes = []string{"logicalType", "precision", "scale"}

// Library returns the schema with its references in the library's model. The library is stricter than Parse, so
// invalid defaults and logical types are left out. If it still refuses, all defaults go, and then the aliases.
func (s *Schema) Library(options ...library.SchemaOpt) (parsed *library.Schema, err error) {
	options = append([]library.SchemaOpt{library.WithLaxNames(nil)}, options...)
	for d := everything; d <= typesOnly; d++ {
		w := inliner{renderer: renderer{known: map[*node]bool{}}, detail: d}
		w.inline(s.root)
		if parsed, err = library.Parse(string(w.out), options...); err == nil {
			break
		}
	}
	return parsed, err
}

// inliner writes one document that defines each named type at its first use, and refers to it by its full name.
type inliner struct {
	renderer
	detail   detail
	defaults defaultsCheck
}

func (w *inliner) inline(n *node) {
	switch {
	case w.known[n]:
		w.quoted(n.fullName)
		return
	case n.kind == kindUnion:
		w.token("[")
		for _, branch := range n.branches {
			w.inline(branch)
		}
		w.end(']')
		return
	}
	w.token("{")
	w.key("type").quoted(kindNames[n.kind])
	if n.isNamed() {
		w.define(n)
	} else if n.items != nil {
		w.key(itemsKey(n))
		w.inline(n.items)
	}
	if n.logical != "" {
		w.key("logicalType").quoted(n.logical)
	}
	if n.logical == "decimal" {
		w.key("precision").token(strconv.Itoa(n.precision))
		w.key("scale").token(strconv.Itoa(n.scale))
	}
	w.annotate(n.source, slices.Concat(enumAttributes, logicalAttributes))
	w.end('}')
}

func (w *inliner) define(n *node) {
	w.known[n] = true
	w.key("name").quoted(n.name)
	w.key("namespace").quoted(n.namespace)
	if w.detail < typesOnly {
		w.aliases(n.aliases, n.namespace)
	}
	switch n.kind {
	case kindRecord:
		w.key("fields").token("[")
		for _, f := range n.fields {
			w.inlineField(f)
		}
		w.end(']')
	case kindEnum:
		w.key("symbols").token("[")
		for _, symbol := range n.symbols {
			w.quoted(symbol)
		}
		w.end(']')
		if symbol := n.source.get("default"); symbol != nil && w.isUsable(n, symbol) {
			w.key("default").quoted(symbol.text)
		}
	default:
		w.key("size").token(strconv.Itoa(n.size))
	}
}

func (w *inliner) inlineField(f field) {
	w.token("{")
	w.key("name").quoted(f.name)
	w.key("type")
	w.inline(f.typ)
	if x, ok := f.quotedFloat(); ok && w.detail == everything {
		w.key("default").token(javaDouble(x))
	} else if f.defaultValue != nil && w.detail == everything && w.isUsable(f.typ, f.defaultValue) {
		w.key("default")
		w.value(f.defaultValue, f.typ)
	}
	if w.detail < typesOnly {
		w.aliases(f.aliases, "")
		w.annotate(f.source, fieldAttributes)
	}
	w.end('}')
}

// isUsable adds to Java's check of a default that an enum has the symbol, and a fixed that size.
func (w *inliner) isUsable(n *node, v *value) bool {
	switch n.kind {
	case kindUnion:
		return slices.ContainsFunc(n.branches, func(branch *node) bool { return w.isUsable(branch, v) })
	case kindEnum:
		_, ok := n.index[v.text]
		return ok && v.is(jsonString)
	case kindFixed:
		return v.is(jsonString) && utf8.RuneCountInString(v.text) == n.size
	}
	return w.defaults.valid(n, v)
}

// annotate writes the doc of an object, and its members other than attributes.
func (w *inliner) annotate(object *value, attributes []string) {
	if doc := object.get("doc"); doc.is(jsonString) {
		w.key("doc").quoted(doc.text)
	}
	w.members(w.properties(object, attributes, nil), nil)
}
