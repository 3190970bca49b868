// Package textfile decodes the text files that people save with editors, shells and spreadsheets. It is pure: callers
// open the files and bound their size.
//
// Text is UTF-8, or UTF-16 if it starts with that byte order mark (BOM). A line ends with LF, CRLF, CR or the end of
// the input. A BOM at the start of any line is dropped, because concatenated files have one each. Undecodable input is
// an [Error] and never becomes U+FFFD. Decoding errors quote no text, since files hold secrets.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Error locates a fault in a file.
type Error struct {
	Name string // empty if the caller adds it
	Line int    // from 1
	Err  error
}

func (e *Error) Error() string {
	return strings.TrimPrefix(fmt.Sprintf("%s: line %d: %v", e.Name, e.Line, e.Err), ": ")
}

func (e *Error) Unwrap() error { return e.Err }

// Errorf returns an [Error] with a formatted cause.
func Errorf(name string, line int, format string, args ...any) error {
	return &Error{name, line, fmt.Errorf(format, args...)}
}

// Decode returns a whole file as valid UTF-8 with LF line endings and without BOMs. Line numbers do not change, and no
// final newline is added. The name appears in errors only.
func Decode(name string, data []byte) (string, error) { return decode(name, data, false) }

// DecodeLegacy is like [Decode], but keeps bytes that are not UTF-8. It suits formats that define their meaning, such
// as properties, or ignore them, such as the comments in PEM.
func DecodeLegacy(name string, data []byte) (string, error) { return decode(name, data, true) }

func decode(name string, data []byte, legacy bool) (string, error) {
	var out strings.Builder
	out.Grow(len(data))
	var split Splitter
	split.Encoding, _ = Detect(data)
	for number := 1; len(data) > 0; number++ {
		raw, size, ended := split.Cut(data)
		line, err := split.Encoding.Line(raw)
		if legacy && errors.Is(err, ErrNotUTF8) {
			err = nil
		}
		if err == nil && bytes.IndexByte(line, 0) >= 0 {
			err = errNUL
		}
		if err != nil {
			return "", &Error{name, number, err}
		}
		out.Write(line)
		data = data[size:]
		if ended {
			out.WriteByte('\n')
		}
	}
	return out.String(), nil
}

// Invisible reports whether r is white space, including no-break spaces, or a zero-width format character.
func Invisible(r rune) bool {
	return unicode.IsSpace(r) || r >= utf8.RuneSelf && r <= 0xffff && unicode.Is(unicode.Cf, r)
}

// Trim removes invisible characters from both ends of s.
func Trim(s string) string { return strings.TrimFunc(s, Invisible) }

// Blank reports whether a line has no visible character.
func Blank(line []byte) bool { return len(bytes.TrimLeftFunc(line, Invisible)) == 0 }
