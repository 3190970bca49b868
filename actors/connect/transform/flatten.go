package transform

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
)

var flattenPlugins = forBoth("Flatten", "Flattens nested structs and maps, joining their field names.", connect.Settings{
	{Name: "delimiter", Type: connect.Text, Default: ".", Doc: "Delimiter between joined field names."},
	defaultsSetting,
}, changes(func(config connect.Config) (change, error) {
	c := flatten{config.Text("delimiter"), remembered[*connect.Schema]{}, defaultsOf(config)}
	return c.change, nil
}))

type flatten struct {
	delimiter string
	known     remembered[*connect.Schema]
	nulls     defaults
}

func (c flatten) change(d connect.Data) (connect.Data, error) {
	if d.Value == nil {
		return d, nil
	}
	if d.Schema == nil {
		m, err := mapOf(d, "flattening")
		flat := map[string]any{}
		c.free(flat, "", m)
		return connect.Data{Value: flat}, err
	}
	s, err := structOf(d, "flattening")
	if err != nil {
		return d, err
	}
	schema, err := c.known.of(s.Schema, func() (*connect.Schema, error) {
		flat := s.Schema.Clone()
		flat.Fields, flat.Default = nil, nil
		if err := c.schema(flat, "", s.Schema, false); err != nil {
			return nil, err
		}
		return flat, flat.CheckNames()
	})
	if err != nil {
		return d, err
	}
	return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: c.appendLeaves(make([]any, 0, len(schema.Fields)), s.Schema, s)}}, nil
}

func (c flatten) free(flat map[string]any, prefix string, m map[string]any) {
	for _, name := range connect.SortedKeys(m) { // of two with one name it is always the same that stays: user_id, not the id in user
		if inner, ok := m[name].(map[string]any); ok {
			c.free(flat, prefix+name+c.delimiter, inner)
		} else {
			flat[prefix+name] = m[name]
		}
	}
}

// schema gives flat all fields of s. They are optional where something above them is.
func (c flatten) schema(flat *connect.Schema, prefix string, s *connect.Schema, optional bool) error {
	for _, field := range s.Fields {
		name := prefix + field.Name
		switch field.Schema.Type {
		case connect.TypeMap:
			return fmt.Errorf("Flatten transformation does not support MAP for record with schemas (for field %s).", name)
		case connect.TypeStruct:
			if err := c.schema(flat, name+c.delimiter, field.Schema, optional || field.Schema.Optional); err != nil {
				return err
			}
			continue
		}
		leaf := field.Schema
		if optional {
			leaf = leaf.OrNull()
		}
		flat.Fields = append(flat.Fields, connect.Field{Name: name, Schema: leaf})
	}
	return nil
}

// appendLeaves has the values in the order of flatten.schema; v is nil where a struct is null.
func (c flatten) appendLeaves(leaves []any, s *connect.Schema, v *connect.Struct) []any {
	for i, field := range s.Fields {
		switch {
		case field.Schema.Type == connect.TypeStruct:
			var inner *connect.Struct
			if v != nil {
				inner, _ = v.Values[i].(*connect.Struct)
			}
			leaves = c.appendLeaves(leaves, field.Schema, inner)
		case v == nil:
			leaves = append(leaves, nil)
		default:
			leaves = append(leaves, c.nulls.get(v, i))
		}
	}
	return leaves
}
