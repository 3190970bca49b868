package postgres

import (
	"encoding/json/jsontext"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// list is an array of what element reads. The elements of an array with more than one dimension follow each other.
func list(element debezium.Codec) debezium.Codec {
	parse := func(text string) (any, error) {
		out := []any{}
		err := elements(text, func(item string, null bool) error {
			if null {
				out = append(out, nil)
				return nil
			}
			v, err := element.Parse(item)
			out = append(out, v)
			return err
		})
		return out, err
	}
	return debezium.NewCodec(&connect.Schema{Type: connect.TypeArray, Element: element.Schema.OrNull()}, parse, []any{})
}

// elements calls each with the elements of an array as the server writes it: {a,"b c",NULL}, and in front of it [0:2]= if it does not begin at 1.
func elements(text string, each func(item string, null bool) error) error {
	_, text, ok := strings.Cut(text, "{")
	if !ok {
		return fmt.Errorf("missing brace in array")
	}
	for len(text) > 0 {
		switch text[0] {
		case '{', '}', ',':
			text = text[1:]
			continue
		}
		item, rest, quoted, err := word(text, ",}")
		if err != nil {
			return err
		}
		if err := each(item, !quoted && item == "NULL"); err != nil {
			return err
		}
		text = rest
	}
	return nil
}

// word is what stands in front of one of the ends, or in quotes, in which a backslash is in front of what it would not be otherwise.
func word(text, ends string) (item, rest string, quoted bool, err error) {
	if text[0] != '"' {
		end := strings.IndexAny(text, ends)
		if end < 0 {
			end = len(text)
		}
		return text[:end], text[end:], false, nil
	}
	plain := 1
	for plain < len(text) && text[plain] != '"' && text[plain] != '\\' {
		plain++
	}
	if plain < len(text) && text[plain] == '"' {
		return text[1:plain], text[plain+1:], true, nil
	}
	var b strings.Builder
	for i := 1; i < len(text); i++ {
		switch c := text[i]; c {
		case '"':
			return b.String(), text[i+1:], true, nil
		case '\\':
			if i++; i < len(text) {
				b.WriteByte(text[i])
			}
		default:
			b.WriteByte(c)
		}
	}
	return "", "", false, fmt.Errorf("unterminated quote")
}

// hstore is a map, or the text of a JSON object, in the order that the server has.
func hstore(mode string) debezium.Codec {
	if mode == "map" {
		schema := &connect.Schema{Type: connect.TypeMap, Key: connect.StringSchema, Element: connect.StringSchema.OrNull()}
		parse := func(text string) (any, error) {
			m := map[string]any{}
			return m, pairs(text, func(key string, value any) { m[key] = value })
		}
		return debezium.NewCodec(schema, parse, map[string]any{})
	}
	parse := func(text string) (any, error) {
		b := []byte{'{'}
		err := pairs(text, func(key string, value any) {
			if len(b) > 1 {
				b = append(b, ',')
			}
			b, _ = jsontext.AppendQuote(b, key)
			b = append(b, ':')
			if value == nil {
				b = append(b, "null"...)
			} else {
				b, _ = jsontext.AppendQuote(b, value.(string))
			}
		})
		return string(append(b, '}')), err
	}
	return debezium.NewCodec(debezium.Named(connect.TypeString, debezium.JSONName), parse, "{}")
}

// pairs calls each with the pairs of "a"=>"1", "b"=>NULL; null is nil.
func pairs(text string, each func(key string, value any)) error {
	for text = strings.TrimLeft(text, ", "); text != ""; text = strings.TrimLeft(text, ", ") {
		key, rest, _, err := word(text, "=")
		if err != nil {
			return err
		}
		rest, ok := strings.CutPrefix(rest, "=>")
		if !ok || rest == "" {
			return fmt.Errorf("no value for the key %q", key)
		}
		value, rest, quoted, err := word(rest, ", ")
		if err != nil {
			return err
		}
		if text = rest; !quoted && value == "NULL" {
			each(key, nil)
		} else {
			each(key, value)
		}
	}
	return nil
}
