// Package recordfilter selects records by their content, for the console and troupe consume: by text, whatever its JSON
// escapes, and by an expression in the Common Expression Language (CEL). It also reads single fields for columns.
//
// An expression reads only the fields that it names, without parsing the rest of a document. It can run in a broker on
// behalf of any reader, so the work for one record is bounded: see [Compile].
package recordfilter

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
)

// Example is a hint for an invalid expression.
const Example = `a CEL expression, such as value.cents > 100 && headers["source"] == "web"`

// Data is a key or value as it is displayed.
type Data struct {
	Bytes  []byte // nil is null
	IsJSON bool   // a decoder wrote Bytes; otherwise they are JSON only if they are a valid object or array
}

// Record is what an expression sees.
type Record struct {
	Topic             string
	Partition         int32
	Offset, Timestamp int64
	Key, Value        Data
	Headers           []record.Header
}

// Outcome counts the records for which an expression failed, as for a missing field. They do not match.
type Outcome struct {
	Failed  int64
	Example string // the first failure
}

var byteOrderMark = []byte("\xef\xbb\xbf")

// document returns the JSON in d, or nil for text. It does not validate undecoded data.
func (d Data) document() []byte {
	if d.IsJSON {
		return d.Bytes
	}
	doc := d.Bytes
	if len(doc) > 0 && doc[0] != '{' {
		doc = bytes.TrimLeft(bytes.TrimPrefix(doc, byteOrderMark), " \t\r\n")
	}
	if len(doc) > 1 && (doc[0] == '{' || doc[0] == '[') {
		return doc
	}
	return nil
}

// isJSON limits the nesting to 10,000 levels. The validator of gjson would overflow the stack.
func isJSON(doc []byte) bool {
	return jsontext.Value(doc).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// header returns the last header with a name.
func (r *Record) header(name string) (Data, bool) {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return Data{Bytes: h.Value}, true
		}
	}
	return Data{}, false
}
