package convert

import (
	"encoding/base64"

	"github.com/troupe-broker/troupe/actors/connect"
)

var headerPlugin = connect.ConverterPlugin{
	Class: "org.apache.kafka.connect.storage.SimpleHeaderConverter",
	Doc:   "Text whose type is inferred when read: 5, true, 2019-08-23, [1, 2], {\"a\": 1}. Anything else is a string.",
	New:   func(connect.Config, bool) (connect.Converter, error) { return simpleHeader{}, nil },
}

// simpleHeader is for values of headers. Source: org.apache.kafka.connect.data.Values.
type simpleHeader struct{}

func (simpleHeader) Write(_ string, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	switch v := d.Value.(type) {
	case string:
		return []byte(v), nil
	case []byte:
		return base64.StdEncoding.AppendEncode([]byte{}, v), nil
	}
	return appendLiteral([]byte{}, d.Value), nil
}

func (simpleHeader) Read(_ string, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	return Literal(string(b)), nil
}

// appendLiteral appends a value as it stands within others.
func appendLiteral(b []byte, v any) []byte {
	switch v := v.(type) {
	case string:
		return appendLiteralString(b, v)
	case []byte:
		return appendBase64(b, v)
	case []any:
		b = append(b, '[')
		for i := range v {
			b = appendLiteral(comma(b, i), v[i])
		}
		return append(b, ']')
	case map[string]any:
		return appendLiterals(b, v)
	case map[any]any:
		return appendLiterals(b, v)
	case *connect.Struct:
		b = append(b, '{')
		for i, field := range v.Schema.Fields {
			b = appendLiteral(append(appendLiteralString(comma(b, i), field.Name), ':'), v.Values[i])
		}
		return append(b, '}')
	}
	return connect.AppendText(b, v)
}

func appendLiterals[K comparable](b []byte, v map[K]any) []byte {
	b = append(b, '{')
	for i, key := range connect.SortedKeys(v) {
		b = appendLiteral(append(appendLiteral(comma(b, i), key), ':'), v[key])
	}
	return append(b, '}')
}

func appendLiteralString(b []byte, s string) []byte {
	b = append(b, '"')
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			b = append(b, '\\')
		}
		b = append(b, s[i])
	}
	return append(b, '"')
}
