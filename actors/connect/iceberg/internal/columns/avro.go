package columns

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/schema"
)

// Decoder reads the payloads of one registry schema. The value may refer to the payload. The shape may differ from one
// payload to the next.
type Decoder func(payload []byte) (*Shape, any, error)

// AvroDecoder decodes without logical types, so that the library converts nothing, and applies them in the shape.
func AvroDecoder(s *schema.Schema) (Decoder, error) {
	model, err := s.AvroModel(avro.WithLaxNames(nil))
	if err != nil {
		return nil, err
	}
	plain, err := avro.Parse(string(model.Canonical()), avro.WithLaxNames(nil))
	if err != nil {
		return nil, err
	}
	r, root := &avroShapes{named: map[string]*avro.SchemaNode{}}, model.Root()
	r.collect(root)
	shape, err := r.shape(root)
	if err != nil {
		return nil, err
	}
	options := []avro.Opt{avro.AliasInput()}
	if r.tagged {
		options = append(options, avro.TaggedUnions())
	}
	return func(payload []byte) (_ *Shape, value any, _ error) {
		if root.Type == "bytes" && root.LogicalType == "" { // Confluent's serializers omit the length
			return shape, payload, nil
		}
		rest, err := plain.Decode(payload, &value, options...)
		if err == nil && len(rest) > 0 {
			err = fmt.Errorf("%d bytes follow the value; it may have been written with another schema", len(rest))
		}
		return shape, value, err
	}, nil
}

type avroShapes struct {
	budget
	named  map[string]*avro.SchemaNode
	open   []*avro.SchemaNode // the records around the current node
	tagged bool               // a union has several types, so the value of every union names its branch
}

func avroName(n *avro.SchemaNode) string {
	switch {
	case !slices.Contains([]string{"record", "error", "enum", "fixed"}, n.Type):
		return n.Type
	case n.Namespace == "" || strings.Contains(n.Name, "."):
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

func (r *avroShapes) collect(n *avro.SchemaNode) {
	if n == nil {
		return
	}
	if name := avroName(n); name != n.Type {
		r.named[name] = n
	}
	r.tagged = r.tagged || len(branchesOf(n)) > 1
	for i := range n.Fields {
		r.collect(&n.Fields[i].Type)
	}
	for i := range n.Branches {
		r.collect(&n.Branches[i])
	}
	r.collect(n.Items)
	r.collect(n.Values)
}

func branchesOf(n *avro.SchemaNode) (branches []*avro.SchemaNode) {
	for i := range n.Branches {
		if n.Branches[i].Type != "null" {
			branches = append(branches, &n.Branches[i])
		}
	}
	return branches
}

// resolve follows a reference, which may be relative to the namespace of the enclosing record.
func (r *avroShapes) resolve(n *avro.SchemaNode) *avro.SchemaNode {
	if slices.Contains(avroTypes, n.Type) {
		return n
	}
	var relative *avro.SchemaNode
	if len(r.open) > 0 {
		relative = r.named[r.open[len(r.open)-1].Namespace+"."+n.Type]
	}
	return cmp.Or(relative, r.named[n.Type], n)
}

var avroTypes = strings.Fields(`null boolean int long float double bytes string
	array map union record error enum fixed`)

func (r *avroShapes) shape(n *avro.SchemaNode) (*Shape, error) {
	if err := r.enter(); err != nil {
		return nil, err
	}
	defer func() { r.depth-- }()
	switch n = r.resolve(n); n.Type {
	case "record", "error":
		return r.record(n)
	case "union":
		return r.union(branchesOf(n))
	case "array":
		element, err := r.shape(n.Items)
		if err == nil && avroName(r.resolve(n.Items)) == "io.confluent.connect.avro.MapEntry" &&
			len(element.Members) == 2 {
			return entryList(element.Members[0], element.Members[1]), nil
		}
		return listOf(element, nil), err
	case "map":
		value, err := r.shape(n.Values)
		return mapOf(Text(), value, entriesOf), err
	}
	return avroLeaf(n)
}

// entryList is how Connect's converters write a map whose keys are not strings.
func entryList(key, value *Member) *Shape {
	return mapOf(key.Shape, value.Shape, func(v any) (any, error) {
		var e parquet.Entries
		for _, entry := range v.([]any) {
			e.Keys, e.Values = append(e.Keys, key.Get(entry)), append(e.Values, value.Get(entry))
		}
		return e, nil
	})
}

func avroField(name string) func(any) any {
	return func(parent any) any { return parent.(map[string]any)[name] }
}

func (r *avroShapes) record(n *avro.SchemaNode) (*Shape, error) {
	if slices.Contains(r.open, n) {
		return &Shape{Kind: format.String, Read: jsonText}, nil
	}
	if n.Props["connect.name"] == variableDecimal {
		return scalar(format.String, func(v map[string]any) (any, error) {
			return variableText(v["scale"], v["value"])
		}), nil
	}
	r.open = append(r.open, n)
	defer func() { r.open = r.open[:len(r.open)-1] }()
	var members []*Member
	for i := range n.Fields {
		f := &n.Fields[i]
		if f.Type.Type == "null" || f.Type.Type == "union" && branchesOf(&f.Type) == nil {
			continue // it has no values, and a later version may give it any type
		}
		shape, err := r.shape(&f.Type)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		members = append(members, &Member{
			Name: f.Name, Doc: f.Doc, Aliases: f.Aliases, Shape: shape, Get: avroField(f.Name),
		})
	}
	return structOf(members), nil
}

// jsonText is for a record within itself, which has no finite set of columns.
func jsonText(v any) (any, error) {
	if !validStrings(v) {
		return nil, errNotText
	}
	b, err := json.Marshal(v)
	return string(b), err
}

// validStrings finds what JSON would replace.
func validStrings(v any) bool {
	switch v := v.(type) {
	case string:
		_, err := Text().Read(v)
		return err == nil
	case []any:
		return !slices.ContainsFunc(v, func(element any) bool { return !validStrings(element) })
	case map[string]any:
		keys, values := parquet.Pairs(v)
		return validStrings(keys) && validStrings(values)
	}
	return true
}

// union is the only type other than null, or a struct with a field for each type.
func (r *avroShapes) union(branches []*avro.SchemaNode) (*Shape, error) {
	var members []*Member
	for _, branch := range branches {
		shape, err := r.shape(branch)
		if err != nil {
			return nil, err
		}
		name := avroName(r.resolve(branch))
		members = append(members, &Member{
			Name: name[strings.LastIndex(name, ".")+1:], Tag: branchPrefix + name, Shape: shape, Get: avroField(name),
		})
	}
	switch {
	case members == nil:
		return Text(), nil
	case len(members) > 1:
		return &Shape{Kind: format.Struct, Members: members, Union: true}, nil
	case r.tagged:
		return untagged(members[0].Shape, members[0].Get), nil
	}
	return members[0].Shape, nil
}

func untagged(s *Shape, get func(any) any) *Shape {
	if s == nil {
		return nil
	}
	outer := *s
	outer.Plain = untagged(s.Plain, get)
	outer.Read = func(v any) (any, error) {
		if v = get(v); v == nil {
			return nil, errors.New("the union has an unknown branch")
		}
		return s.Convert(v)
	}
	return &outer
}

var avroKinds = map[string]format.Kind{
	"boolean": format.Boolean, "int": format.Int, "long": format.Long, "float": format.Float, "double": format.Double,
	"bytes": format.Binary, "fixed": format.Binary,
}

func avroLeaf(n *avro.SchemaNode) (s *Shape, _ error) {
	plain := &Shape{Kind: avroKinds[n.Type]}
	if n.Type == "string" || n.Type == "enum" || n.Type == "null" {
		plain = Text()
	} else if plain.Kind == "" {
		return nil, fmt.Errorf("unknown type %s", n.Type)
	}
	switch n.Type + " " + n.LogicalType {
	case "int date":
		s = &Shape{Kind: format.Date}
	case "int time-millis":
		s = moment(format.Time, millis)
	case "long time-micros":
		s = moment(format.Time, micros)
	case "long timestamp-millis":
		s = moment(format.TimestampTZ, millis)
	case "long timestamp-micros":
		s = moment(format.TimestampTZ, micros)
	case "long local-timestamp-millis":
		s = moment(format.Timestamp, millis)
	case "long local-timestamp-micros":
		s = moment(format.Timestamp, micros)
	case "bytes decimal", "fixed decimal":
		s = decimal(declaredPrecision(fmt.Sprint(n.Precision)), n.Scale, func(v any) (any, error) {
			return connect.Decimal{Unscaled: connect.FromTwosComplement(v.([]byte)), Scale: int32(n.Scale)}, nil
		})
	case "fixed uuid":
		s = scalar(format.String, func(b []byte) (any, error) {
			id, err := uuid.FromBytes(b)
			return id.String(), err
		})
	default:
		name, _ := n.Props["connect.name"].(string)
		return named(name, plain), nil
	}
	s.Plain = plain
	return s, nil
}
