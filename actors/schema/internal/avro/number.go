package avro

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// number is exactly sign digits × 10^exponent. digits has no leading or trailing zeros, so equal numbers are ==.
type number struct {
	sign, digits string
	exponent     int
}

var numberSyntax = regexp.MustCompile(`^(-?)(\d+)(?:\.(\d+))?(?:[eE]([-+]?\d{1,9}))?$`)

func parseNumber(text string) (number, bool) {
	parts := numberSyntax.FindStringSubmatch(text)
	if parts == nil {
		return number{}, false
	}
	all := strings.TrimLeft(parts[2]+parts[3], "0")
	if all == "" {
		return number{}, true
	}
	digits := strings.TrimRight(all, "0")
	exponent, _ := strconv.Atoi(parts[4]) // 0 if absent
	return number{parts[1], digits, exponent - len(parts[3]) + len(all) - len(digits)}, true
}

// unscaled returns text × 10^scale, if that is an integer of at most precision digits.
func unscaled(text string, precision, scale int) (*big.Int, bool) {
	x, ok := parseNumber(text)
	zeros := x.exponent + scale
	if !ok || zeros < 0 || len(x.digits)+zeros > precision {
		return nil, false
	}
	return new(big.Int).SetString(x.sign+"0"+x.digits+strings.Repeat("0", zeros), 10)
}

func appendInteger(dst []byte, n *node, v *value) ([]byte, error) {
	if v.kind == jsonString {
		i, err := parseTime(n, v)
		return binary.AppendVarint(dst, i), err
	}
	i, err := strconv.ParseInt(v.text, 10, 64)
	if err != nil {
		if x, ok := unscaled(v.text, 19, 0); ok && x.IsInt64() { // such as 1.0 or 1e3
			i, err = x.Int64(), nil
		}
	}
	if err != nil || n.kind == kindInt && i != int64(int32(i)) {
		return nil, fmt.Errorf("%.60s is not an integer in the range of %s", v.text, n)
	}
	return binary.AppendVarint(dst, i), nil
}

var (
	timeLayouts = map[string]string{
		"date": time.DateOnly, "timestamp": time.RFC3339, "local-timestamp": "2006-01-02T15:04:05",
		"time": time.TimeOnly,
	}
	belowNanosecond = regexp.MustCompile(`[.,]\d{9}0*[1-9]`) // time.Parse drops such digits
)

func parseTime(n *node, v *value) (int64, error) {
	family, unit := n.temporal()
	layout, ok := timeLayouts[family]
	if !ok {
		return 0, mismatch(n, v)
	}
	t, err := time.Parse(layout, v.text)
	if err != nil {
		example := time.Unix(1e9, 0).UTC().Format(layout)
		return 0, fmt.Errorf("%.60q is not a %s: use a number or a string like %q", v.text, cmp.Or(n.logical, family),
			example)
	}
	if family == "time" {
		t = t.AddDate(1970, 0, 0)
	}
	i, stored := t.Unix()/(24*60*60), t
	switch unit {
	case "millis":
		i, stored = t.UnixMilli(), time.UnixMilli(t.UnixMilli())
	case "micros":
		i, stored = t.UnixMicro(), time.UnixMicro(t.UnixMicro())
	case "nanos":
		i, stored = t.UnixNano(), time.Unix(0, t.UnixNano())
	}
	if !stored.Equal(t) || belowNanosecond.MatchString(v.text) {
		return 0, fmt.Errorf("%.60q exceeds the precision or range of %s", v.text, cmp.Or(n.logical, family))
	}
	return i, nil
}

// formatFloat returns the JSON for a number: a string if it is not finite.
func formatFloat(x float64, bits int) string {
	switch abs := math.Abs(x); {
	case math.IsNaN(x):
		return `"NaN"`
	case math.IsInf(x, 1):
		return `"Infinity"`
	case math.IsInf(x, -1):
		return `"-Infinity"`
	case abs != 0 && (abs < 1e-6 || abs >= 1e21):
		return strconv.FormatFloat(x, 'e', -1, bits)
	}
	return strconv.FormatFloat(x, 'f', -1, bits)
}

// appendFloat refuses a number whose digits rounding would change, unless it is a default.
func appendFloat(dst []byte, n *node, v *value, isDefault bool) ([]byte, error) {
	bits := 64
	if n.kind == kindFloat {
		bits = 32
	}
	x, err := strconv.ParseFloat(v.text, bits)
	nearest := formatFloat(x, bits)
	switch {
	case isDefault && err == nil:
	case v.kind == jsonString:
		if nearest != strconv.Quote(v.text) {
			return nil, mismatch(n, v)
		}
	case nearest != v.text:
		given, ok := parseNumber(v.text)
		shortest, _ := parseNumber(nearest)
		sameLength, _ := parseNumber(strconv.FormatFloat(x, 'e', len(given.digits)-1, 64))
		if !ok || given != shortest && given != sameLength {
			return nil, fmt.Errorf("a %s cannot hold %.60s: the nearest value is %s", n, v.text, nearest)
		}
	}
	if math.IsNaN(x) {
		x = math.Float64frombits(0x7ff8 << 48) // Java's; Go's has other bits
	}
	if bits == 32 {
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(x))), nil
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(x)), nil
}

// modulus returns what separates a negative number from its two's complement of a size in bytes.
func modulus(size int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), 8*uint(size)) }

func parseDecimal(n *node, text string) ([]byte, error) {
	x, ok := unscaled(text, n.precision, n.scale)
	if !ok {
		return nil, fmt.Errorf("%.60q is not a decimal of precision %d and scale %d", text, n.precision, n.scale)
	}
	size := max(n.size, x.BitLen()/8+1)
	if x.Sign() < 0 {
		size = max(n.size, new(big.Int).Not(x).BitLen()/8+1)
		x.Add(x, modulus(size))
	}
	return x.FillBytes(make([]byte, size)), nil
}

func formatDecimal(n *node, content []byte) (string, error) {
	x, sign := new(big.Int).SetBytes(content), ""
	if len(content) > 0 && content[0] >= 0x80 {
		x, sign = x.Sub(modulus(len(content)), x), "-"
	}
	if x.BitLen() > 4*n.precision || len(x.String()) > n.precision { // the first test bounds the cost of the second
		return "", fmt.Errorf("the decimal exceeds its precision of %d digits", n.precision)
	}
	digits := fmt.Sprintf("%0*d", n.scale+1, x)
	point := len(digits) - n.scale
	return strings.TrimSuffix(sign+digits[:point]+"."+digits[point:], "."), nil
}
