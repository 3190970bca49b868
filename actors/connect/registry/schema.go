package registry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Names that Confluent's converter gives to what has none, and the attributes for what Avro does not know. Source: io.confluent.connect.avro.AvroData.
const (
	namespace      = "io.confluent.connect.avro"
	typeProp       = "connect.type"
	nameProp       = "connect.name"
	versionProp    = "connect.version"
	docProp        = "connect.doc"
	parametersProp = "connect.parameters"
	defaultProp    = "connect.default"
)

// types are how Connect's are written. Those of Avro with a logical type are told apart by the name of the schema.
var types = map[connect.Type]string{
	connect.TypeInt8: "int", connect.TypeInt16: "int", connect.TypeInt32: "int", connect.TypeInt64: "long", connect.TypeFloat32: "float", connect.TypeFloat64: "double",
	connect.TypeBoolean: "boolean", connect.TypeString: "string", connect.TypeBytes: "bytes", connect.TypeArray: "array", connect.TypeMap: "map", connect.TypeStruct: "record",
}

var logical = map[string]string{
	connect.DateName: "date", connect.TimeName: "time-millis", connect.TimestampName: "timestamp-millis", connect.DecimalName: "decimal",
}

// avroSchema is s as it is registered.
func avroSchema(s *connect.Schema) (*avro.SchemaNode, error) {
	n := &avro.SchemaNode{Type: types[s.Type], LogicalType: logical[s.Name], Props: props(s)}
	var err error
	switch {
	case s.Name == connect.DecimalName:
		if n.Scale, err = strconv.Atoi(s.Parameters["scale"]); err != nil {
			return nil, fmt.Errorf("invalid decimal scale: %w", err)
		}
		n.Precision = 64
		if precision, err := strconv.Atoi(s.Parameters["connect.decimal.precision"]); err == nil {
			n.Precision = precision
		}
	case s.Type == connect.TypeArray:
		n.Items, err = avroSchema(s.Element)
	case s.Type == connect.TypeMap && s.Key.Type == connect.TypeString && !s.Key.Optional:
		n.Values, err = avroSchema(s.Element)
	case s.Type == connect.TypeMap:
		entry := &connect.Schema{Type: connect.TypeStruct, Name: namespace + ".MapEntry", Fields: []connect.Field{{Name: "key", Schema: s.Key}, {Name: "value", Schema: s.Element}}}
		n.Type = "array"
		if n.Items, err = avroSchema(entry); err == nil {
			n.Items.Props = nil // Confluent's knows it by its name in Avro
		}
	case s.Type == connect.TypeStruct:
		err = recordSchema(n, s)
	}
	if err != nil || !s.Optional {
		return n, err
	}
	null := avro.SchemaNode{Type: "null"}
	if s.Default != nil { // the default is one of the first
		return &avro.SchemaNode{Type: "union", Branches: []avro.SchemaNode{*n, null}}, nil
	}
	return &avro.SchemaNode{Type: "union", Branches: []avro.SchemaNode{null, *n}}, nil
}

func recordSchema(n *avro.SchemaNode, s *connect.Schema) error {
	n.Namespace, n.Name = namespace, unnamedRecord
	if dot := strings.LastIndex(s.Name, "."); s.Name != "" {
		n.Namespace, n.Name = s.Name[:max(dot, 0)], s.Name[dot+1:]
	}
	for _, field := range s.Fields {
		schema, err := avroSchema(field.Schema)
		if err != nil {
			return fmt.Errorf("field %s: %w", field.Name, err)
		}
		f := avro.SchemaField{Name: avroFieldName(field.Name)}
		switch v := field.Schema.Default; {
		case v != nil:
			if f.Default, err = avroDefault(field.Schema); err != nil {
				return fmt.Errorf("the default of field %s: %w", field.Name, err)
			}
			f.HasDefault = true
			mark(schema, f.Default)
		case v == nil:
			f.HasDefault = field.Schema.Optional // null
		}
		f.Type = *schema
		n.Fields = append(n.Fields, f)
	}
	return nil
}

// mark has the default in the type too, where Confluent's converter looks for it.
func mark(n *avro.SchemaNode, value any) {
	if n.Type == "union" {
		n = &n.Branches[0]
	}
	if n.Props == nil {
		n.Props = map[string]any{}
	}
	n.Props[defaultProp] = value
}

func props(s *connect.Schema) map[string]any {
	p := map[string]any{}
	if s.Type == connect.TypeInt8 || s.Type == connect.TypeInt16 {
		p[typeProp] = s.Type.String()
	}
	if s.Name != "" {
		p[nameProp] = s.Name
	}
	if s.Version != 0 {
		p[versionProp] = s.Version
	}
	if s.Doc != "" {
		p[docProp] = s.Doc
	}
	if len(s.Parameters) > 0 {
		parameters := map[string]any{}
		for name, value := range s.Parameters {
			parameters[name] = value
		}
		p[parametersProp] = parameters
	}
	if len(p) == 0 {
		return nil // then a type is only its name
	}
	return p
}

// connectSchema is what a registered schema means.
func connectSchema(n *avro.SchemaNode) (*connect.Schema, error) {
	s, err := reading{}.schema(n)
	if err != nil {
		return nil, err
	}
	return s, s.CheckSize()
}

// reading has the named types that were seen so far; nil while one is being read.
type reading map[string]*connect.Schema

func (r reading) schema(n *avro.SchemaNode) (s *connect.Schema, err error) {
	if n.Type == "union" {
		return r.union(n)
	}
	s = &connect.Schema{}
	switch n.Type {
	case "null":
		return connect.StringSchema.OrNull(), nil
	case "boolean":
		s.Type = connect.TypeBoolean
	case "int":
		narrow, _ := n.Props[typeProp].(string)
		s.Type = map[string]connect.Type{"int8": connect.TypeInt8, "int16": connect.TypeInt16}[narrow]
		if s.Type == 0 {
			s.Type = connect.TypeInt32
		}
	case "long":
		s.Type = connect.TypeInt64
	case "float":
		s.Type = connect.TypeFloat32
	case "double":
		s.Type = connect.TypeFloat64
	case "string", "enum":
		s.Type = connect.TypeString
	case "bytes", "fixed":
		s.Type = connect.TypeBytes
	case "array":
		s.Type = connect.TypeArray
		if s.Element, err = r.schema(n.Items); err == nil && s.Element.Name == namespace+".MapEntry" && len(s.Element.Fields) == 2 {
			s.Type, s.Key, s.Element = connect.TypeMap, s.Element.Fields[0].Schema, s.Element.Fields[1].Schema
		}
	case "map":
		s.Type, s.Key = connect.TypeMap, connect.StringSchema
		s.Element, err = r.schema(n.Values)
	case "record":
		return r.record(n)
	default: // the name of a type
		known := r[n.Type]
		if known == nil {
			return nil, fmt.Errorf("type %s is unknown or recursive", n.Type)
		}
		return known, nil
	}
	describe(s, n)
	if n.Type == "enum" || n.Type == "fixed" {
		r[fullName(n)] = s
	}
	return s, err
}

func fullName(n *avro.SchemaNode) string {
	if n.Namespace == "" {
		return n.Name
	}
	return n.Namespace + "." + n.Name
}

// union is a type that can be null, or a struct with a field for each type.
func (r reading) union(n *avro.SchemaNode) (*connect.Schema, error) {
	if !slices.ContainsFunc(n.Branches, func(b avro.SchemaNode) bool { return !isNull(b) && !isTagged(b) }) &&
		slices.ContainsFunc(n.Branches, isTagged) {
		return r.tagged(n)
	}
	var one *avro.SchemaNode
	for i := range n.Branches {
		if n.Branches[i].Type == "null" {
			continue
		}
		if one != nil {
			return nil, errors.New("unions of several types are not supported in files")
		}
		one = &n.Branches[i]
	}
	s, err := r.schema(cmp.Or(one, &avro.SchemaNode{Type: "null"}))
	if err != nil || len(n.Branches) == 1 {
		return s, err
	}
	return s.OrNull(), nil
}

func (r reading) record(n *avro.SchemaNode) (*connect.Schema, error) {
	r[fullName(n)] = nil
	s := &connect.Schema{Type: connect.TypeStruct, Name: fullName(n), Fields: make([]connect.Field, len(n.Fields))}
	if strings.TrimRight(s.Name, "0123456789") == namespace+"."+unnamedRecord {
		s.Name = ""
	}
	describe(s, n)
	for i, field := range n.Fields {
		schema, err := r.schema(&field.Type)
		if err != nil {
			return nil, fmt.Errorf("field %s: %w", field.Name, err)
		}
		if field.HasDefault && field.Default != nil {
			schema = schema.Clone()
			if schema.Default, err = fromAvro(schema, field.Default); err != nil {
				return nil, fmt.Errorf("the default of field %s: %w", field.Name, err)
			}
		}
		s.Fields[i] = connect.Field{Name: field.Name, Schema: schema}
	}
	r[fullName(n)] = s
	return s, nil
}

// describe reads what schemas of all types have.
func describe(s *connect.Schema, n *avro.SchemaNode) {
	if name, ok := n.Props[nameProp].(string); ok {
		s.Name = name
	}
	version, _ := n.Props[versionProp].(int64)
	s.Version, s.Doc = int(version), n.Doc
	if doc, ok := n.Props[docProp].(string); ok {
		s.Doc = doc
	}
	if parameters, ok := n.Props[parametersProp].(map[string]any); ok {
		s.Parameters = map[string]string{}
		for name, value := range parameters {
			s.Parameters[name] = fmt.Sprint(value)
		}
	}
	for name, other := range logical {
		if n.LogicalType != other || s.Name != "" {
			continue
		}
		if s.Name, s.Version = name, 1; name == connect.DecimalName {
			s.Parameters = map[string]string{"scale": strconv.Itoa(n.Scale), "connect.decimal.precision": strconv.Itoa(n.Precision)}
		}
	}
}
