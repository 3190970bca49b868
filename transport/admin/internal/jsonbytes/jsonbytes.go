// Package jsonbytes encodes the keys, values and headers of records as JSON. It is the part of package recordjson that
// needs no schema parsers.
package jsonbytes

import (
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Header has the fields of recordjson.Header.
type Header struct {
	Key         string          `json:"key"`
	KeyBase64   *string         `json:"key_base64,omitempty"`
	Value       json.RawMessage `json:"value,omitempty"`
	ValueBase64 *string         `json:"value_base64,omitempty"`
}

// HeaderOf returns the JSON form of a header.
func HeaderOf(key string, value []byte) Header {
	out := Header{Key: key}
	if !utf8.ValidString(key) {
		encoded := base64.StdEncoding.EncodeToString([]byte(key))
		out.Key, out.KeyBase64 = "", &encoded
	}
	out.Value, out.ValueBase64 = TextOrBase64(value)
	return out
}

// TextOrBase64 returns b as a JSON string or null, or else in base64.
func TextOrBase64(b []byte) (json.RawMessage, *string) {
	if b == nil {
		return json.RawMessage("null"), nil
	}
	if !utf8.Valid(b) {
		encoded := base64.StdEncoding.EncodeToString(b)
		return nil, &encoded
	}
	text, _ := display.JSON(string(b))
	return text, nil
}
