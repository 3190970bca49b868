package avro

import (
	"errors"
	"slices"
	"strings"
)

const sampleSizeMax = 64 << 10

var sampleTimes = map[string]string{
	"date": "2026-01-31", "time": "12:00:00", "timestamp": "2026-01-31T12:00:00Z",
	"local-timestamp": "2026-01-31T12:00:00",
}

// sampler writes one value of a type. Where a record would contain itself, it takes null or an empty collection.
type sampler struct {
	jsonWriter
	enclosing []*node
}

// Sample returns a document that FromJSON accepts, unless the schema has no finite value or is very large.
func (s *Schema) Sample(message string) ([]byte, error) {
	if message != "" {
		return nil, errors.New("a message name applies only to Protobuf schemas")
	}
	var w sampler
	w.value(s.root, "text")
	return w.out, nil
}

func (w *sampler) avoids(n *node) bool {
	return slices.Contains(w.enclosing, n) || len(w.out) > sampleSizeMax
}

// value writes name as the content of a string.
func (w *sampler) value(n *node, name string) {
	switch family, _ := n.temporal(); {
	case family != "":
		w.quoted(sampleTimes[family])
	case n.logical == "uuid":
		w.quoted("00000000-0000-4000-8000-000000000000")
	case n.logical == "decimal":
		w.token(strings.TrimSuffix("0."+strings.Repeat("0", min(n.scale, 20)), "."))
	case n.kind == kindBoolean:
		w.token("false")
	case n.spelling() == jsonNumber:
		w.token("0")
	case n.kind == kindString:
		w.quoted(name)
	case n.kind == kindEnum && len(n.symbols) > 0:
		w.quoted(n.symbols[0])
	case n.kind == kindBytes, n.kind == kindFixed:
		w.quoted(strings.Repeat("0", min(n.size, 1024)))
	case n.kind == kindArray, n.kind == kindMap:
		w.collection(n, name)
	case n.kind == kindUnion:
		w.union(n, name)
	case n.kind == kindRecord && !w.avoids(n):
		w.enclosing = append(w.enclosing, n)
		w.token("{")
		for _, f := range n.fields {
			w.key(f.name)
			w.value(f.typ, f.name)
		}
		w.end('}')
		w.enclosing = w.enclosing[:len(w.enclosing)-1]
	default:
		w.token("null")
	}
}

func (w *sampler) collection(n *node, name string) {
	brackets := "[]"
	if n.kind == kindMap {
		brackets = "{}"
	}
	w.token(brackets[:1])
	if !w.avoids(n.items) {
		if n.kind == kindMap {
			w.key("key")
		}
		w.value(n.items, name)
	}
	w.end(brackets[1])
}

func (w *sampler) union(n *node, name string) {
	others := slices.DeleteFunc(slices.Clone(n.branches), func(b *node) bool { return b.kind == kindNull })
	at := slices.IndexFunc(others, func(b *node) bool { return !w.avoids(b) })
	switch {
	case at < 0:
		w.token("null")
	case len(others) > 1, len(others[at].fields) == 1 && n.hasWrapper(others[at].fields[0].name):
		w.token("{")
		w.key(others[at].fullName)
		w.value(others[at], name)
		w.end('}')
	default:
		w.value(others[at], name)
	}
}
