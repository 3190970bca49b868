package protobuf

import (
	"math"
	"math/big"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Change is a way in which a converted value differs from the original. Its text follows the name of the field.
type Change string

// The changes of reading and writing.
const (
	Wrapped Change = "has unsigned values of 2^63 or more, which Connect has as negative numbers with the same bits"
	Rounded Change = "is a floating-point field, and some values were rounded"
	Unknown Change = "has fields that its schema lacks, which are left out"
	Nanos   Change = "has digits below milliseconds, which JSON and Avro leave out"
	Oneof   Change = "is read as one field for each member, unlike Confluent's default; see flatten.unions"
)

// Changes is told of each Change, with the field or message. It may be nil.
type Changes func(Change, protoreflect.FullName)

func (c Changes) note(happened bool, change Change, d protoreflect.Descriptor) {
	if happened && c != nil {
		c(change, d.FullName())
	}
}

// isRounded reports whether stored, a float of that many bits, has other digits than value.
func isRounded(value any, stored float64, bits int) bool {
	shortest := strconv.FormatFloat(stored, 'g', -1, bits)
	switch v := value.(type) {
	case float32:
		return false
	case float64:
		again, _ := strconv.ParseFloat(shortest, 64)
		return !math.IsNaN(v) && v != stored && v != again
	}
	want, _ := new(big.Rat).SetString(connect.TextOf(value))
	got, _ := new(big.Rat).SetString(shortest)
	return want == nil || got == nil || want.Cmp(got) != 0 && want.Cmp(new(big.Rat).SetFloat64(stored)) != 0
}
