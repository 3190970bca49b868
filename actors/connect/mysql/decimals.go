package mysql

import (
	"bytes"
	"encoding/json"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// unquoteDecimals turns the DECIMAL values in the text of a JSON document into numbers. binary is the same document in
// MySQL's format, already checked by spend.
//
// go-mysql writes them as strings unless decimal.MarshalJSONWithoutQuotes is set, and that variable belongs to the
// application: setting it would change all JSON that the process writes.
func unquoteDecimals(text string, binary []byte) (string, error) {
	if bytes.IndexByte(binary, wire.MYSQL_TYPE_NEWDECIMAL) < 0 {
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
	token, err := u.tokens.Token()
	if digits, ok := token.(string); ok && v.isDecimal() {
		end := int(u.tokens.InputOffset())
		u.out.WriteString(u.text[u.copied : end-len(digits)-len(`""`)])
		u.out.WriteString(digits)
		u.copied = end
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

// jsonValue is a value in MySQL's binary JSON format; spend describes the layout. The zero value contains no DECIMAL.
type jsonValue struct {
	kind byte
	data []byte
}

func (v jsonValue) isDecimal() bool {
	return v.kind == replication.JSONB_OPAQUE && v.data[0] == wire.MYSQL_TYPE_NEWDECIMAL
}

// children returns the parts that may contain a DECIMAL, by key for an object and by index for an array.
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
