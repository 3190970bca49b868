package columns

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// avroInput reads Avro's binary encoding. The library would build a Go map for each record, which takes as long as
// everything else but compression. After the first error, values are arbitrary.
type avroInput struct {
	bytes []byte
	text  string // a copy of bytes, of which strings are parts
	at    int
	items int // that lists and maps may still have, since an item can take no bytes
	err   error
	avroSlabs
}

// avroRead returns a value as the Shape beside it describes it. It does not refer to the input's bytes.
type avroRead func(*avroInput) any

// itemsExtra is how many more items than bytes a value may have.
const itemsExtra = 1 << 16

var errShort = errors.New("the value ends early")

func (in *avroInput) fail(err error) {
	in.at = len(in.bytes)
	if in.err == nil {
		in.err = err
	}
}

// release ends a value, of which the input then keeps no memory.
func (in *avroInput) release() {
	in.bytes, in.text = nil, ""
	in.next()
}

func (in *avroInput) long() int64 {
	n, size := binary.Varint(in.bytes[in.at:])
	if size == 0 {
		in.fail(errShort)
	} else if size < 0 {
		in.fail(errors.New("a number is too long"))
	} else {
		in.at += size
	}
	return n
}

// take returns the range of the next n bytes.
func (in *avroInput) take(n int64) (from, to int) {
	if n < 0 || n > int64(len(in.bytes)-in.at) {
		in.fail(errShort)
		return 0, 0
	}
	in.at += int(n)
	return in.at - int(n), in.at
}

// fixed returns n bytes, which are zeros after an error. n is small.
func (in *avroInput) fixed(n int64) []byte {
	if from, to := in.take(n); in.err == nil {
		return in.bytes[from:to]
	}
	return make([]byte, n)
}

func (in *avroInput) copy(n int64) any {
	from, to := in.take(n)
	return bytes.Clone(in.bytes[from:to])
}

// index returns the number of a branch or a symbol, or -1.
func (in *avroInput) index(count int) int {
	if n := in.long(); in.err == nil && n >= 0 && n < int64(count) {
		return int(n)
	}
	in.fail(errors.New("the index of a union or an enum is out of range"))
	return -1
}

// blocks calls read for each item of a list or a map, with the number that are left in its block.
func (in *avroInput) blocks(read func(left int)) {
	for n := in.long(); n != 0 && in.err == nil; n = in.long() {
		sized, size := n < 0, int64(0)
		if sized {
			n, size = -n, in.long()
		}
		if n < 0 || n > int64(in.items) {
			in.fail(errors.New("a list or a map has too many items"))
			return
		}
		start := in.at
		for in.items -= int(n); n > 0 && in.err == nil; n-- {
			read(int(n))
		}
		if sized && size != int64(in.at-start) {
			in.fail(errors.New("a block of a list or a map has another size than it declares"))
		}
	}
}

var avroScalars = map[string]avroRead{
	"null": func(*avroInput) any { return nil },
	"boolean": func(in *avroInput) any {
		b := in.fixed(1)[0]
		if b > 1 {
			in.fail(fmt.Errorf("%d is not a boolean", b))
		}
		return b == 1
	},
	"int": func(in *avroInput) any {
		n := in.long()
		if n != int64(int32(n)) {
			in.fail(fmt.Errorf("%d is not an int", n))
		}
		return int32(n)
	},
	"long":   func(in *avroInput) any { return in.long() },
	"float":  func(in *avroInput) any { return math.Float32frombits(binary.LittleEndian.Uint32(in.fixed(4))) },
	"double": func(in *avroInput) any { return math.Float64frombits(binary.LittleEndian.Uint64(in.fixed(8))) },
	"bytes":  func(in *avroInput) any { return in.copy(in.long()) },
	"string": readString,
}

func readString(in *avroInput) any {
	from, to := in.take(in.long())
	return in.text[from:to]
}

func readRecord(fields []avroRead) avroRead {
	return func(in *avroInput) any {
		record := in.newStruct(len(fields))
		for i, read := range fields {
			record.Values[i] = read(in)
		}
		return record
	}
}

// cellsExtra is how many more fields and items than bytes a value may have. A record of null fields takes no bytes.
const cellsExtra = 1 << 22

func (in *avroInput) newStruct(fields int) *connect.Struct {
	if in.values.used > len(in.bytes)+cellsExtra {
		in.fail(errors.New("the value has too many fields"))
	}
	s := &in.structs.take(1)[0]
	s.Values = in.values.take(fields)
	return s
}

// grow returns a list with room for more items.
func (in *avroInput) grow(list []any, items int) []any {
	if list == nil {
		return in.values.take(items)[:0]
	}
	return slices.Grow(list, items)
}

// readChoice reads one of several branches.
func readChoice(branches []avroRead) avroRead {
	return func(in *avroInput) any {
		if i := in.index(len(branches)); i >= 0 {
			return branches[i](in)
		}
		return nil
	}
}

func readList(element avroRead) avroRead {
	return func(in *avroInput) any {
		var list []any
		in.blocks(func(left int) { list = append(in.grow(list, left), element(in)) })
		return list
	}
}

func readMap(value avroRead) avroRead {
	return func(in *avroInput) any {
		var e parquet.Entries
		in.blocks(func(left int) {
			e.Keys = append(in.grow(e.Keys, left), readString(in))
			e.Values = append(in.grow(e.Values, left), value(in))
		})
		return e
	}
}
