package jsonschema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

// shapesMax bounds the work for one schema: a type is expanded at each of its uses.
const shapesMax = 50_000

// shape says how the JSON values of one subschema become values of schema.
type shape struct {
	schema   *connect.Schema
	model    *schema.JSONModel
	isText   bool     // any JSON, kept as text
	isUnion  bool     // children are the branches
	children []*shape // the fields of a struct, the key and value of a map, or the element of an array
	declared map[string]bool
}

func (s *shape) orNull() *shape {
	optional := *s
	optional.schema = s.schema.OrNull()
	return &optional
}

func textShape() *shape {
	text := &connect.Schema{Type: connect.TypeString, Name: textName, Version: 1, Optional: true}
	return &shape{schema: text, isText: true}
}

// view is a subschema with all that it includes through $ref and allOf.
type view []*schema.JSONModel

func (v view) with(models ...*schema.JSONModel) view {
	for _, m := range models {
		if m != nil && !slices.Contains(v, m) {
			v = append(v, m).with(m.Parts...)
		}
	}
	return v
}

func (v view) keyword(name string) any {
	for _, m := range v {
		if value, ok := m.Keywords[name]; ok {
			return value
		}
	}
	return nil
}

func (v view) text(name string) string {
	text, _ := v.keyword(name).(string)
	return text
}

func (v view) number(name string, fallback int) int {
	number, _ := v.keyword(name).(json.Number)
	if n, err := strconv.Atoi(string(number)); err == nil {
		return n
	}
	return fallback
}

// index is the position of a field or branch. Those without one come last.
func (v view) index() int { return v.number(indexKeyword, math.MaxInt) }

func (v view) each(get func(*schema.JSONModel) *schema.JSONModel) (all view) {
	for _, m := range v {
		all = all.with(get(m))
	}
	return all
}

func (v view) properties() map[string]view {
	all := map[string]view{}
	for _, m := range v {
		for name, property := range m.Properties {
			all[name] = all[name].with(property)
		}
	}
	return all
}

func (v view) requires(name string) bool {
	return slices.ContainsFunc(v, func(m *schema.JSONModel) bool {
		required, _ := m.Keywords["required"].([]any)
		return slices.Contains(required, any(name))
	})
}

func (v view) choices() []*schema.JSONModel {
	for _, m := range v {
		if m.Choices != nil {
			return m.Choices
		}
	}
	return nil
}

// symbols returns the values that enum or const allow.
func (v view) symbols() []any {
	if only := v.keyword("const"); only != nil {
		return []any{only}
	}
	symbols, _ := v.keyword("enum").([]any)
	return symbols
}

// types returns the declared JSON types, or those that other keywords imply. None means any.
func (v view) types() (types []string) {
	switch declared := v.keyword("type").(type) {
	case string:
		return []string{declared}
	case []any:
		for _, name := range declared {
			types = append(types, fmt.Sprint(name))
		}
		return types
	}
	for _, symbol := range v.symbols() {
		if name := jsonType(symbol); !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	if types == nil && len(v.properties()) > 0 {
		return []string{"object"}
	}
	return types
}

// mapper derives shapes from a schema.
type mapper struct {
	ReadOptions
	active map[*schema.JSONModel]int // the subschemas that enclose the current one
	count  int
}

func (m *mapper) shape(v view) (*shape, error) {
	m.count += 1 + len(v)
	if m.count > shapesMax {
		return nil, fmt.Errorf("the schema has more than %d elements with all references expanded", shapesMax)
	}
	nested := slices.DeleteFunc(slices.Clone(v), func(part *schema.JSONModel) bool {
		return len(part.Properties)+len(part.Choices) == 0 && part.Items == nil && part.Additional == nil
	})
	if len(nested) > 0 && !slices.ContainsFunc(nested, func(p *schema.JSONModel) bool { return m.active[p] == 0 }) {
		return textShape(), nil // recursive
	}
	for _, part := range nested {
		m.active[part]++
		defer func() { m.active[part]-- }()
	}
	branches, nullable, err := m.branches(v)
	if err != nil {
		return nil, err
	}
	s := union(branches)
	if nullable {
		s = s.orNull()
	}
	if value := v.keyword("default"); value != nil && !s.isUnion {
		r := reading{ReadOptions: m.ReadOptions, cells: cellsMin}
		if converted, err := r.value(s, value); err == nil { // a default need not be valid
			s.schema = s.schema.Clone()
			s.schema.Default = converted
		}
	}
	return s, nil
}

// branches returns a shape for each alternative other than null.
func (m *mapper) branches(v view) (branches []*shape, nullable bool, err error) {
	types, choices := v.types(), v.choices()
	nullable = slices.Contains(types, "null")
	// Beside a scalar type or properties, choices usually only constrain the values.
	if slices.ContainsFunc(choices, addsStructure) && len(v.properties()) > 0 {
		return nil, true, nil
	} else if choices == nil || types != nil && !slices.ContainsFunc(choices, addsStructure) {
		for _, name := range slices.DeleteFunc(types, func(name string) bool { return name == "null" }) {
			branch, err := m.typed(v, name)
			if err != nil {
				return nil, false, err
			}
			branches = append(branches, branch)
		}
		return branches, nullable, nil
	}
	for _, choice := range choices {
		if slices.Equal(view{}.with(choice).types(), []string{"null"}) {
			nullable = true
			continue
		}
		branch, err := m.shape(view{}.with(choice))
		if err != nil {
			return nil, false, err
		}
		branch.model, nullable = choice, nullable || branch.schema.Optional
		branches = append(branches, branch)
	}
	slices.SortStableFunc(branches, func(a, b *shape) int {
		return cmp.Compare(view{a.model}.index(), view{b.model}.index())
	})
	return branches, nullable, nil
}

func addsStructure(choice *schema.JSONModel) bool {
	return slices.ContainsFunc(view{}.with(choice), func(m *schema.JSONModel) bool {
		return len(m.Properties) > 0 || m.Items != nil || m.Additional != nil
	})
}

func union(branches []*shape) *shape {
	switch len(branches) {
	case 0:
		return textShape()
	case 1:
		return branches[0]
	}
	s := &shape{schema: &connect.Schema{Type: connect.TypeStruct, Name: unionName}, isUnion: true, children: branches}
	for i, branch := range branches {
		field := branch.schema.Clone()
		field.Optional, field.Default = true, nil // with a default, the branch would always look set
		name := fmt.Sprint(unionName, ".field.", i)
		s.schema.Fields = append(s.schema.Fields, connect.Field{Name: name, Schema: field})
	}
	return s
}

var numberTypes = map[string]connect.Type{
	"int8": connect.TypeInt8, "int16": connect.TypeInt16, "int32": connect.TypeInt32, "int64": connect.TypeInt64,
	"float32": connect.TypeFloat32, "float64": connect.TypeFloat64, "bytes": connect.TypeBytes,
	"integer": connect.TypeInt64, "number": connect.TypeFloat64,
}

// typed returns the shape for the values of one JSON type.
func (m *mapper) typed(v view, jsonType string) (s *shape, err error) {
	s = &shape{schema: &connect.Schema{Type: connect.TypeString}}
	switch own := v.text(typeKeyword); {
	case jsonType == "boolean":
		s.schema.Type = connect.TypeBoolean
	case jsonType == "string" && own == "bytes":
		s.schema.Type = connect.TypeBytes
	case jsonType == "array":
		s, err = m.array(v)
	case jsonType == "object":
		s, err = m.object(v)
	case jsonType != "string":
		s.schema.Type = numberTypes[cmp.Or(own, jsonType)]
		if s.schema.Type == 0 {
			err = fmt.Errorf("%s %q is not a type of numbers", typeKeyword, own)
		}
	}
	if err != nil || s.isText {
		return s, err
	}
	return s, describe(s.schema, v)
}

func (m *mapper) array(v view) (*shape, error) {
	items := v.each(func(part *schema.JSONModel) *schema.JSONModel { return part.Items })
	if entry := items.properties(); v.text(typeKeyword) == "map" && entry["key"] != nil && entry["value"] != nil {
		key, err := m.shape(entry["key"])
		if err != nil {
			return nil, err
		} else if key.schema.Type > connect.TypeString {
			return nil, fmt.Errorf("keys of a map cannot be of type %s", key.schema.Type)
		}
		return m.mapOf(key, entry["value"])
	}
	element, err := m.shape(items)
	if err != nil {
		return nil, err
	}
	s := &connect.Schema{Type: connect.TypeArray, Element: element.schema}
	return &shape{schema: s, children: []*shape{element}}, nil
}

func (m *mapper) mapOf(key *shape, values view) (*shape, error) {
	value, err := m.shape(values)
	if err != nil {
		return nil, err
	}
	s := &connect.Schema{Type: connect.TypeMap, Key: key.schema, Element: value.schema}
	return &shape{schema: s, children: []*shape{key, value}}, nil
}

func (m *mapper) object(v view) (*shape, error) {
	properties := v.properties()
	others := v.each(func(part *schema.JSONModel) *schema.JSONModel { return part.Additional })
	switch isEmpty := v.keyword("additionalProperties") == false || v.keyword(indexKeyword) != nil; {
	case len(properties) > 0:
	case v.keyword("patternProperties") != nil:
		return textShape(), nil
	case others != nil:
		return m.mapOf(&shape{schema: connect.StringSchema}, others)
	case !isEmpty && v.keyword("properties") == nil:
		return textShape(), nil
	}
	names := slices.Sorted(maps.Keys(properties))
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Compare(properties[a].index(), properties[b].index())
	})
	s := &shape{schema: &connect.Schema{Type: connect.TypeStruct}, declared: map[string]bool{}}
	for _, name := range names {
		field, err := m.shape(properties[name])
		if err != nil {
			return nil, fmt.Errorf("property %s: %w", name, err)
		}
		// A converter lists no property as required: it writes oneOf with null for the optional ones.
		derived := properties[name].keyword(indexKeyword) != nil
		if !v.requires(name) && (m.NonRequired == AllOptional || m.NonRequired == OptionalUnlessDerived && !derived) {
			field = field.orNull()
		}
		s.schema.Fields = append(s.schema.Fields, connect.Field{Name: name, Schema: field.schema})
		s.children, s.declared[name] = append(s.children, field), true
	}
	return s, nil
}

var logicalTypes = map[string]connect.Type{
	connect.DecimalName: connect.TypeBytes, connect.DateName: connect.TypeInt32, connect.TimeName: connect.TypeInt32,
	connect.TimestampName: connect.TypeInt64,
}

// describe copies the keywords that schemas of all types have.
func describe(s *connect.Schema, v view) error {
	s.Name, s.Doc, s.Version = v.text("title"), v.text("description"), v.number(versionKeyword, 0)
	parameters := map[string]string{}
	given, _ := v.keyword(parametersKeyword).(object)
	for name, value := range given {
		parameters[name] = fmt.Sprint(value)
	}
	for _, symbol := range v.symbols() {
		if text, ok := symbol.(string); ok && s.Type == connect.TypeString {
			parameters[enumParameter], parameters[enumParameter+"."+text] = "", text
		}
	}
	if len(parameters) > 0 {
		s.Parameters = parameters
	}
	if want, ok := logicalTypes[s.Name]; ok && want != s.Type {
		return fmt.Errorf("%s needs %s %q", s.Name, typeKeyword, want)
	} else if s.Name == unionName {
		return errors.New("the title " + unionName + " is reserved for oneOf")
	}
	return nil
}
