package jsonschema

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/schema"
)

// NonRequired says which properties that the keyword "required" does not list become optional fields.
type NonRequired int

// The choices. A derived property is one that a converter wrote, with connect.index.
const (
	OptionalUnlessDerived NonRequired = iota
	AllOptional
	NoneOptional
)

// ReadOptions configure a Reader.
type ReadOptions struct {
	NonRequired    NonRequired
	DropUndeclared bool // otherwise a property that the schema does not declare is an error
}

// Reader converts the documents of one schema.
type Reader struct {
	options ReadOptions
	root    *shape
}

// NewReader derives the Connect schema.
func NewReader(model *schema.JSONModel, options ReadOptions) (*Reader, error) {
	m := mapper{ReadOptions: options, active: map[*schema.JSONModel]int{}}
	root, err := m.shape(view{}.with(model))
	return &Reader{options, root}, err
}

// A document may fill cellsMin values, plus cellsPerByte for each byte: {} stands for all the fields of a struct.
const cellsMin, cellsPerByte = 1 << 17, 32

// Read converts one document.
func (r *Reader) Read(document []byte) (connect.Data, error) {
	value, err := schema.DecodeJSON(document)
	if err != nil {
		return connect.Data{}, fmt.Errorf("invalid JSON: %w", err)
	}
	state := reading{r.options, len(document), cellsMin + cellsPerByte*len(document)}
	value, err = state.value(r.root, value)
	return connect.Data{Schema: r.root.schema, Value: value}, err
}

// reading is the conversion of one document.
type reading struct {
	ReadOptions
	size  int // of the document
	cells int // left
}

var errTooLarge = errors.New("the value is too large with all its fields filled in")

func (r *reading) value(s *shape, v any) (any, error) {
	r.cells -= 1 + len(s.children)
	if r.cells < 0 {
		return nil, errTooLarge
	}
	switch {
	case v == nil && s.schema.Optional:
		return nil, nil
	case s.isText:
		var text strings.Builder
		encoder := json.NewEncoder(&text)
		encoder.SetEscapeHTML(false)
		err := encoder.Encode(v)
		return strings.TrimSuffix(text.String(), "\n"), err
	case s.isUnion:
		return r.union(s, v)
	}
	switch v := v.(type) {
	case bool:
		if s.schema.Type == connect.TypeBoolean {
			return v, nil
		}
	case string:
		return ofString(s.schema, v)
	case json.Number:
		return ofNumber(s.schema, string(v))
	case []any:
		return r.array(s, v)
	case object:
		return r.object(s, v)
	}
	return nil, mismatch(s.schema, v)
}

func jsonType(v any) string {
	switch v := v.(type) {
	case bool:
		return "boolean"
	case string:
		return "string"
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return "number"
		}
		return "integer"
	case []any:
		return "array"
	case object:
		return "object"
	}
	return "null"
}

func mismatch(s *connect.Schema, v any) error {
	return fmt.Errorf("a value of type %s cannot be a JSON %s", s.Type, jsonType(v))
}

func ofString(s *connect.Schema, text string) (any, error) {
	switch number, special := notFinite[text]; {
	case s.Type == connect.TypeString:
		return text, nil
	case special && s.Type == connect.TypeFloat32:
		return float32(number), nil
	case special && s.Type == connect.TypeFloat64:
		return number, nil
	case s.Type != connect.TypeBytes:
		return nil, mismatch(s, text)
	}
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || s.Name != connect.DecimalName {
		return b, err
	} else if len(b) == 0 {
		return nil, errors.New("a decimal cannot be empty")
	}
	scale, err := scaleOf(s)
	return connect.Decimal{Unscaled: connect.FromTwosComplement(b), Scale: scale}, err
}

// union selects the first branch that holds the value exactly, and prefers those for which it is valid.
func (r *reading) union(s *shape, v any) (any, error) {
	var first error
	for _, valid := range []bool{true, false} {
		for i, branch := range s.children {
			if valid != (branch.model == nil || branch.model.Accepts(v, r.size)) {
				continue
			}
			value, err := r.value(branch, v)
			if err == nil {
				chosen := connect.NewStruct(s.schema)
				chosen.Values[i] = value
				return chosen, nil
			} else if first == nil {
				first = err
			}
		}
	}
	return nil, fmt.Errorf("no branch of oneOf fits: %w", first)
}

func (r *reading) array(s *shape, items []any) (_ any, err error) {
	if s.schema.Type == connect.TypeMap {
		return r.entries(s, items)
	} else if s.schema.Type != connect.TypeArray {
		return nil, mismatch(s.schema, items)
	}
	all := make([]any, len(items))
	for i, item := range items {
		all[i], err = r.value(s.children[0], item)
		if err != nil {
			return nil, fmt.Errorf("item %d: %w", i, err)
		}
	}
	return all, nil
}

// entries reads a map whose keys are not required strings.
func (r *reading) entries(s *shape, items []any) (any, error) {
	all, byText := map[any]any{}, object{}
	for i, item := range items {
		entry, _ := item.(object)
		if !slices.Equal(slices.Sorted(maps.Keys(entry)), []string{"key", "value"}) {
			return nil, fmt.Errorf(`entry %d of a map must have exactly "key" and "value"`, i)
		}
		key, err := r.value(s.children[0], entry["key"])
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", i, err)
		} else if _, repeated := all[key]; repeated {
			return nil, fmt.Errorf("entry %d of a map repeats a key", i)
		}
		all[key], err = r.value(s.children[1], entry["value"])
		if err != nil {
			return nil, fmt.Errorf("value %d: %w", i, err)
		}
		if text, ok := key.(string); ok {
			byText[text] = all[key]
		}
	}
	if s.schema.Key.Type == connect.TypeString && len(byText) == len(all) {
		return byText, nil
	}
	return all, nil
}

func (r *reading) object(s *shape, members object) (_ any, err error) {
	if s.schema.Type == connect.TypeStruct {
		return r.structure(s, members)
	} else if s.schema.Type != connect.TypeMap || s.schema.Key.Type != connect.TypeString {
		return nil, mismatch(s.schema, members)
	}
	all := make(object, len(members))
	for key, member := range members {
		all[key], err = r.value(s.children[1], member)
		if err != nil {
			return nil, fmt.Errorf("key %.100q: %w", key, err)
		}
	}
	return all, nil
}

func (r *reading) structure(s *shape, members object) (_ any, err error) {
	for name := range members {
		if !s.declared[name] && !r.DropUndeclared {
			return nil, fmt.Errorf("the schema does not declare the property %.100q: add it, "+
				"or set JsonSchemaConverter's preserve.additional.properties=false to drop such properties", name)
		}
	}
	out := connect.NewStruct(s.schema)
	for i, field := range s.schema.Fields {
		switch member, present := members[field.Name]; {
		case member == nil && field.Schema.Default != nil && (!present || !field.Schema.Optional):
			out.Values[i] = field.Schema.Default
		case !present && !field.Schema.Optional:
			return nil, fmt.Errorf("property %s is missing; if it is not required, "+
				"set use.optional.for.nonrequired=true", field.Name)
		default:
			out.Values[i], err = r.value(s.children[i], member)
			if err != nil {
				return nil, fmt.Errorf("property %s: %w", field.Name, err)
			}
		}
	}
	return out, nil
}
