package transform

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

var extractFieldPlugins = forBoth("ExtractField", "Replaces the value with one of its fields.", connect.Settings{
	{Name: "field", Type: connect.Text, Required: true, Doc: "The name of the field, or the path to it."},
	defaultsSetting, syntaxSetting,
}, changes(func(config connect.Config) (change, error) {
	path, err := parsePath(config, config.Text("field"))
	nulls := defaultsOf(config)
	return func(d connect.Data) (connect.Data, error) { return extract(d, path, nulls) }, err
}))

func extract(d connect.Data, path path, nulls defaults) (connect.Data, error) {
	if d.Schema == nil {
		if d.Value == nil {
			return d, nil
		}
		m, err := mapOf(d, "field extraction")
		if err != nil {
			return d, err
		}
		v, err := path.free(m)
		return connect.Data{Value: v}, err
	}
	schema, err := path.schema(d.Schema)
	switch {
	case err != nil:
		return d, err
	case schema == nil:
		return d, fmt.Errorf("Unknown field: %s", path.text)
	case d.Value == nil:
		return connect.Data{Schema: schema}, nil
	}
	s, err := structOf(d, "field extraction")
	if err != nil {
		return d, err
	}
	return connect.Data{Schema: schema, Value: path.in(s, nulls)}, nil
}

var hoistFieldPlugins = forBoth("HoistField", "Wraps the value in a struct or map with a single field.", connect.Settings{
	{Name: "field", Type: connect.Text, Required: true, Doc: "The name of the field."},
}, changes(func(config connect.Config) (change, error) {
	field, known := config.Text("field"), remembered[*connect.Schema]{}
	return func(d connect.Data) (connect.Data, error) {
		if d.Schema == nil {
			return connect.Data{Value: map[string]any{field: d.Value}}, nil
		}
		schema, err := known.of(d.Schema, func() (*connect.Schema, error) {
			return &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: field, Schema: d.Schema}}}, nil
		})
		return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{d.Value}}}, err
	}, nil
}))

var replaceFieldPlugins = forBoth("ReplaceField", "Drops or renames fields.", connect.Settings{
	{Name: "exclude", Type: connect.List, Doc: "Fields to drop. Takes precedence over include."},
	{Name: "include", Type: connect.List, Doc: "Fields to keep; all others are dropped. If empty, all are kept."},
	{Name: "renames", Type: connect.List, Doc: "New names, as old:new,other:newer."},
	defaultsSetting,
}, changes(newReplaceField))

type replaceField struct {
	exclude, include []string
	renames          map[string]string
	nulls            defaults
	known            remembered[selection]
}

// selection is a schema with some fields of another, and where they are there.
type selection struct {
	schema *connect.Schema
	from   []int
}

func newReplaceField(config connect.Config) (change, error) {
	c := &replaceField{
		exclude: config.List("exclude"), include: config.List("include"), renames: map[string]string{}, nulls: defaultsOf(config), known: remembered[selection]{},
	}
	for _, rename := range config.List("renames") {
		before, after, ok := strings.Cut(rename, ":")
		if !ok {
			return nil, fmt.Errorf("renames: %q is not of the form old:new", rename)
		}
		c.renames[strings.TrimSpace(before)] = strings.TrimSpace(after)
	}
	return c.change, nil
}

// name is what a field is called from now on; ok is false if it goes.
func (c *replaceField) name(field string) (name string, ok bool) {
	if slices.Contains(c.exclude, field) || len(c.include) > 0 && !slices.Contains(c.include, field) {
		return "", false
	}
	if name, ok := c.renames[field]; ok {
		return name, true
	}
	return field, true
}

func (c *replaceField) change(d connect.Data) (connect.Data, error) {
	if d.Value == nil {
		return d, nil
	}
	if d.Schema == nil {
		m, err := mapOf(d, "field replacement")
		changed := make(map[string]any, len(m))
		for _, field := range connect.SortedKeys(m) { // of two with one name it is always the same that stays: one that was renamed
			name, ok := c.name(field)
			if _, taken := changed[name]; ok && (!taken || name != field) {
				changed[name] = m[field]
			}
		}
		return connect.Data{Value: changed}, err
	}
	s, err := structOf(d, "field replacement")
	if err != nil {
		return d, err
	}
	chosen, err := c.known.of(s.Schema, func() (selection, error) {
		chosen := choose(s.Schema, c.name)
		return chosen, chosen.schema.CheckNames()
	})
	if err != nil {
		return d, err
	}
	return chosen.of(s, c.nulls), nil
}

// choose has the fields that name keeps.
func choose(s *connect.Schema, name func(string) (string, bool)) selection {
	chosen := selection{schema: s.Clone()}
	chosen.schema.Fields, chosen.schema.Default = nil, nil
	for i, field := range s.Fields {
		if name, ok := name(field.Name); ok {
			chosen.schema.Fields = append(chosen.schema.Fields, connect.Field{Name: name, Schema: field.Schema})
			chosen.from = append(chosen.from, i)
		}
	}
	return chosen
}

func (c selection) of(s *connect.Struct, nulls defaults) connect.Data {
	chosen := connect.NewStruct(c.schema)
	for i, from := range c.from {
		chosen.Values[i] = nulls.get(s, from)
	}
	return connect.Data{Schema: c.schema, Value: chosen}
}

var valueToKeyPlugin = connect.TransformPlugin{
	Class: kafkaClasses + "ValueToKey",
	Doc:   "Builds the key from fields of the value.",
	Settings: connect.Settings{
		{Name: "fields", Type: connect.List, Required: true, Importance: connect.High, Doc: "The names of the fields, or paths to them."},
		defaultsSetting, syntaxSetting,
	},
	New: func(config connect.Config) (connect.Transform, error) {
		c := valueToKey{nulls: defaultsOf(config), known: remembered[*connect.Schema]{}}
		fields := config.List("fields")
		for i, field := range fields {
			if slices.Contains(fields[:i], field) { // Source: ConfigDef.parseValue.
				continue
			}
			path, err := parsePath(config, field)
			if err != nil {
				return nil, err
			}
			c.fields = append(c.fields, path)
		}
		return func(r connect.Record) (_ connect.Record, _ bool, err error) {
			r.Key, err = c.key(r.Value)
			return r, true, err
		}, nil
	},
}

type valueToKey struct {
	fields []path
	nulls  defaults
	known  remembered[*connect.Schema]
}

func (c *valueToKey) key(d connect.Data) (connect.Data, error) {
	const purpose = "copying fields from value to key"
	if d.Schema == nil {
		m, err := mapOf(d, purpose)
		key := map[string]any{}
		for i := 0; i < len(c.fields) && err == nil; i++ {
			key[c.fields[i].text], err = c.fields[i].free(m)
		}
		return connect.Data{Value: key}, err
	}
	s, err := structOf(d, purpose)
	if err != nil {
		return d, err
	}
	schema, err := c.known.of(s.Schema, func() (*connect.Schema, error) { return c.schema(s.Schema) })
	if err != nil {
		return d, err
	}
	key := connect.NewStruct(schema)
	for i, field := range c.fields {
		key.Values[i] = field.in(s, c.nulls)
	}
	return connect.Data{Schema: schema, Value: key}, nil
}

func (c *valueToKey) schema(s *connect.Schema) (*connect.Schema, error) {
	key := &connect.Schema{Type: connect.TypeStruct}
	for _, field := range c.fields {
		schema, err := field.schema(s)
		if err != nil {
			return nil, err
		}
		if schema == nil {
			return nil, fmt.Errorf("Field does not exist: %s", field.text)
		}
		key.Fields = append(key.Fields, connect.Field{Name: field.text, Schema: schema})
	}
	return key, nil
}

var setSchemaMetadataPlugins = forBoth("SetSchemaMetadata", "Sets the name and the version of the schema.", connect.Settings{
	{Name: "schema.name", Type: connect.Text, Importance: connect.High, Doc: "The name of the schema."},
	{Name: "schema.version", Type: connect.Int, Importance: connect.High, Doc: "The version of the schema."},
	defaultsSetting,
}, changes(func(config connect.Config) (change, error) {
	name, version, nulls, known := config.Text("schema.name"), int(config.Int("schema.version")), defaultsOf(config), remembered[*connect.Schema]{}
	if name == "" && version == 0 {
		return nil, fmt.Errorf("Neither schema name nor version configured")
	}
	return func(d connect.Data) (connect.Data, error) {
		if d.Schema == nil {
			if d.Value == nil {
				return d, nil
			}
			return d, fmt.Errorf("Schema required for [updating schema metadata]")
		}
		schema, err := known.of(d.Schema, func() (*connect.Schema, error) {
			changed := d.Schema.Clone()
			if name != "" {
				changed.Name = name
			}
			if version != 0 {
				changed.Version = version
			}
			return changed, nil
		})
		if s, ok := d.Value.(*connect.Struct); ok {
			d.Value = &connect.Struct{Schema: schema, Values: nulls.all(s)}
		}
		d.Schema = schema
		return d, err
	}, nil
}))
