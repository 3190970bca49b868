package mysql

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"uuid"

	"github.com/shopspring/decimal"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// A value comes by one of two ways, and is made the same text on both: what the server writes for a SELECT of selected, in UTF-8.

// selected asks for a column so that nothing of it is lost.
func (c *column) selected() string {
	switch c.kind {
	case "float", "double": // the server would write six digits, or as many as the type says
		return quoted(c.name) + " * 1e0"
	case "bit":
		return "CAST(" + quoted(c.name) + " AS UNSIGNED)"
	}
	return quoted(c.name)
}

// cell has the text of a value. A day that no calendar has, as 0000-00-00, is null.
func (c *column) cell(v any) debezium.Cell {
	text := textOf(v)
	day := c.kind == "date" || c.kind == "datetime" || c.kind == "timestamp"
	if v == nil || day && zeroDate(text) {
		return debezium.Cell{Text: text, Kind: debezium.IsNull}
	}
	return debezium.Cell{Text: text, Kind: debezium.IsText}
}

func zeroDate(text string) bool {
	return len(text) >= len(time.DateOnly) && (text[5:7] == "00" || text[8:10] == "00")
}

func textOf(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case []byte:
		return string(v)
	case int64:
		return strconv.FormatInt(v, 10)
	}
	return fmt.Sprint(v)
}

// logged is the cell of what the library has read in the log.
func (c *column) logged(v any) debezium.Cell {
	switch n := v.(type) {
	case int8:
		v = c.number(int64(n))
	case int16:
		v = c.number(int64(n))
	case int32:
		v = c.number(int64(n))
	case int64:
		v = c.number(n)
	case decimal.Decimal:
		v = n.StringFixed(int32(c.scale))
	case string, []byte:
		v = c.text(textOf(n))
	}
	return c.cell(v)
}

func (c *column) number(n int64) any {
	switch {
	case c.kind == "enum" && n >= 1 && n <= int64(len(c.labels)):
		return c.labels[n-1]
	case c.kind == "enum": // what was no label when it was written
		return ""
	case c.kind == "set":
		var in []string
		for i, label := range c.labels {
			if n>>i&1 != 0 {
				in = append(in, label)
			}
		}
		return strings.Join(in, ",")
	case c.kind == "bit":
		return uint64(n)
	}
	return n
}

func (c *column) text(s string) string {
	switch c.kind {
	case "binary", "uuid", "inet4", "inet6": // the log leaves out zeros at the end
		s += strings.Repeat("\x00", max(0, c.length-len(s)))
	}
	switch c.kind {
	case "uuid":
		var id uuid.UUID
		copy(id[:], s)
		return id.String()
	case "inet4", "inet6":
		address, _ := netip.AddrFromSlice([]byte(s))
		return address.String()
	case "json":
		return cmp.Or(s, "null") // which is what the server reads of no bytes
	}
	return decode(c.charset, s)
}

// encodings are the character sets that can be read, by the server's names; nil: as they are.
var encodings = map[string]encoding.Encoding{
	"": nil, "utf8mb4": nil, "utf8mb3": nil, "utf8": nil, "ascii": nil,
	"ucs2": utf16, "utf16": utf16, "utf16le": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "utf32": utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
	"latin1": charmap.Windows1252, "latin2": charmap.ISO8859_2, "latin5": charmap.ISO8859_9, "latin7": charmap.ISO8859_13, "greek": charmap.ISO8859_7, "hebrew": charmap.ISO8859_8,
	"cp1250": charmap.Windows1250, "cp1251": charmap.Windows1251, "cp1256": charmap.Windows1256, "cp1257": charmap.Windows1257,
	"cp850": charmap.CodePage850, "cp852": charmap.CodePage852, "cp866": charmap.CodePage866, "koi8r": charmap.KOI8R, "koi8u": charmap.KOI8U, "tis620": charmap.Windows874,
	"sjis": japanese.ShiftJIS, "cp932": japanese.ShiftJIS, "ujis": japanese.EUCJP, "eucjpms": japanese.EUCJP, "euckr": korean.EUCKR,
	"gb2312": simplifiedchinese.GBK, "gbk": simplifiedchinese.GBK, "gb18030": simplifiedchinese.GB18030, "big5": traditionalchinese.Big5,
}

var utf16 = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)

// decode makes UTF-8 of a text; what is no character becomes U+FFFD.
func decode(charset, s string) string {
	if charset == "latin1" { // unlike that of Windows it has all 256, which texts need that are UTF-8 in truth
		out := make([]byte, 0, len(s))
		for i := range len(s) {
			r := charmap.Windows1252.DecodeByte(s[i])
			if r == utf8.RuneError {
				r = rune(s[i])
			}
			out = utf8.AppendRune(out, r)
		}
		return string(out)
	}
	if e := encodings[charset]; e != nil {
		s, _ = e.NewDecoder().String(s)
	}
	return s
}
