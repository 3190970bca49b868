package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
)

// resolver rewrites the JSON of an Avro schema so that it stands alone and has only full names. Java writes a name of
// the enclosing namespace without it, and a registry stores referenced types separately.
type resolver struct {
	// definitions are the named types of the schema and its references; written those that the result has so far.
	definitions map[string]map[string]any
	written     map[string]bool
	noDefaults  bool
}

// standAlone returns a schema with what it uses of the referenced ones.
func standAlone(text string, references []string, noDefaults bool) (string, error) {
	r := resolver{map[string]map[string]any{}, map[string]bool{}, noDefaults}
	var root any
	for _, one := range append(references[:len(references):len(references)], text) {
		in := json.NewDecoder(strings.NewReader(one))
		in.UseNumber()
		root = nil
		if err := in.Decode(&root); err != nil {
			return "", err
		}
		r.collect(root, "")
	}
	b, err := json.Marshal(r.resolve(root, ""))
	return string(b), err
}

// collect notes the named types in a node, and gives each its namespace.
func (r resolver) collect(node any, space string) any {
	if n, name := definition(node); n != nil {
		if own, ok := n["namespace"].(string); ok {
			space = own
		}
		if dot := strings.LastIndex(name, "."); dot >= 0 {
			space, name = name[:dot], name[dot+1:]
		}
		n["namespace"], n["name"] = space, name
		r.definitions[qualified(space, name)] = n
	}
	return r.descend(node, space, r.collect)
}

// resolve defines each named type where it is used first.
func (r resolver) resolve(node any, space string) any {
	if name, ok := node.(string); ok {
		if n := r.definitions[qualified(space, name)]; n != nil {
			node = n
		} else if n := r.definitions[name]; n != nil {
			node = n
		}
	}
	if n, name := definition(node); n != nil {
		space, _ = n["namespace"].(string)
		if name = qualified(space, name); r.written[name] {
			return name
		}
		r.written[name] = true
	}
	return r.descend(node, space, r.resolve)
}

// descend replaces each type directly inside a node with the result of visit.
func (r resolver) descend(node any, space string, visit func(any, string) any) any {
	switch n := node.(type) {
	case []any:
		for i := range n {
			n[i] = visit(n[i], space)
		}
	case map[string]any:
		for _, key := range []string{"items", "values"} {
			if n[key] != nil {
				n[key] = visit(n[key], space)
			}
		}
		fields, _ := n["fields"].([]any)
		for _, f := range fields {
			if field, ok := f.(map[string]any); ok {
				if field["type"] = visit(field["type"], space); r.noDefaults {
					delete(field, "default")
				}
			}
		}
	}
	return node
}

// definition returns a node and its name if it defines a named type.
func definition(node any) (map[string]any, string) {
	n, _ := node.(map[string]any)
	name, _ := n["name"].(string)
	if kind, _ := n["type"].(string); kind == "record" || kind == "enum" || kind == "fixed" {
		return n, name
	}
	return nil, ""
}

func qualified(space, name string) string {
	if space == "" || strings.Contains(name, ".") {
		return name
	}
	return space + "." + name
}

// unnamedRecord is the name of the first struct without one; the others are numbered from 2, as Confluent does it.
const unnamedRecord = "ConnectDefault"

// eachNode visits a schema and the types inside it, in the order in which they are written.
func eachNode(n *avro.SchemaNode, visit func(*avro.SchemaNode)) {
	if n == nil {
		return
	}
	visit(n)
	eachNode(cmp.Or(n.Items, n.Values), visit)
	for i := range n.Branches {
		eachNode(&n.Branches[i], visit)
	}
	for i := range n.Fields {
		eachNode(&n.Fields[i].Type, visit)
	}
}

// writerSchema is the Avro schema for values of s. Without metadata it has no attributes that begin with connect.
func writerSchema(s *connect.Schema, metadata bool) (*avro.Schema, error) {
	root, err := avroSchema(s)
	if err != nil {
		return nil, err
	}
	unnamed := 0
	eachNode(root, func(n *avro.SchemaNode) {
		if n.Namespace == namespace && n.Name == unnamedRecord {
			if unnamed++; unnamed > 1 {
				n.Name += strconv.Itoa(unnamed)
			}
		}
		if !metadata {
			n.Props = nil
		}
	})
	parsed, err := root.Schema()
	if err != nil {
		return nil, fmt.Errorf("the schema is not possible in Avro: %w", err)
	}
	return parsed, nil
}

func strategySetting(name string) connect.Setting {
	valid := connect.OneOf("TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy")
	return connect.Setting{
		Name: name, Type: connect.Class, Default: "io.confluent.kafka.serializers.subject.TopicNameStrategy",
		Valid: func(class string) error { return valid(simpleName(class)) },
		Doc:   "How subjects are named: TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy.",
	}
}

func simpleName(class string) string {
	return strings.TrimSpace(class[strings.LastIndex(class, ".")+1:])
}

// subject names the subject of a schema by the configured strategy.
func (c *converter) subject(topic string, s *connect.Schema) (string, error) {
	record := cmp.Or(s.Name, namespace+"."+unnamedRecord)
	switch {
	case !strings.HasSuffix(c.strategy, "RecordNameStrategy"):
		return topic + c.suffix, nil
	case s.Type != connect.TypeStruct:
		return "", fmt.Errorf("%s needs a struct, not %s", c.strategy, s.Type)
	case c.strategy == "RecordNameStrategy":
		return record, nil
	}
	return topic + "-" + record, nil
}
