package transform

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

var dropHeadersPlugin = connect.TransformPlugin{
	Class:    kafkaClasses + "DropHeaders",
	Doc:      "Removes headers.",
	Settings: connect.Settings{{Name: "headers", Type: connect.List, Required: true, Importance: connect.High, Doc: "The names of the headers."}},
	New: func(config connect.Config) (connect.Transform, error) {
		names := config.List("headers")
		return func(r connect.Record) (connect.Record, bool, error) {
			r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h connect.Header) bool { return slices.Contains(names, h.Key) })
			return r, true, nil
		}, nil
	},
}

var insertHeaderPlugin = connect.TransformPlugin{
	Class: kafkaClasses + "InsertHeader",
	Doc:   "Adds a constant header to every record.",
	Settings: connect.Settings{
		{Name: "header", Type: connect.Text, Required: true, Importance: connect.High, Doc: "The name of the header."},
		{Name: "value.literal", Type: connect.Text, Required: true, Importance: connect.High, Doc: "The header value. Its type is inferred: 5 is a number."},
	},
	New: func(config connect.Config) (connect.Transform, error) {
		header := connect.Header{Key: config.Text("header"), Value: convert.Literal(config.Text("value.literal"))}
		return func(r connect.Record) (connect.Record, bool, error) {
			r.Headers = append(slices.Clip(r.Headers), header)
			return r, true, nil
		}, nil
	},
}

var headerFromPlugins = forBoth("HeaderFrom", "Copies or moves fields into headers.", connect.Settings{
	{Name: "fields", Type: connect.List, Required: true, Importance: connect.High, Doc: "The names of the fields."},
	{Name: "headers", Type: connect.List, Required: true, Importance: connect.High, Doc: "The names of the headers, in the order of the fields."},
	{Name: "operation", Type: connect.Text, Required: true, Importance: connect.High, Valid: connect.OneOf("move", "copy"), Doc: "copy keeps the fields; move removes them."},
	defaultsSetting,
}, func(config connect.Config, p part) (connect.Transform, error) {
	c := &headerFrom{fields: config.List("fields"), headers: config.List("headers"), operation: config.Text("operation"), nulls: defaultsOf(config), known: remembered[selection]{}}
	if len(c.fields) != len(c.headers) || len(c.fields) == 0 {
		return nil, errors.New("'fields' config must have the same number of elements as 'headers' config.")
	}
	return func(r connect.Record) (_ connect.Record, _ bool, err error) {
		d := p.of(&r)
		r.Headers = slices.Clip(r.Headers)
		if d.Schema == nil {
			err = c.free(&r, d)
		} else {
			err = c.typed(&r, d)
		}
		return r, true, err
	}, nil
})

type headerFrom struct {
	fields, headers []string
	operation       string
	nulls           defaults
	known           remembered[selection]
}

func (c *headerFrom) free(r *connect.Record, d *connect.Data) error {
	m, err := mapOf(*d, "header "+c.operation)
	if err != nil {
		return err
	}
	rest := maps.Clone(m)
	for i, field := range c.fields {
		r.Headers = append(r.Headers, connect.Header{Key: c.headers[i], Value: connect.Data{Value: m[field]}})
		delete(rest, field)
	}
	if c.operation == "move" {
		d.Value = rest
	}
	return nil
}

func (c *headerFrom) typed(r *connect.Record, d *connect.Data) error {
	s, err := structOf(*d, "header "+c.operation)
	if err != nil {
		return err
	}
	for i, name := range c.fields {
		at := s.Schema.Field(name)
		if at < 0 {
			return fmt.Errorf("Unknown field: %s", name)
		}
		r.Headers = append(r.Headers, connect.Header{Key: c.headers[i], Value: connect.Data{Schema: s.Schema.Fields[at].Schema, Value: c.nulls.get(s, at)}})
	}
	if c.operation == "move" {
		rest, _ := c.known.of(s.Schema, func() (selection, error) {
			return choose(s.Schema, func(name string) (string, bool) { return name, !slices.Contains(c.fields, name) }), nil
		})
		*d = rest.of(s, c.nulls)
	}
	return nil
}
