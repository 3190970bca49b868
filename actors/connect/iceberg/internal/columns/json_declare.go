package columns

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/schema"
)

// declareStepsMax bounds the work for one JSON Schema, whose references are expanded at each use.
const declareStepsMax = 200_000

// alternatives are the subschemas that may describe a value: one, and those in its $ref, allOf, oneOf and anyOf.
type alternatives []*schema.JSONModel

func (a alternatives) with(models ...*schema.JSONModel) alternatives {
	for _, m := range models {
		if m != nil && !slices.Contains(a, m) {
			a = append(a, m).with(m.Parts...).with(m.Choices...)
		}
	}
	return a
}

func (a alternatives) properties() map[string]alternatives {
	all := map[string]alternatives{}
	for _, m := range a {
		for name, property := range m.Properties {
			all[name] = all[name].with(property)
		}
	}
	return all
}

// element returns the subschemas of a list's elements or a map's values.
func (a alternatives) element(of format.Kind) (all alternatives) {
	for _, m := range a {
		if of == format.List {
			all = all.with(m.Items)
		} else {
			all = all.with(m.Additional)
		}
	}
	return all
}

var (
	declaredKinds = map[any]format.Kind{
		"boolean": format.Boolean, "integer": format.Long, "number": format.Double, "string": format.String,
		"array": format.List, "object": format.Struct,
	}
	declaredFormats = map[string]format.Kind{"date": format.Date, "date-time": format.TimestampTZ}
)

// kinds returns the kinds that a subschema declares, or that its other keywords imply.
func kinds(m *schema.JSONModel) (all []format.Kind) {
	names, _ := m.Keywords["type"].([]any)
	if name, ok := m.Keywords["type"].(string); ok {
		names = []any{name}
	}
	for _, name := range names {
		all = append(all, declaredKinds[fmt.Sprint(name)])
	}
	if names != nil {
		return all
	}
	symbols, _ := m.Keywords["enum"].([]any)
	for _, symbol := range append(slices.Clip(symbols), m.Keywords["const"]) {
		switch symbol.(type) {
		case string:
			all = append(all, format.String)
		case bool:
			all = append(all, format.Boolean)
		case json.Number:
			all = append(all, format.Double)
		}
	}
	if len(m.Properties) > 0 || m.Additional != nil {
		all = append(all, format.Struct)
	} else if m.Items != nil {
		all = append(all, format.List)
	}
	return all
}

// kind returns the first kind that is declared, or nothing. Values of the others go to the overflow.
func (a alternatives) kind() format.Kind {
	var all []format.Kind
	var time format.Kind
	hasProperties := false
	for _, m := range a {
		all = append(all, kinds(m)...)
		if name, _ := m.Keywords["format"].(string); time == "" {
			time = declaredFormats[name]
		}
		hasProperties = hasProperties || len(m.Properties) > 0
	}
	all = slices.DeleteFunc(all, func(k format.Kind) bool { return k == "" })
	switch {
	case len(all) == 0:
		return time
	case all[0] == format.String && time != "":
		return time
	case all[0] == format.Long && slices.Contains(all, format.Double):
		return format.Double
	case all[0] == format.Struct && !hasProperties:
		return format.Map
	}
	return all[0]
}

// declarer is the state of one Declare.
type declarer struct {
	grower
	depth int // of this pass
	steps int
	open  []*schema.JSONModel // of the structs around the current value
}

// Declare adds columns for what a JSON Schema declares. The upper levels come first, in case not all fit. It reports
// whether the schema declares any column.
func (t *Tree) Declare(model *schema.JSONModel, how Growth) (_ Grown, declares bool) {
	d := declarer{grower: grower{Tree: t, Growth: how}}
	root := alternatives{}.with(model)
	hasProperties := len(root.properties()) > 0
	isValue := !hasProperties && root.kind() != "" && root.kind() != format.Map
	for d.depth = 1; d.depth <= jsonDepthMax && !d.Full; d.depth++ {
		if hasProperties {
			d.declareParts(t.root, root, place{})
		} else if isValue {
			d.declareMember(t.root, valueColumn, root, place{})
		}
	}
	return d.Grown, hasProperties || isValue && t.root.part(valueColumn) != nil
}

func (d *declarer) declareMember(n *node, key string, a alternatives, p place) {
	if part := n.part(key); part != nil {
		d.declareParts(part, a, d.below(p, key))
	} else if !d.canName(n, key) {
		return
	} else if part := d.declare(a, d.below(p, key)); part != nil {
		d.attach(n, key, part)
	}
}

// declare returns the new node for a value, or nil.
func (d *declarer) declare(a alternatives, p place) *node {
	kind := a.kind()
	if kind == "" {
		return nil
	} else if isTime(kind) && strings.HasPrefix(d.Partitions[p.path], "truncate") {
		kind = format.String
	}
	return d.newNode(kind, p, func(n *node) { d.declareParts(n, a, p) })
}

// declareParts leaves out a type within itself.
func (d *declarer) declareParts(n *node, a alternatives, p place) {
	d.steps += 1 + len(a)
	if !n.Kind.IsNested() || p.depth >= d.depth || d.steps > declareStepsMax {
		return
	}
	if n.Kind != format.Struct && len(n.parts) == 0 {
		n.setElement(d.declare(a.element(n.Kind), p.element()))
		return
	} else if n.Kind != format.Struct {
		d.declareParts(n.parts[len(n.parts)-1], a.element(n.Kind), p.element())
		return
	}
	fresh := slices.DeleteFunc(slices.Clone(a), func(m *schema.JSONModel) bool {
		return len(m.Properties) == 0 || slices.Contains(d.open, m)
	})
	if len(fresh) == 0 {
		return
	}
	d.open = append(d.open, fresh...)
	properties := a.properties()
	d.steps += len(properties)
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		d.declareMember(n, key, properties[key], p)
	}
	d.open = d.open[:len(d.open)-len(fresh)]
}

// DeclareTimes turns string fields of a JSON Schema's shape into dates and timestamps, if the schema declares them as
// such and wanted returns true for their path.
func DeclareTimes(s *Shape, model *schema.JSONModel, wanted func(path string) bool) {
	declareTimes(s, alternatives{}.with(model), "", wanted)
}

var errNotTime = errors.New("the string is not a date or a date-time in UTC with at most microseconds")

func declareTimes(s *Shape, a alternatives, prefix string, wanted func(string) bool) {
	if s.Kind != format.Struct {
		return
	}
	properties := a.properties()
	for _, m := range s.Members {
		path, kind := prefix+strings.ReplaceAll(m.Name, ".", "_"), properties[m.Name].kind()
		declareTimes(m.Shape, properties[m.Name], path+".", wanted)
		if m.Shape.Kind != format.String || !isTime(kind) || !wanted(path) {
			continue
		}
		m.Shape = scalar(kind, func(text string) (any, error) {
			if cell, exact := textCell(kind, text); exact {
				return cell, nil
			}
			return nil, errNotTime
		})
	}
}
