package convert

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
)

// typeNames are the types as JSON has them.
var typeNames = map[connect.Type]string{
	connect.TypeInt8: "int8", connect.TypeInt16: "int16", connect.TypeInt32: "int32", connect.TypeInt64: "int64",
	connect.TypeFloat32: "float", connect.TypeFloat64: "double", connect.TypeBoolean: "boolean", connect.TypeString: "string", connect.TypeBytes: "bytes",
	connect.TypeArray: "array", connect.TypeMap: "map", connect.TypeStruct: "struct",
}

var typesByName = func() map[string]connect.Type {
	types := map[string]connect.Type{}
	for t, name := range typeNames {
		types[name] = t
	}
	return types
}()

// schema appends s as it stands in an envelope, with the name of the field that it describes, if any. Source: JsonConverter.asJsonSchema.
func (w *jsonWriter) schema(b []byte, s *connect.Schema, field string) (_ []byte, err error) {
	if s == nil {
		return append(b, "null"...), nil
	}
	b = append(append(append(b, `{"type":"`...), typeNames[s.Type]...), '"')
	switch s.Type {
	case connect.TypeArray:
		b, err = w.schema(append(b, `,"items":`...), s.Element, "")
	case connect.TypeMap:
		if b, err = w.schema(append(b, `,"keys":`...), s.Key, ""); err == nil {
			b, err = w.schema(append(b, `,"values":`...), s.Element, "")
		}
	case connect.TypeStruct:
		b = append(b, `,"fields":[`...)
		for i := 0; i < len(s.Fields) && err == nil; i++ {
			b, err = w.schema(comma(b, i), s.Fields[i].Schema, s.Fields[i].Name)
		}
		b = append(b, ']')
	}
	if err != nil {
		return nil, err
	}
	if b, err = w.description(b, s); err != nil {
		return nil, err
	}
	if field != "" {
		b = appendQuoted(append(b, `,"field":`...), field)
	}
	return append(b, '}'), nil
}

// description appends what schemas of all types have.
func (w *jsonWriter) description(b []byte, s *connect.Schema) (_ []byte, err error) {
	b = strconv.AppendBool(append(b, `,"optional":`...), s.Optional)
	if s.Name != "" {
		b = appendQuoted(append(b, `,"name":`...), s.Name)
	}
	if s.Version != 0 {
		b = strconv.AppendInt(append(b, `,"version":`...), int64(s.Version), 10)
	}
	if s.Doc != "" {
		b = appendQuoted(append(b, `,"doc":`...), s.Doc)
	}
	if len(s.Parameters) > 0 {
		b = append(b, `,"parameters":{`...)
		for i, name := range slices.Sorted(maps.Keys(s.Parameters)) {
			b = appendQuoted(append(appendQuoted(comma(b, i), name), ':'), s.Parameters[name])
		}
		b = append(b, '}')
	}
	if s.Default != nil {
		return w.value(append(b, `,"default":`...), s, s.Default)
	}
	return b, nil
}

// jsonSchema is a schema as it stands in an envelope.
type jsonSchema struct {
	Type       string            `json:"type"`
	Optional   bool              `json:"optional"`
	Name       string            `json:"name"`
	Version    int               `json:"version"`
	Doc        string            `json:"doc"`
	Parameters map[string]string `json:"parameters"`
	Default    jsontext.Value    `json:"default"`
	Items      *jsonSchema       `json:"items"`
	Keys       *jsonSchema       `json:"keys"`
	Values     *jsonSchema       `json:"values"`
	Fields     []jsonSchema      `json:"fields"`
	Field      string            `json:"field"`
}

// schema reads one; nil is null. The same text gives the same schema, as long as it is remembered.
func (r *jsonReader) schema(text []byte) (*connect.Schema, error) {
	if schema, ok := r.known.m[string(text)]; ok {
		return schema, nil
	}
	var read *jsonSchema
	if err := json.Unmarshal(text, &read, jsontext.AllowDuplicateNames(true)); err != nil {
		return nil, fmt.Errorf("invalid schema: %w", err)
	}
	schema, err := r.build(read)
	if err != nil {
		return nil, err
	}
	r.known.put(string(text), schema)
	return schema, nil
}

func (r *jsonReader) build(j *jsonSchema) (_ *connect.Schema, err error) {
	if j == nil {
		return nil, nil
	}
	s := &connect.Schema{Type: typesByName[j.Type], Optional: j.Optional, Name: j.Name, Version: j.Version, Doc: j.Doc, Parameters: j.Parameters}
	switch {
	case j.Type == "":
		return nil, errors.New("Schema must contain 'type' field")
	case s.Type == 0:
		return nil, fmt.Errorf("Unknown schema type: %s", j.Type)
	case s.Type == connect.TypeArray && j.Items == nil:
		return nil, errors.New("Array schema did not specify the element type")
	case s.Type == connect.TypeMap && (j.Keys == nil || j.Values == nil):
		return nil, errors.New("Map schema did not specify the types of keys and values")
	case s.Type == connect.TypeStruct:
		s.Fields = make([]connect.Field, len(j.Fields))
		for i := range j.Fields {
			if j.Fields[i].Field == "" {
				return nil, errors.New("Struct schema's field name not specified properly")
			}
			s.Fields[i].Name = j.Fields[i].Field
			if s.Fields[i].Schema, err = r.build(&j.Fields[i]); err != nil {
				return nil, fmt.Errorf("field %s: %w", j.Fields[i].Field, err)
			}
		}
		if err := s.CheckNames(); err != nil {
			return nil, err
		}
	}
	if s.Key, err = r.build(j.Keys); err != nil {
		return nil, err
	}
	if s.Element, err = r.build(cmp.Or(j.Items, j.Values)); err != nil {
		return nil, err
	}
	if len(j.Default) > 0 && j.Default.Kind() != 'n' {
		if s.Default, err = r.parse(s, j.Default); err != nil {
			return nil, fmt.Errorf("invalid default value in schema: %w", err)
		}
	}
	return s, nil
}
