package jsonschema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Schema returns the JSON Schema of the documents that Append writes for s.
func (w *Writer) Schema(s *connect.Schema) (string, error) {
	root, err := w.nullable(s)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err = encoder.Encode(root)
	return strings.TrimSuffix(text.String(), "\n"), err
}

func (w *Writer) nullable(s *connect.Schema) (object, error) {
	out, err := w.required(s)
	if err != nil || !s.Optional {
		return out, err
	}
	branches, isUnion := out["oneOf"].([]object)
	if !isUnion {
		branches = []object{out}
	}
	return object{"oneOf": append([]object{{"type": "null"}}, branches...)}, nil
}

// required returns the schema of the values of s other than null.
func (w *Writer) required(s *connect.Schema) (out object, err error) {
	switch {
	case isUnion(s):
		return w.unionSchema(s)
	case s.Type == connect.TypeStruct:
		out, err = w.structSchema(s.Fields, w.Closed)
	case s.Type == connect.TypeMap && !hasObjectForm(s):
		out = object{"type": "array", typeKeyword: "map"}
		entry := []connect.Field{{Name: "key", Schema: s.Key}, {Name: "value", Schema: s.Element}}
		out["items"], err = w.structSchema(entry, false)
	case s.Type == connect.TypeMap:
		out = object{"type": "object", typeKeyword: "map"}
		out["additionalProperties"], err = w.nullable(s.Element)
	case s.Type == connect.TypeArray:
		out = object{"type": "array"}
		out["items"], err = w.nullable(s.Element)
	default:
		out = w.scalarSchema(s)
	}
	if err != nil {
		return nil, err
	}
	return out, w.annotate(out, s)
}

func isUnion(s *connect.Schema) bool { return s.Type == connect.TypeStruct && s.Name == unionName }

// hasObjectForm reports whether a map is a JSON object. Others are arrays of entries.
func hasObjectForm(s *connect.Schema) bool {
	return s.Key.Type == connect.TypeString && !s.Key.Optional
}

func (w *Writer) scalarSchema(s *connect.Schema) object {
	_, isEnum := s.Parameters[enumParameter]
	switch {
	case s.Type == connect.TypeString && isEnum:
		symbols := []string{}
		for _, name := range slices.Sorted(maps.Keys(s.Parameters)) {
			if symbol, ok := strings.CutPrefix(name, enumParameter+"."); ok && symbol != nullSymbol {
				symbols = append(symbols, symbol)
			}
		}
		return object{"enum": symbols}
	case s.Type == connect.TypeString, s.Type == connect.TypeBoolean:
		return object{"type": s.Type.String()}
	case integerBits[s.Type] > 0:
		return object{"type": "integer", typeKeyword: s.Type.String()}
	case s.Type == connect.TypeBytes && (s.Name != connect.DecimalName || !w.NumericDecimals):
		return object{"type": "string", typeKeyword: "bytes"}
	}
	return object{"type": "number", typeKeyword: s.Type.String()}
}

func (w *Writer) structSchema(fields []connect.Field, closed bool) (object, error) {
	properties := object{}
	for i, field := range fields {
		property, err := w.nullable(field.Schema)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		}
		property[indexKeyword], properties[field.Name] = i, property
	}
	out := object{"type": "object", "properties": properties}
	if closed {
		out["additionalProperties"] = false
	}
	return out, nil
}

func (w *Writer) unionSchema(s *connect.Schema) (object, error) {
	var branches []object
	for i, field := range s.Fields {
		branch, err := w.required(field.Schema)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		}
		branch[indexKeyword], branches = i, append(branches, branch)
	}
	return object{"oneOf": branches}, nil
}

// annotate adds the keywords that schemas of all types have.
func (w *Writer) annotate(out object, s *connect.Schema) error {
	if s.Name != "" {
		out["title"] = s.Name
	}
	if s.Doc != "" {
		out["description"] = s.Doc
	}
	if s.Version != 0 {
		out[versionKeyword] = s.Version
	}
	parameters := maps.Clone(s.Parameters)
	maps.DeleteFunc(parameters, func(name, _ string) bool { return strings.HasPrefix(name, namespace) })
	if len(parameters) > 0 {
		out[parametersKeyword] = parameters
	}
	if s.Default == nil {
		return nil
	}
	value, err := w.Append(nil, s, s.Default)
	if err != nil {
		return fmt.Errorf("the default: %w", err)
	}
	out["default"] = json.RawMessage(value)
	return nil
}
