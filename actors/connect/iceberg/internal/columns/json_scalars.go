package columns

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// textCell converts a JSON string for a column. The cell is nil if it does not fit.
func textCell(to format.Kind, text string) (cell any, exact bool) {
	if to == format.String {
		return text, true
	}
	kind, t, exact := parseTime(text)
	switch {
	case kind != to || kind == format.String:
		return nil, false
	case kind == format.Date:
		return int32(t.Unix() / 86400), true
	}
	return t.UnixMicro(), exact
}

// parseTime reads a date or a date-time of ISO 8601, and returns the kind String for any other text. exact is false if
// a timestamp lacks something of the text: an offset from UTC, or digits beyond microseconds.
func parseTime(text string) (kind format.Kind, t time.Time, exact bool) {
	const dateSize, secondsSize, microsSize = len(time.DateOnly), len(time.DateTime), len(".000000")
	if len(text) < dateSize || text[4] != '-' || text[7] != '-' {
		return format.String, t, false
	}
	kind, layout, exact := format.Date, time.DateOnly, true
	if len(text) >= secondsSize && text[13] == ':' && strings.IndexByte("Tt ", text[dateSize]) >= 0 {
		zone := strings.TrimLeft(text[secondsSize:], ".0123456789")
		fraction := text[secondsSize : len(text)-len(zone)]
		exact = len(strings.TrimRight(fraction, "0")) <= microsSize
		kind, layout = format.TimestampTZ, time.RFC3339
		switch len(zone) {
		case 0:
			kind, layout = format.Timestamp, "2006-01-02T15:04:05"
		case len("+01"):
			layout = "2006-01-02T15:04:05Z07"
		case len("+0100"):
			layout = "2006-01-02T15:04:05Z0700"
		}
		if text[dateSize] != 'T' || zone == "z" {
			text = text[:dateSize] + "T" + strings.ToUpper(text[dateSize+1:])
		}
		if strings.HasPrefix(zone, ",") { // which time.Parse would take for a fraction
			return format.String, t, false
		}
	}
	t, err := time.ParseInLocation(layout, text, time.UTC)
	if year := t.UTC().Year(); err != nil || year < 1 || year > 9999 { // Python cannot read other years
		return format.String, t, false
	}
	_, offset := t.Zone()
	return kind, t, exact && offset == 0
}

// integerMax is the highest number up to which a double holds all integers.
const integerMax = 1 << 53

// numberCell converts a JSON number for a column. The cell is nil if it would be rounded.
func numberCell(to format.Type, text string) (cell any, exact bool) {
	switch to.Kind {
	case format.Double:
		return doubleCell(text)
	case format.Long:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return n, true
		}
	case format.Float:
		f, err := strconv.ParseFloat(text, 32)
		if err != nil || !sameNumber(text, strconv.FormatFloat(f, 'e', -1, 32)) {
			return nil, false
		}
		return float32(f), true
	case format.Int, format.Decimal:
	default:
		return nil, false
	}
	digits, exponent, ok := significand(text)
	if !ok || len(digits) > 2*format.PrecisionMax || max(exponent, -exponent) > 2*format.PrecisionMax {
		return nil, false
	}
	unscaled, _ := new(big.Int).SetString("0"+digits, 10)
	if text[0] == '-' {
		unscaled.Neg(unscaled)
	}
	cell, exact = exactNumber(connect.Decimal{Unscaled: unscaled, Scale: int32(-exponent)}, to, power(to.Precision))
	if !exact {
		return nil, false
	}
	return cell, true
}

// doubleCell takes a number that the nearest double gives back in its shortest form. It also takes one such as
// 0.10000000000000001, which is a double that was printed with more digits, but that is not exact.
func doubleCell(text string) (cell any, exact bool) {
	if f, ok := shortDecimal(text); ok {
		return f, true
	}
	f, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || math.Abs(f) >= integerMax && isInteger(text):
		return nil, false
	case sameNumber(text, strconv.FormatFloat(f, 'e', -1, 64)):
		return f, true
	}
	digits, _, _ := significand(text)
	if len(digits) <= 2*format.PrecisionMax && sameNumber(text, strconv.FormatFloat(f, 'e', len(digits)-1, 64)) {
		return f, false
	}
	return nil, false
}

// shortDecimal parses a number without an exponent and with at most 15 digits, which every double gives back. Its
// digits and its power of 10 are exact as doubles, so their quotient is the nearest double.
func shortDecimal(text string) (_ float64, ok bool) {
	const digitsMax = 15
	if len(text) > digitsMax {
		return 0, false
	}
	var digits int64
	sign, places := 1.0, 0
	for i := range len(text) {
		switch c := text[i]; c {
		case '-':
			sign = -1
		case '.':
			places = len(text) - 1 - i
		case 'e', 'E':
			return 0, false
		default:
			digits = 10*digits + int64(c-'0')
		}
	}
	return sign * float64(digits) / math.Pow10(places), true
}

// isInteger reports whether a number is written without a fraction and an exponent.
func isInteger(text string) bool { return !strings.ContainsAny(text, ".eE") }

// sameNumber ignores the signs.
func sameNumber(a, b string) bool {
	digitsA, exponentA, okA := significand(a)
	digitsB, exponentB, okB := significand(b)
	return okA && okB && digitsA == digitsB && exponentA == exponentB
}

// significand returns a number's digits without zeros at either end, and the power of 10 to multiply them by.
func significand(text string) (digits string, exponent int64, ok bool) {
	if at := strings.IndexAny(text, "eE"); at >= 0 {
		var err error
		if exponent, err = strconv.ParseInt(text[at+1:], 10, 32); err != nil {
			return "", 0, false
		}
		text = text[:at]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	all := strings.TrimLeft(whole+fraction, "-0")
	if digits = strings.TrimRight(all, "0"); digits == "" {
		return "", 0, true
	}
	return digits, exponent + int64(len(all)-len(digits)-len(fraction)), true
}
