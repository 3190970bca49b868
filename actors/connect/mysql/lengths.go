package mysql

import (
	"encoding/binary"
	"fmt"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// What is here reads as the library does, and like it panics where bytes are missing: see unreadable.

// checkLabels fails if the fields at the end of a table map have an ENUM or a SET with more labels than bytes.
func checkLabels(fields []byte) error {
	for len(fields) > 0 {
		kind := fields[0]
		length, _, n := wire.LengthEncodedInt(fields[1:])
		fields = fields[1+n:]
		value := fields[:length]
		fields = fields[length:]
		for len(value) > 0 && (kind == replication.TABLE_MAP_OPT_META_SET_STR_VALUE || kind == replication.TABLE_MAP_OPT_META_ENUM_STR_VALUE) {
			labels, _, n := wire.LengthEncodedInt(value)
			if value = value[n:]; labels > uint64(len(value)) {
				return fmt.Errorf("%d bytes cannot hold the declared %d labels", len(value), labels)
			}
			for range labels {
				length, _, n := wire.LengthEncodedInt(value)
				value = value[n:][length:]
			}
		}
	}
	return nil
}

// statementOf is the end of an event that has one: behind the variables of the session, and the name of its database with a zero.
func statementOf(body []byte) []byte {
	const databaseLengthAt, variablesLengthAt, fixed = 8, 11, 13
	return body[fixed+int(binary.LittleEndian.Uint16(body[variablesLengthAt:]))+int(body[databaseLengthAt])+1:]
}

// deflateRatioMax is how many bytes zlib makes of one at most.
const deflateRatioMax = 1032

// unpackedSize is what MariaDB says in front of what it has compressed, if that can be true.
func unpackedSize(packed []byte) (int, error) {
	size := wire.BFixedLengthInt(packed[1 : 1+packed[0]&7])
	if size > deflateRatioMax*uint64(len(packed)) {
		return 0, fmt.Errorf("%d compressed bytes declare an implausible size of %d", len(packed), size)
	}
	return int(size), nil
}

// documentDepthMax is ten times what MySQL lets JSON have.
const documentDepthMax = 1000

// spend is what is left of the bytes of a JSON document behind those of a value and its parts; it is negative if they are too few, or the value is too deep. Arrays and
// objects name their parts by offsets, so a few bytes can name each other for ever. Source: json_binary.h of MySQL.
//
//	count size (offset length)… of keys (kind offset)… of values, keys, values
func spend(kind byte, b []byte, left, depth int) int {
	switch {
	case depth == 0:
		return -1
	case kind == replication.JSONB_OPAQUE:
		b = b[1:] // its type
		fallthrough
	case kind == replication.JSONB_STRING:
		length, _ := binary.Uvarint(b)
		return left - int(min(length, uint64(left)+1))
	case kind > replication.JSONB_LARGE_ARRAY: // of eight bytes at most, or in the place of its offset
		return left
	}
	width := 2
	if kind == replication.JSONB_LARGE_OBJECT || kind == replication.JSONB_LARGE_ARRAY {
		width = 4
	}
	number := func(at, width int) int { return int(wire.FixedLengthInt(b[at : at+width])) }
	count, at := number(0, width), 2*width
	for i := 0; i < count && kind <= replication.JSONB_LARGE_OBJECT; i, at = i+1, at+width+2 {
		left -= width + 2 + number(at+width, 2)
	}
	left -= 2*width + count*(1+width)
	for i := 0; i < count && left >= 0; i, at = i+1, at+1+width {
		if kind := b[at]; kind <= replication.JSONB_LARGE_ARRAY || kind >= replication.JSONB_STRING {
			left = spend(kind, b[number(at+1, width):], left, depth-1)
		}
	}
	return left
}
