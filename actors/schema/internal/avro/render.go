package avro

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

type form int

const (
	canonical  form = iota // Java's Schema.toString
	normalized             // Confluent's normalize=true
	structural             // without aliases, field defaults and properties, where the library differs from Java
	padded                 // structural, with a name for empty fields and symbols, which even the lax library refuses
)

// The attributes that are not properties. Java drops those that do not apply to a type.
var (
	typeAttributes  = strings.Fields("type name namespace doc aliases fields items values size symbols")
	enumAttributes  = append([]string{"default"}, typeAttributes...)
	fieldAttributes = strings.Fields("type name doc aliases default order")
)

// renderer writes a schema as JSON. A GUID is a hash of that text, so every byte follows Java.
type renderer struct {
	jsonWriter
	form  form
	known map[*node]bool // written by name
}

func render(n *node, f form, known []*node) string {
	r := renderer{form: f, known: map[*node]bool{}}
	for _, k := range known {
		r.known[k] = true
	}
	r.node(n, "")
	return string(r.out)
}

func (r *renderer) node(n *node, namespace string) {
	if r.known[n] {
		r.quoted(relativeName(n.fullName, namespace))
		return
	}
	if n.isNamed() {
		r.named(n, namespace)
		return
	}
	properties := r.properties(n.source, typeAttributes, n)
	switch {
	case n.kind == kindUnion:
		r.token("[")
		for _, branch := range n.branches {
			r.node(branch, namespace)
		}
		r.end(']')
	case n.items == nil && len(properties) == 0:
		r.quoted(kindNames[n.kind])
	default:
		r.token("{")
		r.key("type").quoted(kindNames[n.kind])
		if n.items != nil {
			r.key(itemsKey(n))
			r.node(n.items, namespace)
		}
		r.members(properties, nil)
		r.end('}')
	}
}

func relativeName(fullName, namespace string) string {
	if own, name := splitName(fullName); own == namespace && !slices.Contains(kindNames, name) {
		return name
	}
	return fullName
}

func (r *renderer) named(n *node, namespace string) {
	r.known[n] = true
	r.token("{")
	r.key("type").quoted(n.source.get("type").text)
	r.key("name").quoted(n.name)
	if n.namespace != namespace {
		r.key("namespace").quoted(n.namespace)
	}
	doc := n.source.get("doc")
	if r.form == canonical && doc.is(jsonString) || r.form == normalized && doc.str() != "" {
		r.key("doc").quoted(doc.text)
	}
	attributes := typeAttributes
	switch n.kind {
	case kindRecord:
		r.key("fields").token("[")
		for _, f := range n.fields {
			r.field(f, n.namespace)
		}
		r.end(']')
	case kindEnum:
		attributes = enumAttributes
		r.key("symbols").token("[")
		for _, symbol := range n.symbols {
			r.quoted(r.member(symbol))
		}
		r.end(']')
		if symbol := n.source.get("default"); symbol.is(jsonString) {
			r.key("default").quoted(r.member(symbol.text))
		}
	default:
		r.key("size").token(strconv.Itoa(n.size))
	}
	r.members(r.properties(n.source, attributes, n), nil)
	r.aliases(n.aliases, n.namespace)
	r.end('}')
}

// member returns the name of a field or symbol.
func (r *renderer) member(name string) string {
	if r.form == padded && name == "" {
		return "(empty)"
	}
	return name
}

func (r *renderer) field(f field, namespace string) {
	r.token("{")
	r.key("name").quoted(r.member(f.name))
	r.key("type")
	r.node(f.typ, namespace)
	if doc := f.source.get("doc"); doc.is(jsonString) && r.form < structural {
		r.key("doc").quoted(doc.text)
	}
	if f.defaultValue != nil && r.form < structural {
		r.key("default")
		if x, ok := f.quotedFloat(); ok {
			r.token(javaDouble(x))
		} else {
			r.value(f.defaultValue, f.typ)
		}
	}
	if order := f.source.get("order"); order != nil && !strings.EqualFold(order.text, "ascending") {
		r.key("order").quoted(strings.ToLower(order.text))
	}
	r.aliases(f.aliases, "")
	r.members(r.properties(f.source, fieldAttributes, nil), nil)
	r.end('}')
}

func (r *renderer) aliases(names []string, namespace string) {
	if len(names) == 0 || r.form >= structural {
		return
	}
	if r.form == normalized {
		names = slices.Sorted(slices.Values(names))
	}
	r.key("aliases").token("[")
	for _, name := range names {
		r.quoted(relativeName(name, namespace))
	}
	r.end(']')
}

// properties returns an object's members other than the attributes. The normalized form sorts them, after those that
// define the logical type of n, which may be nil.
func (r *renderer) properties(object *value, attributes []string, n *node) []*value {
	if object == nil || r.form >= structural {
		return nil
	}
	members := slices.DeleteFunc(slices.Clone(object.children), func(v *value) bool {
		return slices.Contains(attributes, v.key)
	})
	rank := func(key string) int {
		if n != nil && n.logical != "" &&
			(key == "logicalType" || key == "precision" && n.precision > 0 || key == "scale" && n.scale > 0) {
			return 0
		}
		return 1
	}
	if r.form == normalized {
		slices.SortFunc(members, func(a, b *value) int {
			return cmp.Or(rank(a.key)-rank(b.key), cmp.Compare(a.key, b.key))
		})
	}
	return members
}

func (r *renderer) members(members []*value, parent *node) {
	for _, v := range members {
		r.key(v.key)
		r.value(v, childType(parent, v.key))
	}
}

// value writes a default of type n, or a property if n is nil.
func (r *renderer) value(v *value, n *node) {
	if n != nil && len(n.branches) > 0 {
		n = n.branches[0]
	}
	asFloat := r.form == normalized && n != nil && n.isFloat()
	switch {
	case v.kind == jsonObject:
		r.token("{")
		r.members(r.properties(v, nil, nil), n)
		r.end('}')
	case v.kind == jsonArray:
		r.token("[")
		for _, item := range v.children {
			r.value(item, childType(n, ""))
		}
		r.end(']')
	case v.kind == jsonString:
		r.quoted(v.text)
	case v.text == "-0": // Java reads it as the integer 0
		r.value(&value{kind: jsonNumber, text: "0"}, n)
	case v.kind == jsonNumber && (strings.ContainsAny(v.text, ".eE") || asFloat):
		x, _ := strconv.ParseFloat(v.text, 64) // overflows to infinity, as in Java
		r.token(javaDouble(x))
	default:
		r.token(v.text)
	}
}

func childType(n *node, key string) *node {
	if n == nil {
		return nil
	}
	if i, ok := n.index[key]; ok && n.kind == kindRecord {
		return n.fields[i].typ
	}
	return n.items
}

// javaDouble returns the JSON for a number in the notation of Java's Double.toString.
func javaDouble(x float64) string {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return formatFloat(x, 64)
	}
	digits, suffix := strconv.FormatFloat(x, 'f', -1, 64), ""
	if abs := math.Abs(x); abs != 0 && (abs < 1e-3 || abs >= 1e7) {
		digits, suffix, _ = strings.Cut(strconv.FormatFloat(x, 'e', -1, 64), "e")
		exponent, _ := strconv.Atoi(suffix)
		suffix = fmt.Sprint("E", exponent)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + suffix
}
