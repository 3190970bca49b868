package jsondoc

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"
)

// Value is a part of a Document. The zero value is Missing, and has no text and no parts.
type Value struct {
	d  *Document
	at int32
}

// Kind returns the type.
func (v Value) Kind() Kind {
	if v.d == nil {
		return Missing
	}
	return v.d.tokens[v.at].kind
}

// Raw returns the value as it was written.
func (v Value) Raw() string {
	if v.d == nil {
		return ""
	}
	t := &v.d.tokens[v.at]
	return v.d.text[t.start:t.end]
}

// Original returns the value as it was written if Parse has replaced lone surrogates in it, and otherwise nothing.
func (v Value) Original() string {
	if v.d == nil || v.d.original == "" {
		return ""
	}
	t := &v.d.tokens[v.at]
	if original := v.d.original[t.start:t.end]; original != v.Raw() {
		return original
	}
	return ""
}

// Text returns the content of a string, and nothing for other kinds.
func (v Value) Text() string {
	if v.Kind() != String {
		return ""
	}
	t := &v.d.tokens[v.at]
	content := v.d.text[t.start+1 : t.end-1]
	if t.escaped {
		return unescapeAll(content)
	}
	return content
}

func unescapeAll(rest string) string {
	var text strings.Builder
	text.Grow(len(rest))
	for at := strings.IndexByte(rest, '\\'); at >= 0; at = strings.IndexByte(rest, '\\') {
		r, size := unescape(rest[at:])
		text.WriteString(rest[:at])
		text.WriteRune(r)
		rest = rest[at+size:]
	}
	text.WriteString(rest)
	return text.String()
}

// Elements returns those of an array.
func (v Value) Elements() iter.Seq[Value] {
	return func(yield func(Value) bool) {
		if v.Kind() != Array {
			return
		}
		tokens := v.d.tokens
		for at := v.at + 1; at < tokens[v.at].next && yield(Value{v.d, at}); {
			at = tokens[at].next
		}
	}
}

// Members returns the keys and values of an object.
func (v Value) Members() iter.Seq2[Value, Value] {
	return func(yield func(Value, Value) bool) {
		if v.Kind() != Object {
			return
		}
		tokens := v.d.tokens
		for at := v.at + 1; at < tokens[v.at].next && yield(Value{v.d, at}, Value{v.d, at + 1}); {
			at = tokens[at+1].next
		}
	}
}

// Len returns the number of elements or members.
func (v Value) Len() (n int) {
	for range v.Elements() {
		n++
	}
	for range v.Members() {
		n++
	}
	return n
}

// Get returns the last member of an object that has a name.
func (v Value) Get(name string) (found Value) {
	for key, member := range v.Members() {
		if key.Text() == name {
			found = member
		}
	}
	return found
}

// IsNumber reports whether a text is a JSON number.
func IsNumber(text string) bool {
	end, ok := numberEnd(text, 0)
	return ok && end == len(text)
}

// AppendString appends a text as a JSON string.
func AppendString(b []byte, text string) []byte {
	b = append(b, '"')
	for _, r := range text {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < ' ':
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}
