package columns

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
)

// AppendCanonical appends bytes that are equal exactly for equal values of a column, as a Projection returns them.
// They do not change when the column is widened, and a map has no order.
func AppendCanonical(b []byte, v any) []byte {
	sized := func(tag byte, n int) []byte { return binary.AppendUvarint(append(b, tag), uint64(n)) }
	switch v := v.(type) {
	case nil:
		return append(b, '-')
	case int32:
		return AppendCanonical(b, int64(v))
	case int64:
		return binary.AppendVarint(append(b, 'i'), v)
	case float32:
		return AppendCanonical(b, float64(v))
	case float64:
		if math.IsNaN(v) {
			return append(b, 'n')
		} else if v == 0 { // JSON may lose its sign
			v = 0
		}
		return binary.LittleEndian.AppendUint64(append(b, 'f'), math.Float64bits(v))
	case []byte:
		return append(sized('s', len(v)), v...)
	case *connect.Struct:
		return AppendCanonical(b, v.Values)
	case []any:
		b = sized('l', len(v))
		for _, element := range v {
			b = AppendCanonical(b, element)
		}
		return b
	case parquet.Entries:
		entries := make([][]byte, len(v.Keys))
		for i := range entries {
			entries[i] = AppendCanonical(AppendCanonical(nil, v.Keys[i]), v.Values[i])
		}
		slices.SortFunc(entries, bytes.Compare)
		return append(sized('m', len(entries)), slices.Concat(entries...)...)
	}
	text := connect.TextOf(v)
	return append(sized('s', len(text)), text...)
}
