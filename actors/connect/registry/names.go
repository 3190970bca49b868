package registry

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
)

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
	uses := map[string]int{} // of the names that different structs share
	eachNode(root, func(n *avro.SchemaNode) {
		if name := fullName(n); name == namespace+"."+unnamedRecord || name == unionName || name == oneOfName {
			uses[name]++
			if uses[name] > 1 {
				n.Name += strconv.Itoa(uses[name])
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

// subject names the subject of a schema by the configured strategy. unnamed stands for a struct without a name.
func (c *client) subject(topic string, s *connect.Schema, unnamed string) (string, error) {
	var record string
	if s != nil {
		record = cmp.Or(s.Name, unnamed)
	}
	switch {
	case !strings.HasSuffix(c.strategy, "RecordNameStrategy"):
		return topic + c.suffix, nil
	case record == "":
		return "", fmt.Errorf("%s needs a schema with a name", c.strategy)
	case s.Type != connect.TypeStruct:
		return "", fmt.Errorf("%s needs a struct, not %s", c.strategy, s.Type)
	case c.strategy == "RecordNameStrategy":
		return record, nil
	}
	return topic + "-" + record, nil
}
