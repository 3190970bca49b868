package registry

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

const secondsPerDay = 24 * 60 * 60

// avroDefault returns the default of a schema as Avro has it: that of a logical type is one of the underlying type.
func avroDefault(s *connect.Schema) (any, error) {
	switch v := s.Default.(type) {
	case connect.Decimal:
		var scale int32
		if _, err := fmt.Sscan(s.Parameters["scale"], &scale); err != nil || scale < 0 || scale > scaleMax {
			return nil, fmt.Errorf("%q is not the scale of a decimal", s.Parameters["scale"])
		}
		scaled, err := connect.ParseDecimal(v.String(), scale)
		return connect.TwosComplement(scaled.Unscaled), err
	case time.Time:
		if s.Name == connect.DateName {
			return v.Unix() / secondsPerDay, nil
		}
		return v.UnixMilli(), nil
	}
	return toAvro(s, s.Default, false)
}

// logicalOf converts a value of the underlying type, as a default has it, if s is one of Connect's logical types.
func logicalOf(s *connect.Schema, value any) (_ any, ok bool) {
	var n int64
	switch v := value.(type) {
	case []byte:
		var scale int32
		if s.Name != connect.DecimalName {
			return nil, false
		}
		_, err := fmt.Sscan(s.Parameters["scale"], &scale)
		return connect.Decimal{Unscaled: connect.FromTwosComplement(v), Scale: scale},
			err == nil && scale >= 0 && scale <= scaleMax
	case int32:
		n = int64(v)
	case int64:
		n = v
	default:
		return nil, false
	}
	switch s.Name {
	case connect.DateName:
		return time.Unix(n*secondsPerDay, 0).UTC(), true
	case connect.TimeName, connect.TimestampName:
		return time.UnixMilli(n).UTC(), true
	}
	return nil, false
}
