package jsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"math/big"
	"slices"
	"strings"
)

const sampleValuesMax = 2000

var sampleFormats = map[string]string{
	"date": "2026-01-31", "time": "12:00:00Z", "date-time": "2026-01-31T12:00:00Z", "duration": "PT1S",
	"email": "user@example.com", "hostname": "example.com", "uri": "https://example.com/", "ipv4": "192.0.2.1",
	"ipv6": "2001:db8::1", "uuid": "00000000-0000-4000-8000-000000000000",
}

// Sample returns a document with every declared property. It follows types, constants, formats and bounds, but neither
// patterns nor conditions.
func (s *Schema) Sample(message string) ([]byte, error) {
	if message != "" {
		return nil, errors.New("a message name applies only to Protobuf schemas")
	}
	value, _ := new(sampler).value(s.root, "text", nil)
	return json.Marshal(value)
}

type sampler struct{ values int }

// flatten returns s and the subschemas that its sample also satisfies: of a union, the first branch that is not null.
func flatten(all []*node, s *node) []*node {
	if s == nil || slices.Contains(all, s) {
		return all
	}
	all = append(all, s)
	subs := conjuncts(s)
	for _, branches := range [][]*node{s.AnyOf, s.OneOf} {
		if at := slices.IndexFunc(branches, func(b *node) bool { return typesOf(b) != typeNull }); at >= 0 {
			subs = append(subs, branches[at])
		}
	}
	for _, sub := range subs {
		all = flatten(all, sub)
	}
	return all
}

// value returns false for a schema that encloses itself or accepts nothing. name is the content of a string.
func (w *sampler) value(s *node, name string, enclosing []*node) (any, bool) {
	all, types := flatten(nil, s), typesOf(anything)
	for _, n := range all {
		w.values++
		switch {
		case w.values > sampleValuesMax, len(n.Properties) > 0 && slices.Contains(enclosing, n):
			return nil, false
		case len(n.Examples) > 0:
			return n.Examples[0], true
		case n.Const != nil:
			return *n.Const, true
		case n.Enum != nil && len(n.Enum.Values) > 0:
			return n.Enum.Values[0], true
		}
		types &= typesOf(n)
	}
	enclosing = slices.Concat(enclosing, all)
	switch {
	case len(enclosing) > 200:
		return nil, false
	case types&typeObject != 0:
		return w.object(all, enclosing), true
	case types&typeArray != 0:
		return w.array(all, name, enclosing), true
	case types&typeString != 0:
		return sampleString(all, name), true
	case types&typeInteger != 0:
		return sampleNumber(all), true
	case types&typeBoolean != 0:
		return false, true
	}
	return nil, types != 0
}

func (w *sampler) object(all, enclosing []*node) map[string]any {
	out := map[string]any{}
	for _, n := range all {
		for _, name := range slices.Sorted(maps.Keys(n.Properties)) {
			if value, ok := w.value(n.Properties[name], name, enclosing); ok {
				out[name] = value
			}
		}
		for _, name := range n.Required {
			if _, ok := out[name]; !ok {
				out[name] = nil
			}
		}
	}
	return out
}

func (w *sampler) array(all []*node, name string, enclosing []*node) []any {
	out := []any{}
	for _, n := range all {
		prefix, rest := items(n)
		for i := len(out); i < max(len(prefix), *cmp.Or(n.MinItems, new(0)), len(present(rest))); i++ {
			value, ok := w.value(cmp.Or(itemAt(prefix, rest, i), anything), name, enclosing)
			if !ok {
				break
			}
			out = append(out, value)
		}
	}
	return out
}

func sampleString(all []*node, name string) string {
	text := []rune(name)
	for _, n := range all {
		if n.Format != nil && sampleFormats[n.Format.Name] != "" {
			return sampleFormats[n.Format.Name]
		}
		padding := min(*cmp.Or(n.MinLength, new(0)), 1024) - len(text)
		text = append(text, []rune(strings.Repeat("x", max(0, padding)))...)
		text = text[:min(len(text), *cmp.Or(n.MaxLength, new(len(text))))]
	}
	return string(text)
}

// sampleNumber returns 0, or the nearest bound.
func sampleNumber(all []*node) json.Number {
	x := new(big.Rat)
	for _, n := range all {
		switch {
		case n.Minimum != nil && x.Cmp(n.Minimum) < 0:
			x.Set(n.Minimum)
		case n.ExclusiveMinimum != nil && x.Cmp(n.ExclusiveMinimum) <= 0:
			x.Add(n.ExclusiveMinimum, big.NewRat(1, 1))
		case n.Maximum != nil && x.Cmp(n.Maximum) > 0:
			x.Set(n.Maximum)
		case n.ExclusiveMaximum != nil && x.Cmp(n.ExclusiveMaximum) >= 0:
			x.Sub(n.ExclusiveMaximum, big.NewRat(1, 1))
		}
	}
	digits, _ := x.FloatPrec()
	return json.Number(x.FloatString(min(digits, 20)))
}
