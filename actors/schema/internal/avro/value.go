package avro

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

type jsonKind string

const (
	jsonNull    jsonKind = "null"
	jsonBoolean jsonKind = "a boolean"
	jsonNumber  jsonKind = "a number"
	jsonString  jsonKind = "a string"
	jsonArray   jsonKind = "an array"
	jsonObject  jsonKind = "an object"
)

var tokenKinds = [...]jsonKind{
	'n': jsonNull, 't': jsonBoolean, 'f': jsonBoolean, '0': jsonNumber, '"': jsonString, '[': jsonArray,
	'{': jsonObject,
}

// value is a JSON value that keeps the order of members and the digits of numbers. nil stands for an absent member.
type value struct {
	kind     jsonKind
	key      string // in the enclosing object
	text     string // of a scalar
	children []*value
}

// parseJSON refuses duplicate keys, invalid Unicode and more than depth levels.
func parseJSON(doc []byte, depth int, options ...jsontext.Options) (*value, error) {
	d := jsontext.NewDecoder(bytes.NewBuffer(doc), options...)
	v, err := readValue(d, depth)
	if err != nil {
		return nil, fmt.Errorf("invalid JSON: %s", strings.TrimPrefix(err.Error(), "jsontext: "))
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("invalid JSON: more text follows the first value")
	}
	return v, nil
}

var stringOrComment = regexp.MustCompile(`"(?:\\.|[^"\\])*"|//.*|(?s:/\*.*?\*/)`)

// parseSchemaJSON reads JSON as Java's schema parser does: it skips comments, and of two members with one key it keeps
// the place of the first and the value of the last.
func parseSchemaJSON(text string, depth int) (*value, error) {
	if strings.Contains(text, "//") || strings.Contains(text, "/*") {
		text = stringOrComment.ReplaceAllStringFunc(text, func(s string) string {
			if s[0] == '"' {
				return s
			}
			return strings.Repeat(" ", len(s))
		})
	}
	v, err := parseJSON([]byte(text), depth, jsontext.AllowDuplicateNames(true))
	if err == nil {
		v.mergeDuplicates()
	}
	return v, err
}

func (v *value) mergeDuplicates() {
	places, kept := map[string]int{}, v.children[:0]
	for _, child := range v.children {
		child.mergeDuplicates()
		if i, repeated := places[child.key]; repeated && v.kind == jsonObject {
			kept[i] = child
		} else {
			places[child.key], kept = len(kept), append(kept, child)
		}
	}
	v.children = kept
}

func readValue(d *jsontext.Decoder, depth int) (*value, error) {
	token, err := d.ReadToken()
	if err != nil {
		return nil, err
	}
	v := &value{kind: tokenKinds[token.Kind()]}
	if v.isScalar() {
		v.text = token.String()
		return v, nil
	}
	if d.StackDepth() > depth {
		return nil, fmt.Errorf("nesting exceeds %d levels", depth)
	}
	for next := d.PeekKind(); next != ']' && next != '}'; next = d.PeekKind() {
		key := ""
		if v.kind == jsonObject {
			if token, err = d.ReadToken(); err != nil {
				return nil, err
			}
			key = token.String()
		}
		child, err := readValue(d, depth)
		if err != nil {
			return nil, err
		}
		child.key = key
		v.children = append(v.children, child)
	}
	_, err = d.ReadToken()
	return v, err
}

func (v *value) is(k jsonKind) bool { return v != nil && v.kind == k }
func (v *value) isScalar() bool     { return v.kind != jsonArray && v.kind != jsonObject }

func (v *value) get(key string) *value {
	if v.is(jsonObject) {
		for _, member := range v.children {
			if member.key == key {
				return member
			}
		}
	}
	return nil
}

// str returns a string's content, and "" for anything else.
func (v *value) str() string {
	if v.is(jsonString) {
		return v.text
	}
	return ""
}

// stringList returns an optional member that is an array of strings.
func (v *value) stringList(key string) ([]string, error) {
	list := v.get(key)
	if list == nil {
		return nil, nil
	}
	var texts []string
	for _, item := range list.children {
		if item.is(jsonString) {
			texts = append(texts, item.text)
		}
	}
	if !list.is(jsonArray) || len(texts) < len(list.children) {
		return nil, fmt.Errorf("%q must be an array of strings", key)
	}
	return texts, nil
}
