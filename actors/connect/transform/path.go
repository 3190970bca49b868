package transform

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// syntaxSetting says what the dots in names of fields mean. Source: KIP-821.
var syntaxSetting = connect.Setting{
	Name: "field.syntax.version", Type: connect.Text, Default: "V1", Importance: connect.High,
	Valid: func(v string) error { return connect.OneOf("V1", "V2")(strings.ToUpper(v)) },
	Doc:   "V1: names refer to top-level fields. V2: dots select nested fields, and names with dots need backticks: `foo.bar`.baz",
}

// path leads to a field, through others.
type path struct {
	text  string
	steps []string
}

func parsePath(config connect.Config, text string) (path, error) {
	p := path{text: text}
	if !strings.EqualFold(config.Text(syntaxSetting.Name), "V2") {
		p.steps = []string{text}
		return p, nil
	}
	if text == "" {
		return p, errors.New("the path of a field is empty")
	}
	for rest, more := text, true; more; {
		var step string
		if strings.HasPrefix(rest, "`") {
			end := closing(rest)
			if end < 0 {
				return p, fmt.Errorf("Incomplete backtick pair in path: [%s], consider adding a backslash before backtick at position %d to escape it", text, len(text)-len(rest))
			}
			step, rest = rest[1:end], rest[end+1:]
			rest, more = strings.CutPrefix(rest, ".")
		} else {
			step, rest, more = strings.Cut(rest, ".")
		}
		p.steps = append(p.steps, strings.ReplaceAll(step, "\\`", "`"))
	}
	return p, nil
}

// closing is where the backtick is that ends a step: behind it is a dot or nothing.
func closing(s string) int {
	for i := 1; i < len(s); i++ {
		if s[i] == '`' && s[i-1] != '\\' && (i+1 == len(s) || s[i+1] == '.') {
			return i
		}
	}
	return -1
}

// schema is that of the field, nil if there is none.
func (p path) schema(s *connect.Schema) (*connect.Schema, error) {
	for _, step := range p.steps {
		if s.Type != connect.TypeStruct {
			return nil, errors.New("Cannot look up fields on non-struct type")
		}
		i := s.Field(step)
		if i < 0 {
			return nil, nil
		}
		s = s.Fields[i].Schema
	}
	return s, nil
}

// in finds the value in a struct that has the field by its schema.
func (p path) in(s *connect.Struct, nulls defaults) any {
	for i, step := range p.steps {
		v := nulls.get(s, s.Schema.Field(step))
		next, ok := v.(*connect.Struct)
		if i == len(p.steps)-1 || !ok {
			return v
		}
		s = next
	}
	return nil
}

// free finds the value in a map, nil if it is not there.
func (p path) free(m map[string]any) (any, error) {
	for _, step := range p.steps[:len(p.steps)-1] {
		v, ok := m[step]
		if !ok || v == nil {
			return nil, nil
		}
		var err error
		if m, err = mapOf(connect.Data{Value: v}, "nested field access"); err != nil {
			return nil, err
		}
	}
	return m[p.steps[len(p.steps)-1]], nil
}
