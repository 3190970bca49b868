package convert

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
)

// A null stands for the default of its schema, in which nulls stand for others, and {} for all fields of a struct. Defaults are shared, so that costs nothing here; but
// whoever writes the value out would make terabytes of a kilobyte.

// roomFor is how many bytes may be filled in for what a text of this size leaves out.
func roomFor(size int) int { return 4<<20 + 256*size }

var errRoom = errors.New("defaults and omitted fields expand the value far beyond its JSON size")

// fill takes the room for a value.
func (r *jsonReader) fill(v any) error {
	if r.room = spend(v, r.room); r.room < 0 {
		return errRoom
	}
	return nil
}

// spend is about what is left of some bytes behind those of a value. It does not count on below 0.
func spend(v any, left int) int {
	if left -= 8; left < 0 {
		return left
	}
	switch v := v.(type) {
	case string:
		left -= len(v)
	case []byte:
		left -= len(v)
	case connect.Decimal:
		left -= v.Unscaled.BitLen() / 3
	case []any:
		for _, one := range v {
			left = spend(one, left)
		}
	case map[string]any:
		for key, one := range v {
			left = spend(one, left-len(key))
		}
	case map[any]any:
		for _, one := range v {
			left = spend(one, left)
		}
	case *connect.Struct:
		for i, one := range v.Values {
			left = spend(one, left-len(v.Schema.Fields[i].Name))
		}
	}
	return left
}
