package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// encoder converts JSON to a payload. It never tries a second union branch for an object or array, which could take
// exponential time.
type encoder struct {
	out          []byte
	sizeMax      int
	inDefault    bool // a default gives a decimal as bytes and never wraps a union
	defaultsWork int
}

// FromJSON converts the JSON form that the package comment describes to a payload.
func (s *Schema) FromJSON(doc []byte, message string) ([]byte, error) {
	if message != "" {
		return nil, errors.New("a message name applies only to Protobuf schemas")
	}
	v, err := parseJSON(doc, 2*depthMax+1) // every level may be wrapped
	if err != nil {
		return nil, err
	}
	e := encoder{out: make([]byte, 0, len(doc)), sizeMax: expansionMax + 8*len(doc)}
	if err := e.value(s.root, v, 0); err != nil {
		return nil, err
	}
	if s.unprefixed() {
		_, start := readLong(e.out, 0)
		return e.out[start:], nil
	}
	return e.out, nil
}

var spellings = [...]jsonKind{
	kindNull: jsonNull, kindBoolean: jsonBoolean, kindArray: jsonArray, kindMap: jsonObject, kindRecord: jsonObject,
	kindInt: jsonNumber, kindLong: jsonNumber, kindFloat: jsonNumber, kindDouble: jsonNumber,
	kindBytes: jsonString, kindString: jsonString, kindEnum: jsonString, kindFixed: jsonString,
}

// spelling returns the kind of JSON that stands for a value of the type.
func (n *node) spelling() jsonKind {
	if n.logical == "decimal" {
		return jsonNumber
	}
	return spellings[n.kind]
}

// hasWrapper reports whether an object with only this key selects a branch of the union.
func (n *node) hasWrapper(key string) bool {
	_, ok := n.index[key]
	return ok && key != "null"
}

func (e *encoder) long(i int) { e.out = binary.AppendVarint(e.out, int64(i)) }

func (e *encoder) text(s string) {
	e.long(len(s))
	e.out = append(e.out, s...)
}

func (e *encoder) value(n *node, v *value, depth int) (err error) {
	if e.inDefault {
		e.defaultsWork += (1 + len(n.branches)) * (1 + len(v.children) + len(v.text))
	}
	switch {
	case len(e.out) > e.sizeMax || e.defaultsWork > defaultsWorkMax:
		return errors.New("the payload is too large")
	case depth > depthMax:
		return errTooDeep
	case n.kind == kindUnion:
		return e.union(n, v, depth)
	case v.kind != n.spelling() && (v.kind != jsonString || n.spelling() != jsonNumber):
		return mismatch(n, v)
	}
	switch n.kind {
	case kindBoolean:
		e.out = append(e.out, 0)
		if v.text == "true" {
			e.out[len(e.out)-1] = 1
		}
	case kindInt, kindLong:
		e.out, err = appendInteger(e.out, n, v)
	case kindFloat, kindDouble:
		e.out, err = appendFloat(e.out, n, v, e.inDefault)
	case kindString:
		e.text(v.text)
	case kindEnum:
		i, ok := n.index[v.text]
		if !ok {
			return fmt.Errorf("%.60q is not a symbol of %s", v.text, n)
		}
		e.long(i)
	case kindBytes, kindFixed:
		return e.binary(n, v)
	case kindArray, kindMap:
		return e.items(n, v, depth+1)
	case kindRecord:
		return e.record(n, v, depth+1)
	}
	return err
}

func mismatch(n *node, v *value) error { return fmt.Errorf("expected %s, got %s", n, v.kind) }

func (e *encoder) binary(n *node, v *value) (err error) {
	var content []byte
	if n.logical == "decimal" && (!e.inDefault || v.kind == jsonNumber) {
		content, err = parseDecimal(n, v.text)
	} else {
		content, err = fixedContent(n, v.text)
	}
	switch {
	case err != nil:
		return err
	case n.kind == kindBytes:
		e.long(len(content))
	case len(content) != n.size:
		return fmt.Errorf("%s needs %d bytes, got %d", n, n.size, len(content))
	}
	e.out = append(e.out, content...)
	return nil
}

func latin1(s string) ([]byte, error) {
	content := make([]byte, 0, len(s))
	for _, r := range s {
		if r > 0xff {
			return nil, fmt.Errorf(`%q is not a byte: write each byte as one of \u0000 to \u00ff`, r)
		}
		content = append(content, byte(r))
	}
	return content, nil
}

func (e *encoder) items(n *node, v *value, depth int) error {
	if len(v.children) > 0 {
		e.long(len(v.children))
	}
	for i, item := range v.children {
		if n.kind == kindMap {
			e.text(item.key)
		}
		if err := e.value(n.items, item, depth); err != nil {
			return withinItem(n, i, item.key, err)
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(n *node, v *value, depth int) (err error) {
	given := make([]*value, len(n.fields))
	for _, member := range v.children {
		i, ok := n.index[member.key]
		if !ok {
			return within(member.key, fmt.Errorf("%s has no such field", n))
		}
		given[i] = member
	}
	for i, f := range n.fields {
		switch {
		case given[i] != nil:
			err = e.value(f.typ, given[i], depth)
		case f.defaultValue == nil:
			err = errors.New("missing, and the schema has no default")
		case e.inDefault:
			err = e.value(f.typ, f.defaultValue, depth)
		default:
			e.inDefault = true
			if err = e.value(f.typ, f.defaultValue, depth); err != nil {
				err = fmt.Errorf("missing, and its default is invalid: %v", err)
			}
			e.inDefault = false
		}
		if err != nil {
			return within(f.name, err)
		}
	}
	return nil
}

func (e *encoder) union(n *node, v *value, depth int) error {
	candidates := n.spelledAs[v.kind]
	switch {
	case e.inDefault && len(n.branches) > 0 && spellings[n.branches[0].kind] == v.kind && fits(n.branches[0], v, true):
		candidates = []int{0}
	case !e.inDefault && v.kind == jsonObject && len(v.children) == 1 && n.hasWrapper(v.children[0].key):
		v = v.children[0]
		candidates = []int{n.index[v.key]}
	case v.kind == jsonString && len(candidates) == 0:
		candidates = n.spelledAs[jsonNumber]
	}
	if len(candidates) > 1 {
		var fitting []int
		for _, i := range candidates {
			if fits(n.branches[i], v, e.inDefault) {
				fitting = append(fitting, i)
			}
		}
		candidates = fitting
	}
	if len(candidates) == 0 {
		return fmt.Errorf("got %s that fits no branch of %s", v.kind, n)
	}
	branch := n.branches[candidates[0]]
	if len(candidates) > 1 && !e.inDefault {
		return fmt.Errorf("the value fits several branches of %s: name one, as in {%.200q: ...}", n, branch.fullName)
	}
	e.long(candidates[0])
	return e.value(branch, v, depth)
}

// fits reports whether v can be a value of a branch that is spelled like it. Of an object only the keys count.
func fits(n *node, v *value, inDefault bool) bool {
	if v.isScalar() {
		trial := encoder{inDefault: inDefault}
		return trial.value(n, v, 0) == nil
	}
	for _, member := range v.children {
		if _, ok := n.index[member.key]; !ok && n.kind == kindRecord {
			return false
		}
	}
	return true
}
