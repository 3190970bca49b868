package columns

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"uuid"

	"github.com/tidwall/gjson"
	"github.com/twmb/avro"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/schema"
)

// Decoder reads the payloads of one registry schema. The value does not refer to the payload. The shape may differ from
// one payload to the next.
type Decoder func(payload []byte) (*Shape, any, error)

// AvroDecoder decodes without logical types, and applies them in the shape. The decoder belongs to one goroutine.
func AvroDecoder(s *schema.Schema) (Decoder, error) {
	model, err := s.AvroModel(avro.WithLaxNames(nil))
	if err != nil {
		return nil, err
	}
	r, root := &avroShapes{named: map[string]*avro.SchemaNode{}, aliases: map[[2]string][]string{}}, model.Root()
	r.collect(root)
	r.collectAliases(gjson.Parse(s.Resolved()))
	shape, read, err := r.shape(root)
	if root.Type == "bytes" && root.LogicalType == "" { // Confluent's serializers omit the length
		read = func(in *avroInput) any { return in.copy(int64(len(in.bytes))) }
	}
	in := &avroInput{}
	return func(payload []byte) (*Shape, any, error) {
		in.bytes, in.text, in.at, in.items, in.err = payload, string(payload), 0, len(payload)+itemsExtra, nil
		defer in.release()
		value := read(in)
		if rest := len(payload) - in.at; rest > 0 {
			in.fail(fmt.Errorf("%d bytes follow the value; it may have been written with another schema", rest))
		}
		if r.recursive && in.err == nil { // the library is lenient
			return shape, value, s.Validate(payload)
		}
		return shape, value, in.err
	}, err
}

type avroShapes struct {
	budget
	named     map[string]*avro.SchemaNode
	open      []*avro.SchemaNode // the records around the current node
	recursive bool
	aliases   map[[2]string][]string // by the short name of a record, and a field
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
	for i := range n.Fields {
		r.collect(&n.Fields[i].Type)
	}
	for i := range n.Branches {
		r.collect(&n.Branches[i])
	}
	r.collect(n.Items)
	r.collect(n.Values)
}

// collectAliases reads the schema's text, because the model has no aliases at all if the library refuses one.
func (r *avroShapes) collectAliases(v gjson.Result) {
	if !v.IsObject() && !v.IsArray() {
		return
	}
	for _, f := range v.Get("fields").Array() {
		key := [2]string{shortName(v.Get("name").Str), f.Get("name").Str}
		for _, alias := range f.Get("aliases").Array() {
			r.aliases[key] = append(r.aliases[key], alias.Str)
		}
	}
	for _, part := range v.ForEach {
		r.collectAliases(part)
	}
}

func shortName(name string) string { return name[strings.LastIndex(name, ".")+1:] }

func isNull(n avro.SchemaNode) bool { return n.Type == "null" }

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

func (r *avroShapes) shape(n *avro.SchemaNode) (*Shape, avroRead, error) {
	if err := r.enter(); err != nil {
		return nil, nil, err
	}
	defer func() { r.depth-- }()
	read := avroScalars[n.Type]
	n = r.resolve(n)
	switch n.Type {
	case "record", "error":
		return r.record(n)
	case "union":
		return r.union(n)
	case "array":
		element, read, err := r.shape(n.Items)
		if err == nil && avroName(r.resolve(n.Items)) == "io.confluent.connect.avro.MapEntry" &&
			len(element.Members) == 2 {
			return entryList(element.Members[0], element.Members[1]), readList(read), nil
		}
		return scratch(listOf(element, nil)), readList(read), err
	case "map":
		value, read, err := r.shape(n.Values)
		return scratch(mapOf(Text(), value, nil)), readMap(read), err
	case "fixed":
		read = func(in *avroInput) any { return in.copy(int64(n.Size)) }
	case "enum":
		var symbols []avroRead
		for _, symbol := range n.Symbols {
			var boxed any = symbol
			symbols = append(symbols, func(*avroInput) any { return boxed })
		}
		read = readChoice(symbols)
	}
	shape, err := avroLeaf(n)
	return shape, read, err
}

func scratch(s *Shape) *Shape {
	s.scratch = true
	return s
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

func (r *avroShapes) record(n *avro.SchemaNode) (*Shape, avroRead, error) {
	if slices.Contains(r.open, n) {
		r.recursive = true
		return recursive(n)
	}
	r.open = append(r.open, n)
	defer func() { r.open = r.open[:len(r.open)-1] }()
	var members []*Member
	var reads []avroRead
	for i := range n.Fields {
		f := &n.Fields[i]
		shape, read, err := r.shape(&f.Type)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		// A field that is always null gets no column, since a later version may give it any type.
		reads = append(reads, read)
		if !isNull(f.Type) && (len(f.Type.Branches) != 1 || !isNull(f.Type.Branches[0])) {
			members = append(members, &Member{
				Name: f.Name, Doc: f.Doc, Aliases: r.aliases[[2]string{shortName(n.Name), f.Name}], Shape: shape,
				Get: field(i), Filled: len(f.Type.Branches) == 0 || !isNull(f.Type.Branches[0]),
			})
		}
	}
	shape := structOf(members)
	shape.scratch = len(members) == len(reads) // so each member has the index of its value
	if scale, digits := shape.Member("scale"), shape.Member("value"); n.Props["connect.name"] == variableDecimal &&
		scale != nil && digits != nil {
		shape = scalar(format.String, func(v any) (any, error) { return variableText(scale.Get(v), digits.Get(v)) })
	}
	return shape, readRecord(reads), nil
}

// recursive reads a record within itself as JSON, because it has no finite set of columns.
func recursive(n *avro.SchemaNode) (*Shape, avroRead, error) {
	plain, err := n.Schema(avro.WithLaxNames(nil))
	if err == nil {
		plain, err = avro.Parse(string(plain.Canonical()), avro.WithLaxNames(nil))
	}
	return Text(), func(in *avroInput) any {
		var value any
		var text []byte
		rest, err := plain.Decode(in.bytes[in.at:], &value)
		if err == nil && !validStrings(value) {
			err = errNotText
		} else if err == nil {
			in.at = len(in.bytes) - len(rest)
			text, err = json.Marshal(value)
		}
		if err != nil {
			in.fail(err)
		}
		return string(text)
	}, err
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
func (r *avroShapes) union(n *avro.SchemaNode) (*Shape, avroRead, error) {
	var members []*Member
	var reads []avroRead
	count := len(slices.DeleteFunc(slices.Clone(n.Branches), isNull))
	for i := range n.Branches {
		branch, at := &n.Branches[i], len(members)
		shape, read, err := r.shape(branch)
		if err != nil {
			return nil, nil, err
		}
		reads = append(reads, read)
		if isNull(*branch) {
			continue
		} else if count > 1 {
			reads[i] = func(in *avroInput) any {
				union := in.newStruct(count)
				union.Values[at] = read(in)
				return union
			}
		}
		name := avroName(r.resolve(branch))
		members = append(members, &Member{
			Name: shortName(name), Tag: branchPrefix + name, Shape: shape, Get: field(at),
		})
	}
	shape := &Shape{Kind: format.Struct, Members: members, Union: true}
	switch count {
	case 0:
		shape = Text()
	case 1:
		shape = members[0].Shape
	}
	return shape, readChoice(reads), nil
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
		s = &Shape{Kind: format.Date, Unit: "date"}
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
	case "long timestamp-nanos", "long local-timestamp-nanos":
		plain.Unit = "timestamp in ns"
		return plain, nil
	case "bytes decimal", "fixed decimal":
		s = decimal(declaredPrecision(fmt.Sprint(n.Precision)), n.Scale, func(v any) (any, error) {
			return connect.Decimal{Unscaled: connect.FromTwosComplement(v.([]byte)), Scale: int32(n.Scale)}, nil
		})
		s.Unit = fmt.Sprint("decimal of scale ", n.Scale)
	case "fixed uuid":
		s = scalar(format.String, func(b []byte) (any, error) {
			if len(b) != len(uuid.UUID{}) {
				return nil, fmt.Errorf("a UUID has 16 bytes, not %d", len(b))
			}
			return uuid.UUID(b).String(), nil
		})
	default:
		name, _ := n.Props["connect.name"].(string)
		return named(name, plain), nil
	}
	s.Plain = plain
	return s, nil
}
