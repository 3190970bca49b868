package transform

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/connect"
)

// part is the key or the value of a record, by what the classes end in.
type part string

func (p part) of(r *connect.Record) *connect.Data {
	if p == "Key" {
		return &r.Key
	}
	return &r.Value
}

// forBoth has a transform for keys and one for values.
func forBoth(name, doc string, settings connect.Settings, create func(connect.Config, part) (connect.Transform, error)) []connect.TransformPlugin {
	var both []connect.TransformPlugin
	for _, p := range []part{"Key", "Value"} {
		both = append(both, connect.TransformPlugin{
			Class: kafkaClasses + name + "$" + string(p), Doc: doc, Settings: settings,
			New: func(config connect.Config) (connect.Transform, error) { return create(config, p) },
		})
	}
	return both
}

// change makes other data of a key or a value, whatever else its record has.
type change func(connect.Data) (connect.Data, error)

func changes(create func(connect.Config) (change, error)) func(connect.Config, part) (connect.Transform, error) {
	return func(config connect.Config, p part) (connect.Transform, error) {
		change, err := create(config)
		if err != nil {
			return nil, err
		}
		return func(r connect.Record) (connect.Record, bool, error) {
			changed, err := change(*p.of(&r))
			*p.of(&r) = changed
			return r, true, err
		}, nil
	}
}

// rememberedMax bounds the memory of a transform whose source makes new schemas all the time.
const rememberedMax = 1000

// remembered has what follows from a schema.
type remembered[V any] map[*connect.Schema]V

func (m remembered[V]) of(s *connect.Schema, create func() (V, error)) (V, error) {
	if v, ok := m[s]; ok {
		return v, nil
	}
	v, err := create()
	if err != nil {
		return v, err
	}
	if len(m) >= rememberedMax {
		clear(m)
	}
	m[s] = v
	return v, nil
}

// defaults says whether null is replaced by the default of its schema.
type defaults bool

var defaultsSetting = connect.Setting{
	Name: "replace.null.with.default", Type: connect.Boolean, Default: "true", Doc: "Replace null with the field's default value.",
}

func defaultsOf(config connect.Config) defaults { return defaults(config.Bool(defaultsSetting.Name)) }

// get is the value of a field.
func (d defaults) get(s *connect.Struct, i int) any {
	if v := s.Values[i]; v != nil || !bool(d) {
		return v
	}
	return s.Schema.Fields[i].Schema.Default
}

// all has the values of all fields.
func (d defaults) all(s *connect.Struct) []any {
	values := make([]any, len(s.Values), len(s.Values)+5)
	for i := range values {
		values[i] = d.get(s, i)
	}
	return values
}

// structOf refuses what is no struct, for a purpose. Source: Requirements.requireStruct.
func structOf(d connect.Data, purpose string) (*connect.Struct, error) {
	s, ok := d.Value.(*connect.Struct)
	if !ok {
		return nil, fmt.Errorf("Only Struct objects supported for [%s], found: %s", purpose, kind(d.Value))
	}
	return s, nil
}

func mapOf(d connect.Data, purpose string) (map[string]any, error) {
	m, ok := d.Value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("Only Map objects supported in absence of schema for [%s], found: %s", purpose, kind(d.Value))
	}
	return m, nil
}

// kind says to people what a value is.
func kind(v any) string {
	switch v.(type) {
	case nil:
		return "null"
	case string:
		return "a string"
	case []byte:
		return "bytes"
	case []any:
		return "an array"
	case map[string]any, map[any]any:
		return "a map"
	case *connect.Struct:
		return "a struct"
	}
	return fmt.Sprintf("%T", v)
}
