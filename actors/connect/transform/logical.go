package transform

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

var logicalRouterPlugins = []connect.TransformPlugin{
	logicalRouterPlugin("ByLogicalTableRouter", "__dbz__physicalTableIdentifier"),
	logicalRouterPlugin("ToLogicalTopicRouter", "__dbz__sourceIdentifier"),
}

func logicalRouterPlugin(class, keyField string) connect.TransformPlugin {
	return connect.TransformPlugin{
		Class: debeziumClasses + class,
		Doc:   "Routes the events of several tables to one topic, and adds a field that keeps their keys apart.",
		Settings: connect.Settings{
			{Name: "topic.regex", Type: connect.Text, Required: true, Valid: validRegex, Doc: "The topics to route."},
			{Name: "topic.replacement", Type: connect.Text, Required: true, Doc: "The new topic; $1 is a group."},
			{Name: "key.enforce.uniqueness", Type: connect.Boolean, Default: "true", Doc: "Add the field to keys."},
			{Name: "key.field.name", Type: connect.Text, Default: keyField, Doc: "The name of that field."},
			{Name: "key.field.regex", Type: connect.Text, Valid: validRegex, Doc: "Matches the original topic."},
			{Name: "key.field.replacement", Type: connect.Text, Doc: "The value of the field; by default that topic."},
			{Name: "schema.name.adjustment.mode", Type: connect.Text, Default: "none",
				Valid: connect.OneOf("none", "avro"), Doc: "avro replaces characters that Avro forbids in names."},
		},
		Keys: connect.Classify(connect.KeyHarmless, "The size of a cache.", `
			logical.table.cache.size logical.destination.cache.size`),
		New: newLogicalRouter,
	}
}

type logicalRouter struct {
	topic, identifier func(string) (string, bool)
	keyField          string // "" adds none
	avroNames         bool
	schemas           map[string]remembered[*connect.Schema] // by the new topic
}

func newLogicalRouter(config connect.Config) (connect.Transform, error) {
	if (config.Text("key.field.regex") == "") != (config.Text("key.field.replacement") == "") {
		return nil, errors.New("key.field.regex and key.field.replacement must be set together")
	}
	topic, topicErr := replacer(config.Text("topic.regex"), config.Text("topic.replacement"))
	identifier, keyErr := replacer(config.Text("key.field.regex"), config.Text("key.field.replacement"))
	c := &logicalRouter{
		topic: topic, identifier: identifier, avroNames: config.Text("schema.name.adjustment.mode") == "avro",
		schemas: map[string]remembered[*connect.Schema]{},
	}
	if config.Bool("key.enforce.uniqueness") {
		c.keyField = config.Text("key.field.name")
	}
	return c.apply, errors.Join(topicErr, keyErr)
}

// replacer returns a function that replaces a text if all of it matches, and otherwise returns it with false.
func replacer(expression, replacement string) (func(string) (string, bool), error) {
	regex, err := wholeRegex(expression)
	if err != nil {
		return nil, err
	}
	template, err := parseReplacement(regex, replacement)
	return func(text string) (string, bool) {
		if groups := regex.FindStringSubmatchIndex(text); groups != nil {
			return string(regex.ExpandString(nil, template, text, groups)), true
		}
		return text, false
	}, err
}

func (c *logicalRouter) apply(r connect.Record) (connect.Record, bool, error) {
	original := r.Topic
	topic, matched := c.topic(original)
	if !matched || topic == "" {
		return r, true, nil
	}
	r.Topic = topic
	if c.schemas[topic] == nil {
		c.schemas[topic] = remembered[*connect.Schema]{}
	}
	if r.Key.Value != nil {
		key, err := c.key(r.Key, topic, original)
		if err != nil {
			return r, true, fmt.Errorf("the key: %w", err)
		}
		r.Key = connect.Data{Schema: key.Schema, Value: key}
	}
	envelope, _ := r.Value.Value.(*connect.Struct)
	if _, ok := eventOf(r.Value); ok && envelope != nil {
		envelope = c.envelope(envelope, topic)
		r.Value = connect.Data{Schema: envelope.Schema, Value: envelope}
	}
	return r, true, nil
}

func (c *logicalRouter) key(d connect.Data, topic, original string) (*connect.Struct, error) {
	key, err := structOf(d, "routing")
	if err != nil {
		return nil, err
	}
	schema, err := c.schemas[topic].of(key.Schema, func() (*connect.Schema, error) {
		s := c.renamed(key.Schema, topic+".Key")
		if c.keyField != "" {
			s.Fields = append(s.Fields, connect.Field{Name: c.keyField, Schema: connect.StringSchema})
		}
		return s, s.CheckNames()
	})
	values := slices.Clip(key.Values)
	if c.keyField != "" {
		identifier, _ := c.identifier(original)
		values = append(values, identifier)
	}
	return &connect.Struct{Schema: schema, Values: values}, err
}

func (c *logicalRouter) envelope(old *connect.Struct, topic string) *connect.Struct {
	schema, _ := c.schemas[topic].of(old.Schema, func() (*connect.Schema, error) {
		s := c.renamed(old.Schema, topic+".Envelope")
		for i, field := range s.Fields {
			if field.Name == "before" || field.Name == "after" {
				s.Fields[i].Schema = c.renamed(field.Schema, topic+".Value")
			}
		}
		return s, nil
	})
	values := slices.Clone(old.Values)
	for i, v := range values {
		if inner, ok := v.(*connect.Struct); ok {
			values[i] = &connect.Struct{Schema: schema.Fields[i].Schema, Values: inner.Values}
		}
	}
	return &connect.Struct{Schema: schema, Values: values}
}

var notInAvroNames = regexp.MustCompile(`[^\w.]`)

func (c *logicalRouter) renamed(s *connect.Schema, name string) *connect.Schema {
	s = s.Clone()
	s.Name = name
	if c.avroNames {
		s.Name = notInAvroNames.ReplaceAllString(name, "_")
	}
	return s
}
