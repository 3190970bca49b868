package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"uuid"
)

// expansionMax bounds the bytes that names add to JSON, and that defaults add to a payload.
const expansionMax = 64 << 20

// decoder converts a payload that has passed Validate, so it does not check bounds.
type decoder struct {
	jsonWriter
	data     []byte
	at       int
	readable bool
}

// ToJSON converts a payload to the JSON form that the package comment describes.
func (s *Schema) ToJSON(payload []byte) ([]byte, error) { return s.toJSON(payload, false) }

func (s *Schema) toJSON(payload []byte, readable bool) ([]byte, error) {
	if err := s.Validate(payload); err != nil {
		return nil, err
	}
	if s.unprefixed() {
		payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	d := decoder{data: payload, readable: readable}
	if err := d.value(s.root); err != nil {
		return nil, err
	}
	return d.out, nil
}

func (d *decoder) long() (i int64) {
	i, d.at = readLong(d.data, d.at)
	return i
}

func (d *decoder) take(size int) []byte {
	d.at += size
	return d.data[d.at-size : d.at]
}

func (d *decoder) bytes() []byte { return d.take(int(d.long())) }

func (d *decoder) float(n *node) (x float64, bits int) {
	if n.kind == kindFloat {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(d.take(4)))), 32
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(d.take(8))), 64
}

func (d *decoder) blockCount() int64 {
	count := d.long()
	if count < 0 {
		d.long()
	}
	return max(count, -count)
}

func (d *decoder) value(n *node) error {
	if limit := expansionMax + len(`\u0000`)*len(d.data); len(d.out) > limit {
		return fmt.Errorf("the JSON exceeds %d bytes", limit)
	}
	switch n.kind {
	case kindNull:
		d.token("null")
	case kindBoolean:
		d.token(strconv.FormatBool(d.take(1)[0] == 1))
	case kindInt, kindLong:
		d.integer(n)
	case kindFloat, kindDouble:
		d.token(formatFloat(d.float(n)))
	case kindString:
		d.quoted(string(d.bytes()))
	case kindEnum:
		d.quoted(n.symbols[d.long()])
	case kindBytes:
		return d.binary(n, d.bytes())
	case kindFixed:
		return d.binary(n, d.take(n.size))
	case kindArray:
		return d.items(n, "[]")
	case kindMap:
		return d.items(n, "{}")
	case kindUnion:
		branch := n.branches[d.long()]
		if d.isAmbiguous(n, branch) || d.readable && timeIsAmbiguous(n, branch) {
			d.token("{")
			d.key(branch.fullName)
			defer d.end('}')
		}
		return d.value(branch)
	case kindRecord:
		d.token("{")
		for _, f := range n.fields {
			d.key(f.name)
			if err := d.value(f.typ); err != nil {
				return within(f.name, err)
			}
		}
		d.end('}')
	}
	return nil
}

func (d *decoder) binary(n *node, content []byte) error {
	if n.logical == "decimal" {
		text, err := formatDecimal(n, content)
		d.token(text)
		return err
	} else if d.readable && n.isFixedUUID() {
		d.quoted(uuid.UUID(content).String())
		return nil
	}
	runes := make([]rune, len(content))
	for i, c := range content {
		runes[i] = rune(c)
	}
	d.quoted(string(runes))
	return nil
}

func (d *decoder) items(n *node, brackets string) error {
	d.token(brackets[:1])
	index, key, keys := 0, "", map[string]bool{}
	for count := d.blockCount(); count > 0; count = d.blockCount() {
		for range count {
			if n.kind == kindMap {
				if key = string(d.bytes()); keys[key] {
					return withinItem(n, index, key, errors.New("the map has this key twice"))
				}
				keys[key] = true
				d.key(key)
			}
			if err := d.value(n.items); err != nil {
				return withinItem(n, index, key, err)
			}
			index++
		}
	}
	d.end(brackets[1])
	return nil
}

// isAmbiguous reports whether FromJSON could take the next value for another branch, or for a wrapped value.
func (d *decoder) isAmbiguous(union, branch *node) bool {
	ahead, spelling := decoder{data: d.data, at: d.at}, branch.spelling()
	switch {
	case len(branch.fields) == 1 && union.hasWrapper(branch.fields[0].name),
		branch.kind == kindMap && ahead.blockCount() == 1 && union.hasWrapper(string(ahead.bytes())):
		return true
	case branch.isFloat():
		if x, _ := ahead.float(branch); math.IsNaN(x) || math.IsInf(x, 0) {
			return true // written as a string
		}
	}
	return len(union.spelledAs[spelling]) > 1
}
