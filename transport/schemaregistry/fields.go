package schemaregistry

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

// fields maps the names of a JSON object to pointers that receive their values. A null leaves its target as it is.
type fields map[string]any

// decoding follows Jackson, the parser of Confluent's registry: the last of two equal names counts, and a number or
// boolean may stand for a string, and the reverse.
var decoding = json.JoinOptions(jsontext.AllowDuplicateNames(true), json.WithUnmarshalers(json.JoinUnmarshalers(
	json.UnmarshalFunc(func(data []byte, s *string) error {
		if kind := jsontext.Value(data).Kind(); kind == '0' || kind == 't' || kind == 'f' {
			*s = string(data)
			return nil
		}
		return json.Unmarshal(data, s)
	}),
	json.UnmarshalFunc(func(data []byte, n *int32) error { return json.Unmarshal(unquote(data), n) }),
	json.UnmarshalFunc(func(data []byte, b *bool) error { return json.Unmarshal(bytes.ToLower(unquote(data)), b) }),
)))

func unquote(data []byte) []byte { return bytes.TrimSpace(bytes.Trim(data, `"`)) }

// decodeObject decodes the object at a path of the body, and returns the names whose value is null. It warns of other
// fields than f, unless they are empty.
func (r *request) decodeObject(data []byte, path string, f fields) (nulls []string, _ *state.Error) {
	var values map[string]jsontext.Value
	if err := json.Unmarshal(data, &values, jsontext.AllowDuplicateNames(true)); err != nil {
		if path != "" {
			return nil, fail(http.StatusBadRequest, "The field %q must be an object", strings.TrimSuffix(path, "."))
		}
		return nil, invalidBody(data)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch target, known := f[name]; {
		case !known && !isEmpty(values[name]):
			r.warn("ignored the unknown field %.100s", path+name)
		case !known:
		case values[name].Kind() == 'n':
			nulls = append(nulls, name)
		case json.Unmarshal(values[name], target, decoding) != nil:
			return nil, fail(http.StatusBadRequest, "The field %q must be %s", path+name, expectation(target))
		}
	}
	return nulls, nil
}

func invalidBody(data []byte) *state.Error {
	problem := "must be one JSON object"
	decoder := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true))
	if _, err := decoder.ReadValue(); err != nil && len(bytes.TrimSpace(data)) > 0 {
		problem = "is not valid JSON: " + strings.TrimPrefix(err.Error(), "jsontext: ")
	}
	return fail(http.StatusBadRequest, "The request body %.300s", problem)
}

// expectation describes the JSON that a target of fields accepts.
func expectation(target any) string {
	switch target.(type) {
	case *int32, **int32:
		return "a whole number up to " + strconv.Itoa(1<<31-1)
	case *bool, **bool:
		return "true or false"
	case *[]string:
		return "an array of strings"
	case *[]jsontext.Value:
		return "an array"
	case *map[string]string:
		return "an object whose values are strings"
	case *map[string][]string:
		return "an object whose values are arrays of strings"
	}
	return "a string"
}

// isEmpty reports whether valid JSON is null, false, "", or objects and arrays that hold nothing else.
func isEmpty(value jsontext.Value) bool {
	decoder := jsontext.NewDecoder(bytes.NewReader(value), jsontext.AllowDuplicateNames(true))
	for {
		token, err := decoder.ReadToken()
		if err != nil {
			return true
		}
		container, length := decoder.StackIndex(decoder.StackDepth())
		isName := container == '{' && length%2 == 1
		if kind := token.Kind(); kind == 't' || kind == '0' || kind == '"' && !isName && token.String() != "" {
			return false
		}
	}
}
