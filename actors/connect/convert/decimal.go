package convert

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// scaleOf is how many digits the numbers of a schema have behind the point.
func scaleOf(s *connect.Schema) (int32, error) {
	text, ok := s.Parameters["scale"]
	if !ok {
		return 0, errors.New("Invalid Decimal schema: scale parameter not found.")
	}
	scale, err := strconv.ParseInt(text, 10, 32)
	if err != nil || scale < -connect.ScaleMax || scale > connect.ScaleMax {
		return 0, fmt.Errorf("Invalid scale parameter found in Decimal schema: %s", text)
	}
	return int32(scale), nil
}

// parseDecimal reads a JSON number without losing a digit.
func parseDecimal(text string) (connect.Decimal, error) {
	mantissa, exponent := text, 0
	if e := strings.IndexAny(text, "eE"); e >= 0 {
		var err error
		if exponent, err = strconv.Atoi(text[e+1:]); err != nil || exponent < -connect.ScaleMax || exponent > connect.ScaleMax {
			return connect.Decimal{}, fmt.Errorf("%s is not a number of supported size", text)
		}
		mantissa = text[:e]
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	unscaled, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return connect.Decimal{}, fmt.Errorf("%s is not a number", text)
	}
	return connect.Decimal{Unscaled: unscaled, Scale: int32(len(fraction) - exponent)}, nil
}
