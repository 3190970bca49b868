package decoders

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"uuid"
)

// scalar is a format with one value. Numbers are big-endian, as Kafka's serializers write them.
type scalar struct {
	size   int // bytes; 0 is any
	format func([]byte) []byte
	parse  func(text string, size int) ([]byte, error)
}

var scalars = map[string]scalar{
	"int16": {2, formatInteger, parseInteger}, "int32": {4, formatInteger, parseInteger},
	"int64": {8, formatInteger, parseInteger}, "float": {4, formatFloat, parseFloat},
	"double": {8, formatFloat, parseFloat}, "uuid": {16, formatUUID, parseUUID}, hexName: {0, formatHex, parseHex},
}

func (s scalar) toJSON(data []byte) ([]byte, error) {
	if s.size > 0 && len(data) != s.size {
		return nil, fmt.Errorf("it has %d bytes instead of %d", len(data), s.size)
	}
	return s.format(data), nil
}

// fromJSON also takes a number in a string.
func (s scalar) fromJSON(doc []byte) ([]byte, error) {
	text, err := unquote(doc)
	if err != nil {
		text = string(doc)
	}
	return s.parse(strings.TrimSpace(text), s.size)
}

func bigEndian(data []byte) (n int64) {
	n = int64(int8(data[0]))
	for _, b := range data[1:] {
		n = n<<8 | int64(b)
	}
	return n
}

func putBigEndian(n uint64, size int) []byte { return binary.BigEndian.AppendUint64(nil, n)[8-size:] }

func formatInteger(data []byte) []byte { return strconv.AppendInt(nil, bigEndian(data), 10) }

func parseInteger(text string, size int) ([]byte, error) {
	n, err := strconv.ParseInt(text, 10, 8*size)
	if err != nil {
		return nil, fmt.Errorf("%.40q is not an integer of %d bits", text, 8*size)
	}
	return putBigEndian(uint64(n), size), nil
}

func formatFloat(data []byte) []byte {
	if len(data) == 4 {
		return appendFloat(nil, float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 32)
	}
	return appendFloat(nil, math.Float64frombits(binary.BigEndian.Uint64(data)), 64)
}

// appendFloat writes a number that does not look like an integer, or a string if x is not finite.
func appendFloat(out []byte, x float64, bits int) []byte {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return appendQuoted(out, strconv.FormatFloat(x, 'g', -1, bits))
	}
	format := byte('f')
	if abs := math.Abs(x); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		format = 'e'
	}
	text := strconv.AppendFloat(nil, x, format, -1, bits)
	if !bytes.ContainsAny(text, ".e") {
		text = append(text, ".0"...)
	}
	return append(out, text...)
}

// parseFloat refuses a number whose digits would change.
func parseFloat(text string, size int) ([]byte, error) {
	x, err := strconv.ParseFloat(text, 8*size)
	if err != nil {
		return nil, fmt.Errorf("%.40q is not a floating-point number of %d bits", text, 8*size)
	}
	nearest := strconv.FormatFloat(x, 'g', -1, 8*size)
	given := significantDigits(text)
	if !math.IsNaN(x) && !math.IsInf(x, 0) && given != significantDigits(nearest) &&
		given != significantDigits(strconv.FormatFloat(x, 'e', len(given)-1, 64)) {
		return nil, fmt.Errorf("%d bits cannot hold %.40s: the nearest value is %s", 8*size, text, nearest)
	}
	if math.IsNaN(x) {
		x = math.Float64frombits(0x7ff8 << 48) // Java's; Go's has other bits
	}
	if size == 4 {
		return putBigEndian(uint64(math.Float32bits(float32(x))), size), nil
	}
	return putBigEndian(math.Float64bits(x), size), nil
}

func significantDigits(number string) string {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "+-0")
}

func formatUUID(data []byte) []byte { return appendQuoted(nil, uuid.UUID(data).String()) }

func parseUUID(text string, _ int) ([]byte, error) {
	id, err := uuid.Parse(text)
	return id[:], err
}

func formatHex(data []byte) []byte { return append(hex.AppendEncode([]byte{'"'}, data), '"') }

func parseHex(text string, _ int) ([]byte, error) {
	data, err := hex.DecodeString(strings.Join(strings.Fields(strings.TrimPrefix(text, "0x")), ""))
	if err != nil {
		return nil, fmt.Errorf("%.40q is not pairs of hexadecimal digits", text)
	}
	return append([]byte{}, data...), nil
}

func appendQuoted[T string | []byte](out []byte, text T) []byte {
	out, _ = jsontext.AppendQuote(out, text) // invalid UTF-8 becomes U+FFFD
	return out
}

func unquote(doc []byte) (text string, _ error) {
	if !bytes.HasPrefix(bytes.TrimSpace(doc), []byte{'"'}) || json.Unmarshal(doc, &text) != nil {
		return "", fmt.Errorf("%.40s is not a JSON string", doc)
	}
	return text, nil
}

// appendMillis writes a Kafka timestamp as a date, or as a number if it is negative or beyond the year 9999.
func appendMillis(out []byte, millis int64) []byte {
	if millis < 0 || millis >= 253402300800000 {
		return strconv.AppendInt(out, millis, 10)
	}
	return appendQuoted(out, time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z"))
}
