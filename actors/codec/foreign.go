package codec

import (
	"math"
	"reflect"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

var foreign = &shape{typ: reflect.TypeFor[map[string]any]()}

// ScanForeign checks that b begins with a struct as other libraries write one in msgpack: a map of at most 15 fields, without maps or extensions in them, whose
// lengths are all true. So it is safe for a decoder that believes lengths. rest is what follows it. largest is the largest number that a field is, for who would
// take one for a count; a fraction is larger than any. Errors are ErrMalformed and ErrTooLarge.
func ScanForeign(b []byte) (rest []byte, largest uint64, err error) {
	sc := &scanner{b: b, budget: math.MaxInt}
	c, err := sc.code(0)
	if err == nil {
		err = expect(msgpcode.IsFixedMap(c), c, foreign)
	}
	for n := 2 * int(c&msgpcode.FixedMapMask); n > 0 && err == nil; n-- {
		at := sc.at
		if err = sc.unknown(foreign, 1); err == nil {
			largest = max(largest, magnitude(b[at:sc.at]))
		}
	}
	return b[sc.at:], largest, err
}

// magnitude is the number that a whole value is, or 0. One below zero is read as if it had no sign.
func magnitude(value []byte) (n uint64) {
	switch c := value[0]; {
	case msgpcode.IsFixedNum(c):
		return uint64(c)
	case c == msgpcode.Float, c == msgpcode.Double:
		return math.MaxUint64
	case c >= msgpcode.Uint8 && c <= msgpcode.Int64:
		for _, digit := range value[1:] {
			n = n<<8 | uint64(digit)
		}
	}
	return n
}
