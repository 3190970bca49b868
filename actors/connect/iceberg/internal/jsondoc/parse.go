// Package jsondoc indexes a JSON document, so that its values can be read in place and copied as they were written.
//
// It accepts every document of RFC 8259, which the usual decoders do not: any depth, numbers of any size, duplicate
// keys and lone surrogates.
package jsondoc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Kind is the type of a value.
type Kind uint8

// The kinds. Missing is that of the zero Value.
const (
	Missing Kind = iota
	Null
	Boolean
	Number
	String
	Array
	Object
)

// token is a value or a key. The tokens of an array or object follow its own.
type token struct {
	start, end int32 // in the text; end is exclusive
	next       int32 // the index after its last part; while it is open, the index of its parent
	kind       Kind
	escaped    bool // a string has a backslash
}

// tokensKept bounds the memory that a Document keeps for the next text.
const tokensKept = 1 << 12

// Document is the index of one text at a time. The zero value is ready to use.
type Document struct {
	text     string
	original string // if text had lone surrogates
	tokens   []token
	lone     []int // the positions of their escapes
}

// Parse copies and indexes a text. Values of the earlier text become invalid, and strings from them stay valid.
// A lone surrogate, which UTF-8 cannot encode, is replaced by U+FFFD.
func (d *Document) Parse(b []byte) (Value, error) {
	if cap(d.tokens) > tokensKept {
		d.tokens = nil
	}
	d.text, d.original, d.tokens, d.lone = strings.TrimPrefix(string(b), "\ufeff"), "", d.tokens[:0], nil
	if len(b) > math.MaxInt32 || !utf8.Valid(b) {
		return Value{}, errors.New("invalid JSON: it is not UTF-8")
	}
	if at, ok := d.index(); !ok && at >= len(d.text) {
		return Value{}, errors.New("invalid JSON: it ends too early")
	} else if !ok {
		return Value{}, fmt.Errorf("invalid JSON at byte %d", at)
	}
	if d.lone != nil {
		repaired := []byte(d.text)
		for _, at := range d.lone {
			copy(repaired[at:], `\ufffd`)
		}
		d.original, d.text = d.text, string(repaired)
	}
	return Value{d: d}, nil
}

// index has no recursion, so that depth costs no stack. It returns the position of an error.
func (d *Document) index() (at int, ok bool) {
	s, open := d.text, int32(-1)
	for {
		if open >= 0 && d.tokens[open].kind == Object {
			if at, ok = d.key(skipSpace(s, at)); !ok {
				return at, false
			}
		}
		at = skipSpace(s, at)
		if c := byteAt(s, at); c == '{' || c == '[' {
			t := token{start: int32(at), next: open, kind: Array}
			if c == '{' {
				t.kind = Object
			}
			open = int32(len(d.tokens))
			d.tokens = append(d.tokens, t)
			at = skipSpace(s, at+1)
			if byteAt(s, at) != closers[t.kind] {
				continue
			}
		} else if at, ok = d.scalar(at); !ok {
			return at, false
		}
		at = skipSpace(s, at)
		for open >= 0 && byteAt(s, at) == closers[d.tokens[open].kind] {
			t := &d.tokens[open]
			open = t.next
			t.end, t.next = int32(at+1), int32(len(d.tokens))
			at = skipSpace(s, at+1)
		}
		if open < 0 {
			return at, at == len(s)
		} else if byteAt(s, at) != ',' {
			return at, false
		}
		at++
	}
}

var closers = [...]byte{Array: ']', Object: '}'}

// byteAt returns 0 beyond the end.
func byteAt(s string, at int) byte {
	if at < len(s) {
		return s[at]
	}
	return 0
}

func skipSpace(s string, at int) int {
	for at < len(s) && s[at] <= ' ' && (s[at] == ' ' || s[at] == '\n' || s[at] == '\t' || s[at] == '\r') {
		at++
	}
	return at
}

// key also reads the colon.
func (d *Document) key(at int) (_ int, ok bool) {
	if byteAt(d.text, at) != '"' {
		return at, false
	}
	if at, ok = d.scalar(at); !ok {
		return at, false
	}
	if at = skipSpace(d.text, at); byteAt(d.text, at) != ':' {
		return at, false
	}
	return at + 1, true
}

func (d *Document) scalar(at int) (end int, ok bool) {
	t := token{start: int32(at), next: int32(len(d.tokens) + 1)}
	switch rest := d.text[at:]; {
	case strings.HasPrefix(rest, `"`):
		t.kind = String
		end, t.escaped, ok = d.stringEnd(at + 1)
	case strings.HasPrefix(rest, "null"):
		t.kind, end, ok = Null, at+len("null"), true
	case strings.HasPrefix(rest, "true"):
		t.kind, end, ok = Boolean, at+len("true"), true
	case strings.HasPrefix(rest, "false"):
		t.kind, end, ok = Boolean, at+len("false"), true
	default:
		t.kind = Number
		end, ok = numberEnd(d.text, at)
	}
	t.end = int32(end)
	d.tokens = append(d.tokens, t)
	return end, ok
}

func (d *Document) stringEnd(at int) (end int, escaped, ok bool) {
	s := d.text
	for {
		at = skipPlain(s, at)
		if c := byteAt(s, at); c == '"' {
			return at + 1, escaped, true
		} else if c != '\\' {
			return at, false, false
		}
		r, size := unescape(s[at:])
		if size == 0 {
			return at, false, false
		} else if utf16.IsSurrogate(r) {
			d.lone = append(d.lone, at)
		}
		at, escaped = at+size, true
	}
}

// skipPlain returns the position of the next quote, backslash or control character. It tests eight bytes at a time:
// subtracting n from each byte sets the high bit of the first one that is below n.
func skipPlain(s string, at int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(s); at += 8 {
		w := binary.LittleEndian.Uint64([]byte(s[at : at+8]))
		if found := ((w ^ '"'*ones - ones) | (w ^ '\\'*ones - ones) | (w - ' '*ones)) &^ w & highs; found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}
	for at < len(s) && s[at] != '"' && s[at] != '\\' && s[at] >= ' ' {
		at++
	}
	return at
}

// unescape decodes the escape at the start of s, or a surrogate pair. The size is 0 if it is invalid.
func unescape(s string) (r rune, size int) {
	const unitSize = len(`\u0000`)
	if i := strings.IndexByte(`"\/bfnrt`, byteAt(s, 1)); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	unit := func(s string) rune {
		if len(s) >= unitSize && strings.HasPrefix(s, `\u`) {
			if n, err := strconv.ParseUint(s[2:unitSize], 16, 16); err == nil {
				return rune(n)
			}
		}
		return -1
	}
	if r = unit(s); r < 0 {
		return 0, 0
	}
	if pair := utf16.DecodeRune(r, unit(s[unitSize:])); pair != utf8.RuneError {
		return pair, 2 * unitSize
	}
	return r, unitSize
}

func numberEnd(s string, at int) (end int, ok bool) {
	digits := func() bool {
		from := at
		for byteAt(s, at)-'0' <= 9 {
			at++
		}
		return at > from
	}
	if byteAt(s, at) == '-' {
		at++
	}
	if ok = byteAt(s, at) == '0'; ok {
		at++
	} else {
		ok = digits()
	}
	if ok && byteAt(s, at) == '.' {
		at++
		ok = digits()
	}
	if c := byteAt(s, at); ok && (c == 'e' || c == 'E') {
		at++
		if c := byteAt(s, at); c == '+' || c == '-' {
			at++
		}
		ok = digits()
	}
	return at, ok
}
