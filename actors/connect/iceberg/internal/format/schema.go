// Package format is version 2 of Apache Iceberg's table format: schemas, partition specs, table metadata and manifests.
// It does no I/O, and knows nothing of topics.
//
// Source: format/spec.md of apache/iceberg.
package format

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Kind is the name of a type. A column that another engine has added may also be uuid or fixed[N].
type Kind string

// The kinds, with the Go types of their values.
const (
	Boolean     Kind = "boolean"     // bool
	Int         Kind = "int"         // int32
	Long        Kind = "long"        // int64
	Float       Kind = "float"       // float32
	Double      Kind = "double"      // float64
	Decimal     Kind = "decimal"     // connect.Decimal
	Date        Kind = "date"        // int32: days since 1970
	Time        Kind = "time"        // int64: microseconds since midnight
	Timestamp   Kind = "timestamp"   // int64: microseconds since 1970, in no time zone
	TimestampTZ Kind = "timestamptz" // int64: microseconds since 1970 UTC
	String      Kind = "string"      // string
	Binary      Kind = "binary"      // []byte
	Struct      Kind = "struct"
	List        Kind = "list"
	Map         Kind = "map"
)

// PrecisionMax is the most digits that a decimal has.
const PrecisionMax = 38

// Type is the type of a field.
type Type struct {
	Kind             Kind
	Precision, Scale int // of a decimal
	// Fields are those of a struct, the element of a list, or the key and the value of a map.
	Fields []Field
}

// Field is a column, or a part of one. Its ID survives renames.
type Field struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Type     Type   `json:"type"`
	Doc      string `json:"doc,omitempty"`
}

// UnmarshalJSON refuses a field without a type, which would be written back as a type that no reader knows.
func (f *Field) UnmarshalJSON(b []byte) error {
	type plain Field
	err := json.Unmarshal(b, (*plain)(f))
	if err == nil && f.Type.Kind == "" {
		return fmt.Errorf("the field %.200q has no type", f.Name)
	}
	return err
}

// Schema is one version of a table's columns.
type Schema struct {
	Type        Kind    `json:"type"` // always Struct
	ID          int     `json:"schema-id"`
	Identifiers []int   `json:"identifier-field-ids,omitempty"`
	Fields      []Field `json:"fields"`
}

// IsNested reports whether the type has Fields.
func (k Kind) IsNested() bool { return k == Struct || k == List || k == Map }

// String returns the name of a type, without its fields.
func (t Type) String() string {
	if t.Kind == Decimal {
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	}
	return string(t.Kind)
}

// nested is the JSON form of structs, lists and maps.
type nested struct {
	Type            Kind    `json:"type"`
	Fields          []Field `json:"fields,omitempty"`
	ElementID       int     `json:"element-id,omitempty"`
	Element         *Type   `json:"element,omitempty"`
	ElementRequired *bool   `json:"element-required,omitempty"`
	KeyID           int     `json:"key-id,omitempty"`
	Key             *Type   `json:"key,omitempty"`
	ValueID         int     `json:"value-id,omitempty"`
	Value           *Type   `json:"value,omitempty"`
	ValueRequired   *bool   `json:"value-required,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (t Type) MarshalJSON() ([]byte, error) {
	n := nested{Type: t.Kind}
	switch t.Kind {
	case Struct:
		n.Fields = t.Fields
	case List:
		e := &t.Fields[0]
		n.ElementID, n.Element, n.ElementRequired = e.ID, &e.Type, &e.Required
	case Map:
		k, v := &t.Fields[0], &t.Fields[1]
		n.KeyID, n.Key, n.ValueID, n.Value, n.ValueRequired = k.ID, &k.Type, v.ID, &v.Type, &v.Required
	default:
		return json.Marshal(t.String())
	}
	return json.Marshal(n)
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Type) UnmarshalJSON(b []byte) error {
	var name string
	if json.Unmarshal(b, &name) == nil {
		return t.parse(name)
	}
	var n nested
	if err := json.Unmarshal(b, &n); err != nil {
		return err
	}
	t.Kind = n.Type
	switch {
	case t.Kind == Struct && len(n.Fields) > 0:
		t.Fields = n.Fields
	case t.Kind == List && n.Element != nil && n.ElementRequired != nil:
		t.Fields = []Field{{ID: n.ElementID, Name: "element", Required: *n.ElementRequired, Type: *n.Element}}
	case t.Kind == Map && n.Key != nil && n.Value != nil && n.ValueRequired != nil:
		t.Fields = []Field{
			{ID: n.KeyID, Name: "key", Required: true, Type: *n.Key},
			{ID: n.ValueID, Name: "value", Required: *n.ValueRequired, Type: *n.Value},
		}
	default:
		return fmt.Errorf("unsupported type %.200s", b)
	}
	return nil
}

var plainKinds = []Kind{Boolean, Int, Long, Float, Double, Date, Time, Timestamp, TimestampTZ, String, Binary, "uuid"}

func (t *Type) parse(name string) error {
	t.Kind = Kind(name)
	if slices.Contains(plainKinds, t.Kind) || t.FixedLength() > 0 {
		return nil
	}
	t.Kind = Decimal
	_, err := fmt.Sscanf(strings.ReplaceAll(name, " ", ""), "decimal(%d,%d)", &t.Precision, &t.Scale)
	if err != nil || t.Precision < 1 || t.Precision > PrecisionMax || t.Scale < 0 || t.Scale > t.Precision {
		return fmt.Errorf("unsupported type %q", name)
	}
	return nil
}

// FixedLength returns N of fixed[N], and otherwise 0.
func (t Type) FixedLength() (n int) {
	_, _ = fmt.Sscanf(string(t.Kind), "fixed[%d]", &n)
	return n
}

// Find returns the first field that matches, and its index in each struct on the way to it. It does not look into
// lists and maps. name is the field's path, joined by dots.
func (s *Schema) Find(matches func(f *Field, name string) bool) (*Field, []int) {
	return find(s.Fields, "", matches)
}

func find(fields []Field, prefix string, matches func(*Field, string) bool) (*Field, []int) {
	for i := range fields {
		f := &fields[i]
		if matches(f, prefix+f.Name) {
			return f, []int{i}
		}
		if f.Type.Kind == Struct {
			if found, path := find(f.Type.Fields, prefix+f.Name+".", matches); found != nil {
				return found, append([]int{i}, path...)
			}
		}
	}
	return nil, nil
}

// ByID is Find for a field ID.
func (s *Schema) ByID(id int) (*Field, []int) {
	return s.Find(func(f *Field, _ string) bool { return f.ID == id })
}

// ByName is Find for a path.
func (s *Schema) ByName(path string) (*Field, []int) {
	return s.Find(func(_ *Field, name string) bool { return name == path })
}
