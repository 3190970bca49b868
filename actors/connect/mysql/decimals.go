package mysql

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// unquoteDecimals rewrites the DECIMAL, temporal and binary values in the text of a JSON document as the server prints
// them. binary is the same document in MySQL's format, already checked by spend.
//
// go-mysql writes decimals as strings unless decimal.MarshalJSONWithoutQuotes is set, and that variable belongs to the
// application: setting it would change all JSON that the process writes.
func unquoteDecimals(text string, binary []byte) (string, error) {
	if bytes.IndexByte(binary, replication.JSONB_OPAQUE) < 0 && !strings.Contains(text, "000") || len(binary) == 0 {
		return text, nil
	}
	u := unquoter{text: text, tokens: json.NewDecoder(strings.NewReader(text))}
	u.tokens.UseNumber()
	if err := u.walk(jsonValue{binary[0], binary[1:]}); err != nil {
		return "", err
	}
	return u.out.String() + text[u.copied:], nil
}

// unquoter reads the two forms of a document side by side.
type unquoter struct {
	text   string
	tokens *json.Decoder
	out    strings.Builder // replaces text[:copied]
	copied int
}

// walk reads the next value of the text, whose binary form is v.
func (u *unquoter) walk(v jsonValue) error {
	before := int(u.tokens.InputOffset())
	token, err := u.tokens.Token()
	if text, ok := token.(string); ok && v.kind == replication.JSONB_OPAQUE {
		u.out.WriteString(u.text[u.copied : before+strings.IndexByte(u.text[before:], '"')])
		u.out.WriteString(v.opaque(text))
		u.copied = int(u.tokens.InputOffset())
	}
	if n, ok := token.(json.Number); ok && strings.Contains(string(n), "000") {
		// The library writes doubles without an exponent, and MySQL reads hundreds of digits back as another value.
		if f, _ := n.Float64(); math.Abs(f) > math.MaxUint64 || f != 0 && math.Abs(f) < 1e-15 {
			end := int(u.tokens.InputOffset())
			u.out.WriteString(u.text[u.copied : end-len(n)])
			u.out.WriteString(strings.Replace(strconv.FormatFloat(f, 'e', -1, 64), "+", "", 1))
			u.copied = end
		}
	}
	if _, ok := token.(json.Delim); !ok {
		return err
	}
	children := v.children()
	for i := 0; u.tokens.More(); i++ {
		var key json.Token = i
		if token == json.Delim('{') {
			if key, err = u.tokens.Token(); err != nil {
				return err
			}
		}
		if err := u.walk(children[key]); err != nil {
			return err
		}
	}
	_, err = u.tokens.Token()
	return err
}

// jsonValue is a value in MySQL's binary JSON format; spend describes the layout. The zero value has no opaque part.
type jsonValue struct {
	kind byte
	data []byte
}

// opaque returns the JSON for a value of an SQL type, given the library's text for it.
func (v jsonValue) opaque(text string) string {
	switch v.data[0] {
	case wire.MYSQL_TYPE_NEWDECIMAL:
		return text
	case wire.MYSQL_TYPE_DATE:
		text, _, _ = strings.Cut(text, " ")
	case wire.MYSQL_TYPE_TIME, wire.MYSQL_TYPE_DATETIME, wire.MYSQL_TYPE_TIMESTAMP:
		if !strings.Contains(text, ".") {
			text += ".000000"
		}
	default:
		const lineLength = 76
		length, n := binary.Uvarint(v.data[1:])
		encoded := base64.StdEncoding.AppendEncode(nil, v.data[1+n:][:length])
		lines := bytes.Join(slices.Collect(slices.Chunk(encoded, lineLength)), []byte(`\n`))
		text = fmt.Sprintf("base64:type%d:%s", v.data[0], lines)
	}
	return `"` + text + `"`
}

// children returns the parts that may contain an opaque value, by key for an object and by index for an array.
func (v jsonValue) children() map[json.Token]jsonValue {
	if v.data == nil || v.kind > replication.JSONB_LARGE_ARRAY {
		return nil
	}
	width, keyEntry := 2, 0
	if v.kind == replication.JSONB_LARGE_OBJECT || v.kind == replication.JSONB_LARGE_ARRAY {
		width = 4
	}
	if v.kind <= replication.JSONB_LARGE_OBJECT {
		keyEntry = width + 2
	}
	number := func(at, width int) int { return int(wire.FixedLengthInt(v.data[at : at+width])) }
	count, children := number(0, width), map[json.Token]jsonValue{}
	for i := range count {
		var key json.Token = i
		if at := 2*width + i*keyEntry; keyEntry > 0 {
			key = string(v.data[number(at, width):][:number(at+width, 2)])
		}
		delete(children, key) // the last of duplicate keys counts
		at := 2*width + count*keyEntry + i*(1+width)
		if kind := v.data[at]; kind <= replication.JSONB_LARGE_ARRAY || kind == replication.JSONB_OPAQUE {
			children[key] = jsonValue{kind, v.data[number(at+1, width):]}
		}
	}
	return children
}
