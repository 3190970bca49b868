package jsonschema

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

const dayMillis = 24 * 60 * 60 * 1000

// notFinite are the strings that stand for the floats that JSON lacks.
var notFinite = map[string]float64{"NaN": math.NaN(), "Infinity": math.Inf(1), "-Infinity": math.Inf(-1)}

var integerBits = map[connect.Type]int{
	connect.TypeInt8: 8, connect.TypeInt16: 16, connect.TypeInt32: 32, connect.TypeInt64: 64,
}

// ofNumber converts a JSON number of bounded size, or fails if s cannot hold it.
func ofNumber(s *connect.Schema, text string) (any, error) {
	switch {
	case s.Type == connect.TypeFloat32:
		f, err := exactFloat(text, 32)
		return float32(f), err
	case s.Type == connect.TypeFloat64:
		return exactFloat(text, 64)
	case s.Name == connect.DecimalName:
		return exactDecimal(s, text)
	case integerBits[s.Type] == 0:
		return nil, mismatch(s, json.Number(text))
	}
	digits := text
	if strings.ContainsAny(text, ".eE") { // 1.0 is an integer too
		digits = rational(text).RatString()
	}
	n, err := strconv.ParseInt(digits, 10, integerBits[s.Type])
	switch {
	case err != nil:
		return nil, fmt.Errorf("%.100s is not a valid %s", text, s.Type)
	case s.Name == connect.TimeName && (n < 0 || n > dayMillis):
		return nil, fmt.Errorf("%d is not a time of day in milliseconds", n)
	case s.Name == connect.TimestampName, s.Name == connect.TimeName:
		return time.UnixMilli(n).UTC(), nil
	case s.Name == connect.DateName:
		return time.UnixMilli(n * dayMillis).UTC(), nil
	case s.Type == connect.TypeInt8:
		return int8(n), nil
	case s.Type == connect.TypeInt16:
		return int16(n), nil
	case s.Type == connect.TypeInt32:
		return int32(n), nil
	}
	return n, nil
}

// rational parses a valid JSON number.
func rational(text string) *big.Rat {
	r, _ := new(big.Rat).SetString(text)
	return r
}

// exactFloat accepts a number if the nearest float gives it back, in its shortest form or with as many digits.
func exactFloat(text string, bits int) (float64, error) {
	f, err := strconv.ParseFloat(text, bits)
	if err != nil {
		return 0, fmt.Errorf("%.100s is out of range for a float%d", text, bits)
	}
	if strconv.FormatFloat(f, 'f', -1, bits) == text {
		return f, nil
	}
	mantissa, _, _ := strings.Cut(strings.ToLower(text), "e")
	digits := len(strings.Trim(strings.ReplaceAll(mantissa, ".", ""), "-0"))
	for _, precision := range []int{-1, digits - 1} {
		if rational(strconv.FormatFloat(f, 'e', precision, bits)).Cmp(rational(text)) == 0 {
			return f, nil
		}
	}
	return 0, fmt.Errorf("%.100s would be rounded as a float%d: declare it as an integer or a decimal", text, bits)
}

func scaleOf(s *connect.Schema) (int32, error) {
	scale, err := strconv.ParseInt(s.Parameters["scale"], 10, 32)
	if err != nil || max(scale, -scale) > connect.ScaleMax {
		return 0, fmt.Errorf("%q is not the scale of a decimal", s.Parameters["scale"])
	}
	return int32(scale), nil
}

func exactDecimal(s *connect.Schema, text string) (any, error) {
	scale, err := scaleOf(s)
	if err != nil {
		return nil, err
	}
	unscaled := rational(text)
	unscaled.Mul(unscaled, rational(fmt.Sprint("1e", scale)))
	if !unscaled.IsInt() {
		return nil, fmt.Errorf("%.100s has more than %d decimal places", text, scale)
	}
	return connect.Decimal{Unscaled: unscaled.Num(), Scale: scale}, nil
}
