package transform

import (
	"encoding/json/jsontext"
	"io"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// expandRoom is how many fields a payload may have beyond one for each of its bytes: each object of an array has those of all the others, too.
const expandRoom = 1 << 20

// expandJSON has an object or an array with a schema that fits it; ok is false if text is neither, or has values that no schema fits within expandRoom.
func expandJSON(text, name string, keepNull bool) (_ connect.Data, ok bool) {
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		return connect.Data{}, false
	}
	in := jsontext.NewDecoder(strings.NewReader(text))
	v, err := readJSON(in)
	if _, more := in.ReadToken(); err != nil || more != io.EOF {
		return connect.Data{}, false
	}
	room := expandRoom + len(text)
	schema, ok := guess([]any{v}, name, keepNull, &room)
	if !ok || schema == nil {
		return connect.Data{}, false
	}
	return connect.Data{Schema: schema, Value: fit(v, schema)}, true
}

// object is one of JSON, with its members in their order.
type object []struct {
	name  string
	value any
}

// readJSON has null, bool, string, int64, float64, []any or object.
func readJSON(in *jsontext.Decoder) (any, error) {
	token, err := in.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case 't', 'f':
		return token.Bool(), nil
	case '"':
		return token.String(), nil
	case '0':
		if n, err := strconv.ParseInt(token.String(), 10, 64); err == nil {
			return n, nil
		}
		return token.Float()
	case '[':
		array := []any{}
		for in.PeekKind() != ']' {
			v, err := readJSON(in)
			if err != nil {
				return nil, err
			}
			array = append(array, v)
		}
		_, err = in.ReadToken()
		return array, err
	case '{':
		o := object{}
		for in.PeekKind() != '}' {
			name, err := in.ReadToken()
			if err != nil {
				return nil, err
			}
			text := name.String()
			v, err := readJSON(in)
			if err != nil {
				return nil, err
			}
			o = append(o, struct {
				name  string
				value any
			}{text, v})
		}
		_, err = in.ReadToken()
		return o, err
	}
	return nil, nil
}

// guess finds a schema for values that stand in the same place, with this name if they are objects. It is nil where nothing but null and empty arrays is. Source: Debezium's JsonSchemaData.
func guess(values []any, name string, keepNull bool, room *int) (_ *connect.Schema, ok bool) {
	s := &connect.Schema{Optional: true}
	var elements []any
	var objects []object
	for _, v := range values {
		t := connect.Type(0)
		switch v := v.(type) {
		case nil:
			continue
		case bool:
			t = connect.TypeBoolean
		case string:
			t = connect.TypeString
		case int64:
			if t = connect.TypeInt32; v != int64(int32(v)) {
				t = connect.TypeInt64
			}
		case float64:
			t = connect.TypeFloat64
		case []any:
			t, elements = connect.TypeArray, append(elements, v...)
		case object:
			t, objects = connect.TypeStruct, append(objects, v)
		}
		if numbers := t <= connect.TypeFloat64 && s.Type <= connect.TypeFloat64; s.Type != 0 && s.Type != t && !numbers {
			return nil, false
		}
		s.Type = max(s.Type, t)
	}
	switch s.Type {
	case 0:
		if keepNull {
			s.Type = connect.TypeBytes
			return s, true
		}
		return nil, true
	case connect.TypeArray:
		s.Element, ok = guess(elements, name, keepNull && len(elements) > 0, room)
		if s.Element == nil || !ok {
			return nil, ok
		}
	case connect.TypeStruct:
		s.Name = name
		return s, guessFields(s, objects, keepNull, room)
	}
	return s, true
}

func guessFields(s *connect.Schema, objects []object, keepNull bool, room *int) bool {
	var names []string
	values := map[string][]any{}
	for _, o := range objects {
		for _, member := range o {
			if values[member.name] == nil {
				names = append(names, member.name)
			}
			values[member.name] = append(values[member.name], member.value)
		}
	}
	const fieldSize = 16 // bytes
	if *room -= len(names) * (len(objects) + len(s.Name)/fieldSize); *room < 0 {
		return false
	}
	for _, name := range names {
		field, ok := guess(values[name], s.Name+"."+name, keepNull, room)
		if !ok {
			return false
		}
		if field != nil {
			s.Fields = append(s.Fields, connect.Field{Name: name, Schema: field})
		}
	}
	return true
}

// fit has v as the schema says that guess has found for it.
func fit(v any, s *connect.Schema) any {
	switch v := v.(type) {
	case int64:
		fitting, _ := castTo(nil, v, s.Type)
		return fitting
	case []any:
		array := make([]any, len(v))
		for i := range v {
			array[i] = fit(v[i], s.Element)
		}
		return array
	case object:
		fields, members := connect.NewStruct(s), make(map[string]any, len(v))
		for _, member := range v {
			members[member.name] = member.value
		}
		for i, field := range s.Fields {
			fields.Values[i] = fit(members[field.Name], field.Schema)
		}
		return fields
	}
	return v
}
