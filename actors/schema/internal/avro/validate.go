package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"
)

const (
	// depthMax bounds the nesting of records, arrays and maps in a payload.
	depthMax = 1000
	// Nulls and records take no bytes, so a short payload can claim any number of them. It may hold valuesFree fields
	// and items, plus valuesPerByte for each of its bytes.
	valuesFree, valuesPerByte = 4096, 32
)

var (
	errTooDeep = fmt.Errorf("nesting exceeds %d levels", depthMax)
	errTooMany = errors.New("too many items or fields for the size of the payload")
)

// validator walks a payload. Its methods take the position of a value and return the next one, or -1 with err set.
type validator struct {
	data   []byte
	budget int64 // fields and items left
	err    error
}

// Validate checks that payload is the binary encoding of exactly one value. It allocates only for an error. Logical
// types are checked as their underlying types.
func (s *Schema) Validate(payload []byte) error {
	if s.unprefixed() {
		return nil
	}
	v := validator{data: payload, budget: valuesFree + valuesPerByte*int64(len(payload))}
	if end := v.value(s.root, 0, 0); end >= 0 && end < len(payload) {
		return fmt.Errorf("trailing bytes: the value ends after %d of %d bytes", end, len(payload))
	}
	return v.err
}

// unprefixed reports whether the whole value is plain bytes, which Confluent's serializers write without a length.
func (s *Schema) unprefixed() bool { return s.root.kind == kindBytes && s.root.logical != "decimal" }

// readLong returns the zigzag varint at a position and the next position, or -1 if it is truncated or overflows.
func readLong(data []byte, at int) (int64, int) {
	u, size := binary.Uvarint(data[at:])
	if size <= 0 {
		return 0, -1
	}
	return int64(u>>1) ^ -int64(u&1), at + size
}

func (v *validator) fail(err error) int {
	v.err = err
	return -1
}

// integer reads an int, or a length, count or index.
func (v *validator) integer(at int) (int, int) {
	if at < len(v.data) && v.data[at] < 0x80 {
		u := int(v.data[at])
		return u>>1 ^ -(u & 1), at + 1
	}
	i, next := readLong(v.data, at)
	if next < 0 || next-at > binary.MaxVarintLen32 || i != int64(int32(i)) {
		return 0, v.badVarint(at, 32)
	}
	return int(i), next
}

func (v *validator) badVarint(at, bits int) int {
	if _, size := binary.Uvarint(v.data[at:]); size == 0 {
		return v.fail(errors.New("the payload is truncated"))
	}
	return v.fail(fmt.Errorf("a number exceeds %d bits", bits))
}

func (v *validator) value(n *node, at, depth int) int {
	if n.kind == kindUnion {
		var i int
		if i, at = v.integer(at); at < 0 || uint(i) >= uint(len(n.branches)) {
			return v.badIndex(n, i)
		}
		n = n.branches[i]
	}
	switch n.kind {
	case kindBoolean:
		if at < len(v.data) && v.data[at] > 1 {
			return v.fail(fmt.Errorf("a boolean must be 0 or 1, not %d", v.data[at]))
		}
		return v.skip(at, 1)
	case kindInt:
		_, at = v.integer(at)
	case kindLong:
		if _, size := binary.Uvarint(v.data[at:]); size > 0 {
			return at + size
		}
		return v.badVarint(at, 64)
	case kindFloat:
		return v.skip(at, 4)
	case kindDouble:
		return v.skip(at, 8)
	case kindFixed:
		return v.skip(at, n.size)
	case kindBytes, kindString:
		_, at = v.bytes(at, n.kind == kindString)
	case kindEnum:
		var i int
		if i, at = v.integer(at); uint(i) >= uint(len(n.symbols)) {
			return v.badIndex(n, i)
		}
	case kindRecord:
		return v.record(n, at, depth+1)
	case kindArray, kindMap:
		return v.blocks(n, at, depth+1)
	}
	return at
}

func (v *validator) badIndex(n *node, i int) int {
	if v.err == nil {
		v.err = fmt.Errorf("index %d is out of range for %s", i, n)
	}
	return -1
}

func (v *validator) skip(at, size int) int {
	if uint(size) > uint(len(v.data)-at) {
		return v.fail(fmt.Errorf("the length is %d, but %d bytes remain", size, len(v.data)-at))
	}
	return at + size
}

func (v *validator) bytes(at int, isText bool) ([]byte, int) {
	size, start := v.integer(at)
	if start < 0 || v.skip(start, size) < 0 {
		return nil, -1
	}
	content := v.data[start : start+size]
	if isText && !utf8.Valid(content) {
		return nil, v.fail(errors.New("the string is not valid UTF-8"))
	}
	return content, start + size
}

// admit charges for the fields or items of a container.
func (v *validator) admit(count int64, depth int) bool {
	v.budget -= count
	if depth > depthMax {
		v.err = errTooDeep
	} else if v.budget < 0 {
		v.err = errTooMany
	}
	return v.err == nil
}

func (v *validator) record(n *node, at, depth int) int {
	if !v.admit(int64(len(n.fields)), depth) {
		return -1
	}
	data := v.data
	for i := range n.fields {
		// Valid short scalars, which most fields are, skip the calls of the general path.
		if rest := data[at:]; len(rest) >= 8 {
			switch kind, first := n.fields[i].typ.kind, int(rest[0]); {
			case kind == kindString:
				if end := 1 + first>>1; first&0x81 == 0 && end <= len(rest) && utf8.Valid(rest[1:end]) {
					at += end
					continue
				}
			case kind == kindDouble:
				at += 8
				continue
			case kind == kindBoolean && first <= 1, (kind == kindInt || kind == kindLong) && first&int(rest[1]) < 0x80:
				at += 1 + first>>7
				continue
			}
		}
		if at = v.value(n.fields[i].typ, at, depth); at < 0 {
			return v.fail(within(n.fields[i].name, v.err))
		}
	}
	return at
}

// blocks walks an array or map. A negative count is followed by the block's size, which readers use to skip it.
func (v *validator) blocks(n *node, at, depth int) int {
	for index := 0; ; {
		var count, size int
		if count, at = v.integer(at); count < 0 {
			size, at = v.integer(at)
		}
		items, start := max(int64(count), -int64(count)), at
		if at < 0 || !v.admit(items, depth) {
			return -1
		}
		if count == 0 {
			return at
		}
		for range items {
			var key []byte
			if n.kind == kindMap {
				if key, at = v.bytes(at, true); at < 0 {
					return -1
				}
			}
			if at = v.value(n.items, at, depth); at < 0 {
				return v.fail(withinItem(n, index, string(key), v.err))
			}
			index++
		}
		if count < 0 && size != at-start {
			return v.fail(fmt.Errorf("a block declares %d bytes but has %d", size, at-start))
		}
	}
}
