package avro

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

const (
	nestingMax = 100
	// namesSizeMax bounds the bytes of all full names, since each repeats a namespace that the text spells once.
	namesSizeMax = 16 << 20
)

// builder turns documents into a graph of types. It checks only what it needs for that; the library checks the rest.
type builder struct {
	named     map[string]*node
	defined   map[string]*value     // by the current document
	ahead     map[string]definition // all of the current document, for uses before the definition
	open      map[string]bool       // being defined
	records   []*node               // of the current document
	namesSize int
}

func (b *builder) document(text string) (*node, error) {
	v, err := parseSchemaJSON(text, 4*nestingMax) // a record takes three levels of JSON
	if err != nil {
		return nil, err
	}
	b.defined, b.ahead, b.records = map[string]*value{}, map[string]definition{}, nil
	b.open = map[string]bool{}
	spent := b.namesSize
	b.collect(v, "")
	b.namesSize = spent // build counts the names again
	return b.build(v, "", 0)
}

// definition is the text of a named type, and the namespace that encloses it.
type definition struct {
	source    *value
	namespace string
}

// collect notes the definitions in a type.
func (b *builder) collect(v *value, namespace string) {
	inner := []*value{v.get("items"), v.get("values")}
	switch typ := v.get("type").str(); {
	case v == nil:
		return
	case v.is(jsonArray):
		inner = v.children
	case typ == "record", typ == "error", typ == "enum", typ == "fixed":
		n := node{kind: kindRecord, source: v}
		if b.setNames(&n, namespace) != nil {
			return // build reports it, with its place
		}
		if b.ahead[n.fullName].source == nil {
			b.ahead[n.fullName] = definition{v, namespace}
		}
		inner, namespace = nil, n.namespace
		if v.get("fields") != nil {
			for _, f := range v.get("fields").children {
				inner = append(inner, f.get("type"))
			}
		}
	}
	for _, child := range inner {
		b.collect(child, namespace)
	}
}

func (b *builder) build(v *value, namespace string, depth int) (n *node, err error) {
	if depth > nestingMax {
		return nil, fmt.Errorf("nesting exceeds %d levels", nestingMax)
	}
	if v.is(jsonArray) {
		return b.union(v, namespace, depth)
	}
	name := v.str()
	if v.is(jsonObject) {
		if name = v.get("type").str(); name == "error" {
			name = "record"
		}
	}
	if name == "" {
		return nil, errors.New(`expected a type: a name, a union, or an object whose "type" is a name`)
	}
	k := slices.Index(kindNames, name)
	if k < 0 || kind(k) == kindUnion || kind(k) > kindString && v.is(jsonString) {
		return b.resolve(name, namespace, depth)
	}
	n = &node{kind: kind(k), fullName: name, source: v}
	switch n.kind {
	case kindRecord, kindEnum, kindFixed:
		return b.define(n, namespace, depth)
	case kindArray, kindMap:
		items := v.get(itemsKey(n))
		if items == nil {
			return nil, fmt.Errorf("the %s has no %q", n, itemsKey(n))
		}
		n.items, err = b.build(items, namespace, depth+1)
	default:
		n.setLogical()
	}
	return n, err
}

func itemsKey(n *node) string {
	if n.kind == kindMap {
		return "values"
	}
	return "items"
}

func (b *builder) union(v *value, namespace string, depth int) (*node, error) {
	n := &node{kind: kindUnion, fullName: "union", index: map[string]int{}, spelledAs: map[jsonKind][]int{}}
	for i, child := range v.children {
		branch, err := b.build(child, namespace, depth+1)
		if err != nil {
			return nil, err
		}
		if _, ok := n.index[branch.fullName]; ok {
			return nil, fmt.Errorf("the union has %s twice", branch)
		}
		n.branches, n.index[branch.fullName] = append(n.branches, branch), i
		n.spelledAs[branch.spelling()] = append(n.spelledAs[branch.spelling()], i)
	}
	return n, nil
}

// qualify returns the full name of a name used in a namespace. A leading dot selects the null namespace.
func (b *builder) qualify(name, namespace string) (string, error) {
	b.namesSize += len(namespace) + len(name)
	if b.namesSize > namesSizeMax {
		return "", fmt.Errorf("the full names exceed %d bytes in total", namesSizeMax)
	}
	if !strings.Contains(name, ".") {
		name = namespace + "." + name
	}
	return strings.TrimLeft(name, "."), nil
}

func splitName(fullName string) (namespace, name string) {
	dot := strings.LastIndexByte(fullName, '.')
	return fullName[:max(dot, 0)], fullName[dot+1:]
}

func (b *builder) resolve(name, namespace string, depth int) (*node, error) {
	fullName, err := b.qualify(name, namespace)
	if err != nil {
		return nil, err
	}
	for _, candidate := range []string{fullName, name} {
		if n := b.named[candidate]; n != nil {
			return n, nil
		}
	}
	for _, candidate := range []string{fullName, name} {
		if later, found := b.ahead[candidate]; found {
			return b.build(later.source, later.namespace, depth)
		}
	}
	return nil, fmt.Errorf("unknown type %.200q: define it or add a reference", name)
}

// define builds a named type. As in Java, it may repeat an earlier definition.
func (b *builder) define(n *node, namespace string, depth int) (*node, error) {
	if err := b.setNames(n, namespace); err != nil {
		return nil, err
	}
	source := b.defined[n.fullName]
	if source == n.source { // built at an earlier use
		return b.named[n.fullName], nil
	}
	if b.open[n.fullName] {
		return nil, definedTwice(n)
	}
	b.defined[n.fullName], b.open[n.fullName] = cmp.Or(source, n.source), true
	defer delete(b.open, n.fullName)
	if b.named[n.fullName] == nil {
		b.named[n.fullName] = n
	}
	var err error
	switch n.kind {
	case kindRecord:
		b.records = append(b.records, n)
		err = b.setFields(n, depth)
	case kindEnum:
		err = n.setSymbols()
	default:
		n.size = natural(n.source.get("size"))
		if n.size < 0 {
			err = fmt.Errorf(`%s needs a non-negative integer "size"`, n)
		}
		n.setLogical()
	}
	first := b.named[n.fullName]
	if err == nil && source != nil && (!sameDefinition(first, n) || !sameDefaults(first, n)) {
		err = definedTwice(n)
	}
	if err == nil && first != n && !sameDefinition(first, n) {
		err = fmt.Errorf("%s differs from its definition in a reference", n)
	}
	return first, err
}

func definedTwice(n *node) error {
	return fmt.Errorf("%s is defined twice, differently: refer to it by name the second time", n)
}

func sameDefaults(a, b *node) bool {
	return slices.EqualFunc(a.fields, b.fields, func(f, g field) bool {
		return reflect.DeepEqual(f.defaultValue, g.defaultValue)
	})
}

func sameDefinition(a, b *node) bool {
	return a.kind == b.kind && a.size == b.size && slices.Equal(a.symbols, b.symbols) &&
		a.logical == b.logical && a.precision == b.precision && a.scale == b.scale &&
		(a.items == nil || sameType(a.items, b.items)) && slices.EqualFunc(a.branches, b.branches, sameType) &&
		slices.EqualFunc(a.fields, b.fields, func(f, g field) bool {
			return f.name == g.name && sameType(f.typ, g.typ) && (f.defaultValue == nil) == (g.defaultValue == nil)
		})
}

func sameType(a, b *node) bool { return a == b || !a.isNamed() && sameDefinition(a, b) }

func (b *builder) setNames(n *node, namespace string) (err error) {
	if own := n.source.get("namespace"); own.is(jsonString) {
		namespace = own.text
	}
	n.fullName, err = b.qualify(n.source.get("name").str(), namespace)
	if err != nil {
		return err
	}
	n.namespace, n.name = splitName(n.fullName)
	if n.name == "" {
		return fmt.Errorf(`the %s has no "name"`, kindNames[n.kind])
	}
	aliases, err := n.source.stringList("aliases")
	for i := 0; i < len(aliases) && err == nil; i++ {
		aliases[i], err = b.qualify(aliases[i], n.namespace)
	}
	n.aliases = distinct(aliases)
	return err
}

func (b *builder) setFields(n *node, depth int) error {
	fields := n.source.get("fields")
	if !fields.is(jsonArray) {
		return fmt.Errorf(`%s needs an array "fields"`, n)
	}
	n.index = make(map[string]int, len(fields.children))
	for i, v := range fields.children {
		f := field{name: v.get("name").str(), defaultValue: v.get("default"), source: v}
		if !v.get("name").is(jsonString) {
			return fmt.Errorf(`field %d of %s has no "name"`, i+1, n)
		}
		aliases, err := v.stringList("aliases")
		if err == nil {
			f.typ, err = b.build(v.get("type"), n.namespace, depth+1)
		}
		if err != nil {
			return within(f.name, err)
		}
		f.aliases = distinct(aliases)
		n.fields, n.index[f.name] = append(n.fields, f), i
	}
	return nil
}

func (n *node) setSymbols() (err error) {
	if n.source.get("symbols") == nil {
		return fmt.Errorf(`%s has no "symbols"`, n)
	}
	n.symbols, err = n.source.stringList("symbols")
	n.index = make(map[string]int, len(n.symbols))
	for i, symbol := range n.symbols {
		n.index[symbol] = i
	}
	return err
}

func distinct(names []string) (kept []string) {
	seen := map[string]bool{}
	for _, name := range names {
		if !seen[name] {
			kept, seen[name] = append(kept, name), true
		}
	}
	return kept
}
